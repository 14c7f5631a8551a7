import Catalogue
import Core
import Logging
import SQLite
import Synchronization

/// Rewrites this coordinator's catalogue replicas with page checksums, one range at a time. A
/// replica is first compared with the other replicas, because existing damage would otherwise get a
/// valid checksum.
final class ChecksumController: Sendable {
    private static let tick: Duration = .milliseconds(250)
    private static let retryPause: Duration = .seconds(30)
    /// How long after start-up a file that this process created needs no comparison, and how long
    /// failed conversions are retried before another comparison is required.
    private static let trustMilliseconds: UInt64 = 3_600_000

    private let context: CoordinatorContext
    private let checks: ReplicaChecks
    /// The result of each range's last comparison.
    private let records: ComparisonRecords
    /// Why a range has no checksums yet.
    private let blockers: Mutex<[RangeID: String]> = Mutex([:])

    init(_ context: CoordinatorContext, checks: ReplicaChecks, records: ComparisonRecords) {
        self.context = context
        self.checks = checks
        self.records = records
    }

    /// For `dstnode status`: why the first such range has no checksums yet.
    var notes: [String] {
        blockers.withLock { $0 }.sorted { $0.key < $1.key }.prefix(1).map {
            "its catalogue replica of \($0) has no page checksums yet: \($1)"
        }
    }

    /// Runs until cancelled, since a Raft snapshot may install a file without checksums at any
    /// time.
    func run() async throws {
        // The sequence number of the last comparison when each range was first found without
        // checksums. Only a later comparison counts.
        var waiting: [RangeID: UInt64] = [:]
        var now: UInt64 { context.clocks.monotonic.milliseconds }
        let started: UInt64 = now
        var failingSince: [RangeID: UInt64] = [:]
        while true {
            try await context.clocks.tick(every: Self.tick)
            var hasFailed: Bool = false
            for range in context.consensus.ranges {
                guard let store = context.consensus.store(of: range) as? SQLiteStore,
                    !store.hasChecksums, let status = records[range]
                else {
                    waiting[range] = nil
                    blockers.withLock { $0[range] = nil }
                    continue
                }
                let before: UInt64 = waiting[range] ?? status.sequence
                waiting[range] = before
                if store.isNew && now < started + Self.trustMilliseconds
                    || status.sequence > before && status.verified.contains(context.me.data)
                {
                    if try await convert(store, of: range) { continue }
                    hasFailed = true
                    let since: UInt64 = failingSince[range] ?? now
                    failingSince[range] = since
                    if now >= since + Self.trustMilliseconds {
                        waiting[range] = nil
                        failingSince[range] = nil
                    }
                } else {
                    blockers.withLock { $0[range] = "the replicas are compared first" }
                    checks.requestComparison(of: range)
                }
            }
            if hasFailed { try await context.clocks.sleep(for: Self.retryPause) }
        }
    }

    /// - Returns: Whether the replica has checksums afterwards.
    private func convert(_ store: SQLiteStore, of range: RangeID) async throws -> Bool {
        let conversion: ChecksumConversion = store.beginConversion()
        let isNew: Bool = store.isNew
        if !isNew { blockers.withLock { $0[range] = "it is being rewritten" } }
        var failure: (any Error)?
        do {
            try await checks.thread.runInterruptibly { [diskSpace = context.consensus.diskSpace] in
                let bytes: Int = store.byteCount
                if let diskSpace, diskSpace.freeBytes - bytes < diskSpace.reservedBytes {
                    throw NoSpaceForSnapshot(
                        bytes: bytes, freeBytes: diskSpace.freeBytes,
                        logBytes: diskSpace.reservedBytes)
                }
                try conversion.prepare(until: $0)
            }
            try Task.checkCancellation()
            try await context.consensus.finish(conversion, of: range)
        } catch {
            failure = error
        }
        do { try await checks.thread.run(conversion.cleanUp) } catch { failure = failure ?? error }
        try Task.checkCancellation()
        blockers.withLock { $0[range] = failure.map { "\($0)" } }
        var metadata: Logger.Metadata = ["range": "\(range)"]
        guard let failure else {
            context.logger.log(
                level: isNew ? .debug : .info, "page checksums added to a catalogue replica",
                metadata: metadata)
            return true
        }
        if (failure as? CatalogueError)?.isDamage == true {
            checks.requestCheck(of: range, within: 0, isUrgent: true)
        }
        metadata["error"] = "\(failure)"
        context.logger.warning("cannot add page checksums; retrying", metadata: metadata)
        return false
    }
}
