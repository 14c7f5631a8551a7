import AdminAPI
import ClusterView
import Core
import Messages
import ObjectStore
import Synchronization

/// The state of one salvage between the requests of its client. The salvage runs only while the
/// client polls, and waits when a page of results has not been fetched.
final class SalvageJob: SalvageObserver {
    struct Stopped: Error, CustomStringConvertible {
        let description: String
    }

    private struct State {
        var summary: SalvageSummary
        var polledAt: MonotonicTime
        /// Results that the client has not confirmed, and how many came before them.
        var pending: [SalvagedObject] = []
        var confirmedCount = 0
        var isReplaced = false
        var hasEnded = false
    }

    static let pageObjectsMax = 1_000
    static let leaseMilliseconds: UInt64 = 30_000
    /// How long a poll waits for a full page or the end, and how often waits are checked.
    private static let pollMilliseconds: UInt64 = 500
    private static let pause = Duration.milliseconds(25)

    let id: String
    private let timeline: UInt64
    private let cluster: @Sendable () -> ClusterState
    private let clocks: any Clocks
    private let state: Mutex<State>

    init(
        _ summary: SalvageSummary, clocks: any Clocks,
        cluster: @escaping @Sendable () -> ClusterState
    ) {
        var random = Randomness.system
        id = CommandID.random(using: &random).hex
        timeline = cluster().timeline
        self.cluster = cluster
        self.clocks = clocks
        state = Mutex(State(summary: summary, polledAt: clocks.monotonic))
    }

    var summary: SalvageSummary { state.withLock { $0.summary } }

    func replace() { state.withLock { $0.isReplaced = true } }

    func end(error: String?) { state.withLock { ($0.hasEnded, $0.summary.error) = (true, error) } }

    /// Repeating a poll returns the same objects again.
    func page(after received: Int) async throws -> SalvagePage {
        let now = clocks.monotonic
        state.withLock { state in
            let count = min(
                max(received, state.confirmedCount) - state.confirmedCount, state.pending.count)
            state.pending.removeFirst(count)
            state.confirmedCount += count
            state.polledAt = now
        }
        while clocks.monotonic.milliseconds < now.milliseconds + Self.pollMilliseconds,
            state.withLock({ !$0.hasEnded && $0.pending.count < Self.pageObjectsMax })
        {
            try await clocks.sleep(for: Self.pause)
        }
        return state.withLock { state in
            var page = SalvagePage(id: id, state: state.hasEnded ? .ended : .running)
            (page.objects, page.summary) = (state.pending, state.summary)
            return page
        }
    }

    // MARK: SalvageObserver

    func checkRunning() throws {
        let (isReplaced, polledAt) = state.withLock { ($0.isReplaced, $0.polledAt) }
        if isReplaced { throw Stopped(description: "another salvage was started") }
        if clocks.monotonic.milliseconds >= polledAt.milliseconds + Self.leaseMilliseconds {
            throw Stopped(description: "its client stopped polling")
        }
        let now = cluster()
        if now.timeline != timeline { throw Stopped(description: "the catalogue was restored") }
        if !now.hold.isSet { throw Stopped(description: "the hold was released") }
    }

    func report(_ result: SalvageResult) async throws {
        while !offer(result) {
            try checkRunning()
            try await clocks.sleep(for: Self.pause)
        }
    }

    private func offer(_ result: SalvageResult) -> Bool {
        state.withLock { state in
            guard state.pending.count < Self.pageObjectsMax else { return false }
            state.pending.append(SalvagedObject(result))
            if result.completeness == .incomplete { state.summary.incomplete += 1 }
            switch result.action {
            case .copied, .wouldCopy:
                state.summary.copied += 1
                state.summary.copiedBytes += result.size
            case .alreadyCopied: state.summary.alreadyCopied += 1
            case .failed: state.summary.failed += 1
            case .skipped: break
            }
            return true
        }
    }

    func note(_ event: SalvageEvent) {
        state.withLock { state in
            switch event {
            case .passBegan:
                state.summary.passes += 1
                state.summary.scannedChunks = 0
            case .scanned(let count): state.summary.scannedChunks += count
            case .copied(let bytes): state.summary.transferredBytes += bytes
            case .leftOut: state.summary.leftOut += 1
            case .unreadableChunk(let reason):
                state.summary.unreadableChunks += 1
                state.summary.unreadableReason = state.summary.unreadableReason ?? reason
            case .nodeSkipped(let node, let reason):
                state.summary.skippedNodes[cluster().nodes[node]?.label ?? "\(node)"] = reason
            }
        }
    }
}

extension SalvagedObject {
    fileprivate init(_ result: SalvageResult) {
        self.init(
            bucket: result.bucket, key: result.key.description,
            writtenMilliseconds: result.written.milliseconds, size: result.size,
            completeness: result.completeness.rawValue, action: result.action.rawValue)
        salvagedKey = result.destination?.description
        notes = result.notes
    }
}
