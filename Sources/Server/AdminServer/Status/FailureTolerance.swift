import AdminAPI
import ClusterView
import Core
import Messages
import Placement

/// How many more disks, machines or zones may fail, whichever they are. Pure. A result of -1 means
/// that too many have failed already.
struct FailureTolerance {
    /// The live nodes that hold one range, partition or chunk.
    private struct ReplicaSet {
        let nodes: [NodeID]
        /// How many of them it can lose.
        let spare: Int
    }

    private var sets: [ReplicaSet] = []

    /// The failures tolerated before some range loses its quorum.
    init(of groups: [ProtoGroupStatus], live: Set<NodeID>) {
        for group in groups where !group.voters.isEmpty {
            let nodes = group.voters.compactMap { NodeID(bytes: $0) }.filter(live.contains)
            let spare = max(-1, nodes.count - (group.voters.count / 2 + 1))
            sets.append(ReplicaSet(nodes: nodes, spare: spare))
        }
    }

    /// The failures tolerated before some chunk cannot be read. The destination of a move does not
    /// count until the move is committed.
    ///
    /// - Parameters:
    ///   - shortfalls: Each names the nodes that lack one same chunk of a partition.
    ///   - limit: The most that a partition can lose, given damage whose nodes are not known.
    init(
        of map: some PartitionMap, live: Set<NodeID>, shortfalls: [ProtoPartitionNodes] = [],
        limit: (Redundancy) -> Int = { _ in .max }
    ) {
        for place in map.allPlaces where !place.nodes.isEmpty {
            let areAllLive = place.nodes.allSatisfy(live.contains)
            let nodes = areAllLive ? place.nodes : place.nodes.filter(live.contains)
            let redundancy = place.redundancy { areAllLive || live.contains($0) }
            let spare = min(redundancy.lossesTolerated, limit(redundancy))
            sets.append(ReplicaSet(nodes: nodes, spare: spare))
        }
        for shortfall in shortfalls {
            guard let id = PartitionID(rawValue: UInt16(clamping: shortfall.partition)),
                !map[id].nodes.isEmpty
            else { continue }
            let nodes = map[id].nodes.filter {
                live.contains($0) && !shortfall.nodes.contains($0.data)
            }
            let spare = Redundancy(available: nodes.count, profile: id.profile).lossesTolerated
            sets.append(ReplicaSet(nodes: nodes, spare: spare))
        }
    }

    /// The failures that the chunks tolerate, by the map, the queued repairs and the census.
    init(_ survey: ClusterSurvey, census: CensusReport?) {
        let state = survey.state
        let live = Set(
            state.nodes(of: .storage).filter {
                $0.membership != .left && state.liveness[$0.id]?.state == .up
            }.map(\.id))
        let groups = survey.replies.flatMap(\.groups)
        let unlisted = Self.unlistedMissingCopies(in: survey.replies)
        // The rest of a long queue may concern another pool than its listed beginning.
        let hasBacklog = groups.contains { group in
            let listed = group.shortfalls.flatMap(\.nodes).compactMap { NodeID(bytes: $0) }
            return listed.count < group.missingCopies && listed.contains(where: live.contains)
        }
        let queued = hasBacklog && !state.codedPartitions.isEmpty ? 1 : 0
        self.init(of: state, live: live, shortfalls: groups.flatMap(\.shortfalls)) { byMap in
            let byQueue = max(0, byMap.lossesTolerated - queued)
            guard let census else { return byQueue }
            // A missing copy that no shortfall lists may be on any of the live nodes.
            let complete = byMap.profile?.width ?? state.replicationFactor
            let byCensus = Self.limit(
                by: census, copies: unlisted > 0 ? byMap.available : complete,
                profile: byMap.profile, missingPerChunk: unlisted)
            return min(byQueue, byCensus)
        }
    }

    /// `nil` if no voters are known, or no partition is assigned.
    var nodes: Int? { sets.map(\.spare).min() }

    /// Each node has one disk, and is a machine of its own unless it names one.
    func domains(in state: ClusterState) -> ClusterReport.FailureDomains? {
        nodes.map { disks in
            ClusterReport.FailureDomains(
                disks: disks,
                machines: count(in: state) { $0.machine.isEmpty ? nil : $0.machine },
                zones: count(in: state, unknown: "") { $0.zone })
        }
    }

    /// In the worst case, the domains with the most replica nodes fail first. This runs for
    /// thousands of sets, so it compares numbers and reuses its arrays.
    ///
    /// - Parameters:
    ///   - unknown: The domain of a node that `state` lacks.
    ///   - domain: `nil` for a node that fails alone.
    private func count(
        in state: ClusterState, unknown: String? = nil, by domain: (ClusterState.Node) -> String?
    ) -> Int {
        var numbers: [String: Int] = [:]
        func number(of name: String?) -> Int? {
            guard let name else { return nil }
            let number = numbers[name] ?? numbers.count
            numbers[name] = number
            return number
        }
        let domains = state.nodes.mapValues { number(of: domain($0)) }
        let ofUnknown = number(of: unknown)
        var sizes: [(domain: Int?, count: Int)] = []
        return sets.map { replicaSet -> Int in
            guard replicaSet.spare > 0 else { return replicaSet.spare }
            sizes.removeAll(keepingCapacity: true)
            for node in replicaSet.nodes {
                let domain = domains[node] ?? ofUnknown
                if domain != nil, let index = sizes.firstIndex(where: { $0.domain == domain }) {
                    sizes[index].count += 1
                } else {
                    sizes.append((domain, 1))
                }
            }
            sizes.sort { $0.count > $1.count }
            var lost = 0
            return sizes.count { size in
                lost += size.count
                return lost <= replicaSet.spare
            }
        }.min() ?? 0
    }

    /// The most storage nodes that may fail, given what a census has found and is not repaired.
    static func limit(
        by census: CensusReport, copies: Int, profile: ErasureProfile? = nil,
        missingPerChunk: Int = 1
    ) -> Int {
        if census.unreadableObjects > 0 { return -1 }
        if census.damagedObjects > 0 { return 0 }
        let missing = census.missingCopies > 0 ? max(1, missingPerChunk) : 0
        // A chunk that lacks more would have made its object unreadable.
        return max(0, Redundancy(available: copies - missing, profile: profile).lossesTolerated)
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
                Int(clamping: found), isAccountedFor ? nodes.count : ErasureProfile.widthMax)
        }.max() ?? 0
    }
}
