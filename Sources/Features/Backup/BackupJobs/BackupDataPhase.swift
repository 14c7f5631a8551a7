import AdminAPI
import Backup
import Core
import Jobs
import Synchronization

/// The part of a ``BackupJob`` that makes its backup complete: it copies the chunks, with retries,
/// and counts them.
package final class BackupDataPhase: Sendable {
    /// Long enough for a gateway or a storage node to restart.
    private static let retryPauses: [Duration] = [1, 2, 4, 8, 15, 30].map { .seconds($0) }
    private static let warningsMax = 20

    private let source: any BackupChunkSource
    private let packsAtOnce: Int
    private let observer: @Sendable (BackupDataReport) -> Void
    private let state = Mutex(BackupDataReport())
    private let warningCount = Atomic(0)

    /// - Parameter packsAtOnce: Each takes up to about 32 MiB of memory.
    package init(
        source: any BackupChunkSource, packsAtOnce: Int,
        observer: @escaping @Sendable (BackupDataReport) -> Void = { _ in }
    ) {
        self.source = source
        self.packsAtOnce = packsAtOnce
        self.observer = observer
    }

    package var progress: BackupDataReport { state.withLock { $0 } }

    func renewLease() async throws { try await source.renewLease(reporting: progress) }

    func copy(_ manifest: BackupManifest, for job: BackupJob) async throws {
        state.withLock { $0.bytes = UInt64(manifest.data?.bytes ?? 0) }
        let writer = PackWriter(
            read: { entries in
                job.control.charge(bytes: entries.reduce(0) { $0 + $1.plainBytes })
                try await job.control.checkpoint()
                return try await self.retrying(for: job) {
                    try await self.source.read(entries, keyID: manifest.keyID)
                }
            }, report: { self.note($0, for: job) })
        try await DataCopy(of: manifest, to: job.target, writer: writer, packsAtOnce: packsAtOnce)
            .run()
        // Records the result, and shows that the pin has held: no chunk is omitted for lack of it.
        try await retrying(for: job) { try await renewLease() }
    }

    private func note(_ event: DataCopy.Event, for job: BackupJob) {
        switch event {
        case .planned(let bytes): state.withLock { $0.newBytes = UInt64(bytes) }
        case .copied(let bytes): state.withLock { $0.copiedBytes += UInt64(bytes) }
        case .omitted(let id, let reason):
            state.withLock { $0.omittedChunks += 1 }
            warn("the backup omits an unreadable chunk", .source("\(id): \(reason)"), job)
        case .notReused(let error):
            warn("an earlier backup is damaged; its chunks are copied again", error, job)
        }
        observer(progress)
    }

    private func warn(_ message: String, _ error: BackupError, _ job: BackupJob) {
        guard warningCount.add(1, ordering: .relaxed).newValue <= Self.warningsMax else { return }
        job.warn(message, error)
    }

    private func retrying<Value>(
        for job: BackupJob, _ body: () async throws -> Value
    ) async throws -> Value {
        for pause in Self.retryPauses {
            do {
                return try await body()
            } catch {
                try Task.checkCancellation()
                switch error as? BackupError {
                case .leaseEnded?, .invalid?: throw error
                default: job.warn("a request of the backup failed; retrying", error)
                }
            }
            try await job.clocks.sleep(for: pause)
        }
        return try await body()
    }
}
