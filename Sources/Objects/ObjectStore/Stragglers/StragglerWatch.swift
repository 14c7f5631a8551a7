import Core
import Synchronization

/// Fetches in flight that other nodes could serve instead.
protocol HedgedFetch: AnyObject, Sendable {
    /// - Parameter usual: The milliseconds that this gateway's fetches of copies have taken lately.
    func abandonStragglers(usual: UInt64, now: MonotonicTime)
}

/// Checks the fetches in flight on one shared timer, which runs only while there are transfers.
final class StragglerWatch: Sendable {
    private struct State {
        /// At most two for each stream, so the memory budget bounds them.
        var fetches: [UInt64: any HedgedFetch] = [:]
        var lastTicket: UInt64 = 0
        /// An exponentially weighted mean.
        var usualMilliseconds: Double = 0
    }

    let slowNodes: SlowNodes = SlowNodes()
    /// Fetches of copies that were abandoned.
    let hedgeCount: Atomic<UInt64> = Atomic(0)
    private let state: Mutex<State> = Mutex(State())
    private let hasNewTransfer: Atomic<Bool> = Atomic(false)
    private let wakeUps = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))

    func add(_ fetch: any HedgedFetch) -> UInt64 {
        defer { startTimer() }
        return state.withLock { state in
            state.lastTicket += 1
            state.fetches[state.lastTicket] = fetch
            return state.lastTicket
        }
    }

    func remove(_ ticket: UInt64, after milliseconds: UInt64? = nil) {
        state.withLock { state in
            state.fetches[ticket] = nil
            guard let milliseconds else { return }
            state.usualMilliseconds += (Double(milliseconds) - state.usualMilliseconds) / 32
        }
    }

    /// To be called after a transfer has become visible to the checks.
    func startTimer() {
        if !hasNewTransfer.exchange(true, ordering: .sequentiallyConsistent) {
            wakeUps.continuation.yield()
        }
    }

    func tick(now: MonotonicTime) {
        let (fetches, usual) = state.withLock {
            ($0.fetches.sorted { $0.key < $1.key }, UInt64($0.usualMilliseconds))
        }
        for (_, fetch) in fetches { fetch.abandonStragglers(usual: usual, now: now) }
    }

    /// Checks the fetches and `writes` until cancelled.
    func run(with writes: WriteWatch, clocks: any Clocks) async {
        let period = ObjectStoreLimits.stragglerWatch
        for await _ in wakeUps.stream {
            var hasSkipped = false
            repeat {
                let before = clocks.monotonic.milliseconds
                guard (try? await clocks.sleep(for: .milliseconds(period))) != nil else { return }
                let now = clocks.monotonic
                hasNewTransfer.store(false, ordering: .sequentiallyConsistent)
                // After a pause of this process, the responses may not have been read yet.
                hasSkipped = !hasSkipped && now.milliseconds > before + 2 * period
                if hasSkipped { continue }
                writes.tick(now: now)
                tick(now: now)
            } while !writes.isEmpty || state.withLock({ !$0.fetches.isEmpty })
        }
    }
}
