import Synchronization

/// The lineages of the replicas that this process has opened. They are kept in memory, so that
/// opening one replica never waits for the disk of another.
final class OpenedLineages: Sendable {
    /// Two replicas have diverged. They must not join one Raft group, and only an operator can
    /// choose between them.
    struct Divergence: Error {
        let other: String
    }

    private struct Entry {
        let incarnation: UInt64?
        var lineage: ReplicaLineage
    }

    /// By path.
    private let entries: Mutex<[String: Entry]> = Mutex([:])

    /// To be called before the replica takes part in Raft. Blocks.
    func admit(_ path: String, incarnation: UInt64?) throws(Divergence) {
        let new = Entry(incarnation: incarnation, lineage: ReplicaLineage(ofReplica: path))
        let other: String? = entries.withLock { entries in
            let other: String? = Self.contradiction(of: new, at: path, in: entries)
            if other == nil { entries[path] = new }
            return other
        }
        if let other { throw Divergence(other: other) }
    }

    /// Blocks.
    func hasDiverged(_ replica: ReplicaDirectory) -> Bool {
        let entry = Entry(
            incarnation: replica.incarnation, lineage: ReplicaLineage(ofReplica: replica.path))
        return entries.withLock { Self.contradiction(of: entry, at: replica.path, in: $0) } != nil
    }

    private static func contradiction(of entry: Entry, at path: String, in entries: [String: Entry])
        -> String?
    {
        entries.first {
            $0.key != path && $0.value.incarnation == entry.incarnation
                && $0.value.lineage.hasDiverged(from: entry.lineage)
        }?.key
    }

    /// Every replica learns of the round before any confirms it, so that a crash in between leaves
    /// none with a round that the next quorum lacks. Blocks.
    ///
    /// - Parameter check: Throws unless the replica is still at its path.
    func recordRound(
        of quorum: [ReplicaDirectory], timeline: UInt64, check: (ReplicaDirectory) throws -> Void
    ) throws {
        let before: [ReplicaLineage] = quorum.map { ReplicaLineage(ofReplica: $0.path) }
        let known: [ReplicaLineage.Round] = ReplicaLineage.nextRound(
            of: before, timeline: timeline, random: .random(in: .min ... .max))
        for isConfirmed in [false, true] {
            for (replica, old) in zip(quorum, before) {
                var lineage: ReplicaLineage = old.knowing(known)
                if isConfirmed { lineage.confirmed = known.last }
                try check(replica)
                try lineage.write(toReplica: replica.path)
                entries.withLock { $0[replica.path]?.lineage = lineage }
            }
        }
    }
}
