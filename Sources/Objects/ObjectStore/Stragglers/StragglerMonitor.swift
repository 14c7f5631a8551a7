import Core
import Synchronization

/// A read in flight that can be abandoned if it is slow, because other nodes could serve it.
protocol HedgedFetch: AnyObject, Sendable {
    /// - Parameter usual: The recent average duration of this gateway's fetches of copies, in
    ///   milliseconds.
    func abandonStragglers(usual: UInt64, now: MonotonicTime)
}

/// Detects stragglers: fetches and chunk writes that take much longer than usual. It checks all of
/// them on one shared timer, which runs only while there are transfers.
final class StragglerMonitor: Sendable {
    private struct State {
        /// At most two for each stream, so the memory budget bounds them.
        var fetches: [UInt64: any HedgedFetch] = [:]
        var lastTicket: UInt64 = 0
        /// An exponentially weighted moving average of the durations of fetches.
        var averageMilliseconds: Double = 0
    }

    let slowNodes: SlowNodes = SlowNodes()
    /// The number of fetches of copies that were abandoned.
    let hedgeCount: Atomic<UInt64> = Atomic(0)
    private let state: Mutex<State> = Mutex(State())
    private let hasNewTransfer: Atomic<Bool> = Atomic(false)
    private let wakeUps = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))

    /// - Returns: A ticket for ``remove(_:after:)``.
    func add(_ fetch: any HedgedFetch) -> UInt64 {
        defer { startTimer() }
        return state.withLock { state in
            state.lastTicket += 1
            state.fetches[state.lastTicket] = fetch
            return state.lastTicket
        }
    }

    /// - Parameter milliseconds: The fetch's duration, for the average; `nil` leaves it out.
    func remove(_ ticket: UInt64, after milliseconds: UInt64? = nil) {
        state.withLock { state in
            state.fetches[ticket] = nil
            guard let milliseconds else { return }
            state.averageMilliseconds += (Double(milliseconds) - state.averageMilliseconds) / 32
        }
    }

    /// Wakes the timer. Call it after registering a transfer, so that the next check sees it.
    func startTimer() {
        if !hasNewTransfer.exchange(true, ordering: .sequentiallyConsistent) {
            wakeUps.continuation.yield()
        }
    }

    func tick(now: MonotonicTime) {
        let (fetches, usual) = state.withLock {
            ($0.fetches.sorted { $0.key < $1.key }, UInt64($0.averageMilliseconds))
        }
        for (_, fetch) in fetches { fetch.abandonStragglers(usual: usual, now: now) }
    }

    /// Checks the fetches and `writes` until cancelled.
    func run(with writes: WriteMonitor, clocks: any Clocks) async {
        let period = ObjectStoreLimits.stragglerCheckInterval
        for await _ in wakeUps.stream {
            var hasSkipped = false
            repeat {
                let before = clocks.monotonic.milliseconds
                guard (try? await clocks.sleep(for: .milliseconds(period))) != nil else { return }
                let now = clocks.monotonic
                hasNewTransfer.store(false, ordering: .sequentiallyConsistent)
                // After a pause of this process, responses may be waiting unread. Skip one check,
                // so that their nodes are not taken for slow.
                hasSkipped = !hasSkipped && now.milliseconds > before + 2 * period
                if hasSkipped { continue }
                writes.tick(now: now)
                tick(now: now)
            } while !writes.isEmpty || state.withLock({ !$0.fetches.isEmpty })
        }
    }
}
