import Core
import Foundation
import Logging
import Messages
import Synchronization

/// The result of the newest replica comparison of each range that this coordinator knows. It is
/// stored in `comparison/`, so that restarts neither postpone the next comparison nor hide a
/// difference.
final class ComparisonRecords: Sendable {
    private let context: CoordinatorContext
    private let checks: ReplicaChecks
    /// Whether comparisons run at an interval. If not, nothing is saved until one has run.
    private let isScheduled: Bool
    private let statuses = Mutex<[RangeID: ProtoComparisonStatus]>([:])
    private let thread = DiskThread(name: "comparison", jobCountMax: 256)
    /// The progress of the comparisons that this process has led. `fsck` waits while it rises.
    let comparedRows = Atomic<UInt64>(0)
    /// The comparison that this process is leading, if any.
    let running = Mutex<(range: RangeID, progress: ProtoComparisonProgress)?>(nil)

    init(_ context: CoordinatorContext, _ checks: ReplicaChecks, isScheduled: Bool) {
        self.checks = checks
        self.context = context
        self.isScheduled = isScheduled
    }

    /// `nil` before ``load()``.
    subscript(range: RangeID) -> ProtoComparisonStatus? { statuses.withLock { $0[range] } }

    func stop() { thread.stop() }

    func load() async throws {
        for range in context.consensus.ranges {
            let stored = try await thread.run { self.read(range) }
            let first = ProtoComparisonStatus.with {
                $0.startedMs = context.clocks.wall.milliseconds
            }
            statuses.withLock { $0[range] = stored ?? first }
            if stored == nil { await save(range) }
        }
    }

    /// Stores a status that is newer than the known one. If it says that the local replica differs
    /// from the majority, that replica is quarantined: taken out of use until it is rebuilt.
    func accept(_ status: ProtoComparisonStatus, of range: RangeID) async {
        let known = statuses.withLock { statuses -> ProtoComparisonStatus? in
            guard let known = statuses[range], status.supersedes(known) || status.continues(known)
            else { return nil }
            statuses[range] = status
            return known
        }
        guard let known else { return }
        // A status that only carries a later checkpoint has no new verdict to act on.
        guard status.supersedes(known) else { return await save(range) }
        context.consensus.comparisonCompleted(of: range)
        checks.requestComparison(of: range, false)
        if status.ordersRebuild(of: context.me) {
            context.logger.error(
                "the local catalogue replica differs from the majority: rebuilding it",
                metadata: ["range": "\(range)"])
            do {
                try await context.consensus.quarantine(
                    range, successors: Set(nodes: status.verified))
            } catch {
                context.logger.error(
                    "cannot record that the catalogue replica must be rebuilt",
                    metadata: ["range": "\(range)", "error": "\(error)"])
            }
        }
        await save(range)
    }

    private func path(of range: RangeID) -> String {
        QuarantineFiles.folder(in: context.directory) + "/\(range).status"
    }

    /// `nil` without a usable file, in which case the other coordinators supply the status. Blocks.
    private func read(_ range: RangeID) -> ProtoComparisonStatus? {
        guard FileManager.default.fileExists(atPath: path(of: range)) else { return nil }
        do {
            let bytes = try Data(contentsOf: URL(filePath: path(of: range)))
            let stored = try ProtoStoredComparison(serializedBytes: bytes)
            return stored.node == context.me.data ? stored.status : nil
        } catch {
            context.logger.warning(
                "cannot read the last catalogue comparison; ignoring it",
                metadata: ["range": "\(range)", "error": "\(error)"])
            return nil
        }
    }

    private func save(_ range: RangeID) async {
        do {
            try await thread.run { [self] in
                guard let status = self[range],
                    isScheduled || status.sequence > 0 || status.hasCheckpoint
                else { return }
                let stored = ProtoStoredComparison.with {
                    $0.node = context.me.data
                    $0.status = status
                }
                try QuarantineFiles.createFolder(in: context.directory)
                try DurableFile.replace(path(of: range), with: try stored.serializedBytes())
            }
        } catch {
            context.logger.warning(
                "cannot save the last catalogue comparison",
                metadata: ["range": "\(range)", "error": "\(error)"])
        }
    }
}
