import AdminAPI
import ClusterView
import Core
import Messages
import Placement

/// How many more nodes may fail, whichever they are. Pure. A result of -1 means that too many have
/// failed already.
enum FailureTolerance {
    /// Before some range loses its quorum.
    ///
    /// - Returns: `nil` if no voters are known.
    static func coordinators(of groups: [ProtoGroupStatus], live: Set<NodeID>) -> Int? {
        groups.filter { !$0.voters.isEmpty }.map { group in
            let liveCount = group.voters.compactMap { NodeID(bytes: $0) }.count(
                where: live.contains)
            return max(-1, liveCount - (group.voters.count / 2 + 1))
        }.min()
    }

    /// Before some chunk has no copy on a live node. The destination of a move does not count
    /// until the move is committed.
    ///
    /// - Parameter shortfalls: Each names the nodes that lack one same chunk of a partition.
    /// - Returns: `nil` before the partitions are assigned.
    static func storageNodes(
        of partitions: [PartitionPlace], live: Set<NodeID>,
        shortfalls: [ProtoPartitionNodes] = []
    ) -> Int? {
        guard let byMap = weakest(of: partitions, live: live) else { return nil }
        let byChunk = shortfalls.filter { $0.partition < partitions.count }.map { shortfall in
            partitions[Int(shortfall.partition)].redundancy {
                live.contains($0) && !shortfall.nodes.contains($0.data)
            }
        }
        return ([byMap] + byChunk).map(\.lossesTolerated).min()
    }

    /// Of the assigned partition that can take the fewest losses.
    static func weakest(of partitions: [PartitionPlace], live: Set<NodeID>) -> Redundancy? {
        partitions.filter { !$0.nodes.isEmpty }.map { $0.redundancy(counting: live.contains) }
            .min { $0.lossesTolerated < $1.lossesTolerated }
    }

    /// The most storage nodes that may fail, given what a census has found and is not repaired.
    static func limit(by census: CensusReport, copies: Int, missingPerChunk: Int = 1) -> Int {
        if census.unreadableObjects > 0 { return -1 }
        if census.damagedObjects > 0 { return 0 }
        let missing = census.missingCopies > 0 ? max(1, missingPerChunk) : 0
        // A chunk without any copy would have made its object unreadable.
        return max(0, Redundancy(available: copies - missing).lossesTolerated)
    }

    /// An upper bound on the copies of one chunk that were found missing, over the ranges whose
    /// shortfalls list only a part of their repairs. 0 if there is no such range.
    static func unlistedMissingCopies(in replies: [ProtoStatusReply]) -> Int {
        Dictionary(grouping: replies.flatMap(\.groups), by: \.range).values.map { replicas -> Int in
            // Only the leader lists shortfalls.
            let newest = replicas.max {
                ($0.shortfalls.count, $0.appliedIndex) < ($1.shortfalls.count, $1.appliedIndex)
            }
            guard let newest else { return 0 }
            let last = newest.census.last
            let listed = newest.shortfalls.reduce(0) { $0 + $1.nodes.count }
            if listed >= newest.missingCopies, last.unqueued == 0 { return 0 }
            let found = newest.census.repairsLeft + last.unqueued
            let nodes = last.nodes.map(\.missing).filter { $0 > 0 }
            // Findings that the last census does not account for may be on any node.
            let isAccountedFor = !newest.census.hasRunning && found <= nodes.reduce(0, +)
            return min(
                Int(clamping: found), isAccountedFor ? nodes.count : Limits.replicationFactorMax)
        }.max() ?? 0
    }
}
