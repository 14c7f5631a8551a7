import ChunkStore
import Core
import Foundation

/// Detects diverged catalogue replicas on a single machine, by recording the quorums that a replica
/// has been part of or has learned of.
///
/// If two of three disks are older copies and the third is absent, no replica can detect the
/// rollback. The copies then reuse the terms and indexes of the lost entries, so Raft would mix the
/// two histories when the third returns. Each quorum therefore records a random *round*. Any two
/// quorums share a replica, so the later one knows the rounds of the earlier, unless it was rolled
/// back.
package struct ReplicaLineage: Codable, Equatable, Sendable {
    struct Round: Codable, Hashable, Sendable {
        /// Higher than that of every round that was known before it.
        let number: UInt64
        let random: UInt64
        let timeline: UInt64
    }

    static let roundsMax: Int = 1024

    /// The latest ``roundsMax`` rounds, ordered by number.
    private(set) var known: [Round] = []
    /// Its own last round, set only once the whole quorum knows that round.
    var confirmed: Round?

    /// Whether each replica lacks the other's confirmed round. A new timeline is a rollback that
    /// the operator knows of, so it does not count.
    package func hasDiverged(from other: ReplicaLineage) -> Bool {
        guard let confirmed, let others = other.confirmed, confirmed.timeline == others.timeline
        else { return false }
        return lacks(others) && other.lacks(confirmed)
    }

    private func lacks(_ round: Round) -> Bool {
        let mayBeDropped: Bool = known.count >= Self.roundsMax && round.number <= known[0].number
        return !mayBeDropped && !known.contains(round)
    }

    /// What all of a quorum's replicas know, with a new round at the end.
    static func nextRound(of quorum: [ReplicaLineage], timeline: UInt64, random: UInt64) -> [Round]
    {
        let merged: [Round] = Set(quorum.flatMap(\.known)).sorted {
            ($0.number, $0.random) < ($1.number, $1.random)
        }
        let next = Round(
            number: (merged.last?.number ?? 0) &+ 1, random: random, timeline: timeline)
        return (merged + [next]).suffix(roundsMax)
    }

    func knowing(_ rounds: [Round]) -> ReplicaLineage {
        ReplicaLineage(known: rounds, confirmed: confirmed)
    }
}

extension ReplicaLineage {
    private static func file(in path: String) -> StateFile { StateFile(path: path + "/lineage") }

    /// A missing or damaged file knows no rounds, and contradicts no other. Blocks.
    package init(ofReplica path: String) {
        self =
            Self.file(in: path).read().flatMap {
                try? JSONDecoder().decode(Self.self, from: Data($0))
            } ?? ReplicaLineage()
    }

    /// Blocks.
    func write(toReplica path: String) throws {
        try Self.file(in: path).write(Array(try JSONEncoder().encode(self)))
    }
}
