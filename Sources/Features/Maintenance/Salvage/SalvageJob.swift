import AdminAPI
import ClusterView
import Core
import Jobs
import Messages
import ObjectStore
import Synchronization

/// The state of one salvage between the requests of its client. The salvage runs only while the
/// client polls, and waits when a page of results has not been fetched.
final class SalvageJob: SalvageObserver {
    private struct State {
        /// Results that the client has not confirmed, and how many came before them.
        var pending: [SalvagedObject] = []
        var confirmedCount = 0
        var hasEnded = false
    }

    static let pageObjectsMax = 1_000
    static let leaseMilliseconds: UInt64 = 30_000
    /// How long a poll waits for a full page or the end, and how often waits are checked.
    private static let pollMilliseconds: UInt64 = 500
    private static let pause = Duration.milliseconds(25)

    let id: String
    let control: JobControl<SalvageSummary>
    private let cluster: @Sendable () -> ClusterState
    private let clocks: any Clocks
    private let state = Mutex(State())

    init(
        _ summary: SalvageSummary, clocks: any Clocks,
        cluster: @escaping @Sendable () -> ClusterState
    ) {
        var random = Randomness.system
        id = CommandID.random(using: &random).hex
        self.cluster = cluster
        self.clocks = clocks
        control = JobControl(
            summary, clientTermMilliseconds: Self.leaseMilliseconds, clocks: clocks,
            blocker: { [timeline = cluster().timeline] in
                let now = cluster()
                if now.timeline != timeline { return "the catalogue was restored" }
                return now.hold.isSet ? nil : "the hold was released"
            })
    }

    func end(error: String?) {
        state.withLock { state in
            state.hasEnded = true
            control.update { $0.error = error }
        }
    }

    /// Repeating a poll returns the same objects again.
    func page(after received: Int) async throws -> SalvagePage {
        let now = clocks.monotonic
        state.withLock { state in
            let count = min(
                max(received, state.confirmedCount) - state.confirmedCount, state.pending.count)
            state.pending.removeFirst(count)
            state.confirmedCount += count
            control.renewLease()
            if count > 0 { control.resume() }
        }
        while clocks.monotonic.milliseconds < now.milliseconds + Self.pollMilliseconds,
            state.withLock({ !$0.hasEnded && $0.pending.count < Self.pageObjectsMax })
        {
            try await clocks.sleep(for: Self.pause)
        }
        return state.withLock { state in
            var page = SalvagePage(id: id, state: state.hasEnded ? .ended : .running)
            (page.objects, page.summary) = (state.pending, control.progress)
            return page
        }
    }

    // MARK: SalvageObserver

    func checkRunning() throws { try control.checkRunning() }

    func report(_ result: SalvageResult) async throws {
        while !offer(result) { try await control.checkpoint() }
        try await control.checkpoint()
    }

    private func offer(_ result: SalvageResult) -> Bool {
        state.withLock { state in
            guard state.pending.count < Self.pageObjectsMax else {
                control.pause()
                return false
            }
            state.pending.append(SalvagedObject(result))
            control.update { summary in
                if result.completeness == .incomplete { summary.incomplete += 1 }
                switch result.action {
                case .copied, .wouldCopy:
                    summary.copied += 1
                    summary.copiedBytes += result.size
                case .alreadyCopied: summary.alreadyCopied += 1
                case .failed: summary.failed += 1
                case .skipped: break
                }
            }
            return true
        }
    }

    func note(_ event: SalvageEvent) {
        if case .copied(let bytes) = event { control.charge(bytes: bytes) }
        control.update { summary in
            switch event {
            case .passBegan:
                summary.passes += 1
                summary.scannedChunks = 0
            case .scanned(let count): summary.scannedChunks += count
            case .copied(let bytes): summary.transferredBytes += bytes
            case .writeSkipped: summary.leftOut += 1
            case .unreadableChunk(let reason):
                summary.unreadableChunks += 1
                summary.unreadableReason = summary.unreadableReason ?? reason
            case .nodeSkipped(let node, let reason):
                summary.skippedNodes[cluster().nodes[node]?.name ?? "\(node)"] = reason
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
