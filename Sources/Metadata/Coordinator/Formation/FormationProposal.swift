import Core

/// Everything that the founding coordinators of a cluster must agree on.
package struct FormationProposal: Equatable, Sendable, Codable {
    package struct Member: Equatable, Sendable, Codable {
        package var node: NodeID
        /// The `host:port` at which other nodes reach it.
        package var address: String
        /// The human-readable node name (`NODE_ID`).
        package var label: String
        package var zone: String

        package init(node: NodeID, address: String, label: String, zone: String) {
            self.node = node
            self.address = address
            self.label = label
            self.zone = zone
        }
    }

    /// The settings that are fixed when the cluster forms. A restart with other values does not
    /// change them.
    package struct Settings: Equatable, Sendable, Codable {
        package var clusterName: String
        package var replicationFactor: Int
        package var rangeCount: Int
        package var repairDelayMilliseconds: Int64
        /// The erasure code for the new cluster (`ERASURE_CODING`); `nil` if it is off.
        package var erasureCoding: String?

        package init(
            clusterName: String, replicationFactor: Int, rangeCount: Int,
            repairDelayMilliseconds: Int64, erasureCoding: String? = nil
        ) {
            self.clusterName = clusterName
            self.replicationFactor = replicationFactor
            self.rangeCount = rangeCount
            self.repairDelayMilliseconds = repairDelayMilliseconds
            self.erasureCoding = erasureCoding
        }
    }

    /// Sixteen random bytes that distinguish the proposals of one proposer.
    package var id: CommandID
    package var cluster: ClusterID
    package var members: [Member]
    package var settings: Settings
    package var proposer: NodeID
    /// Raised by a restore or recovery, to shut out the old coordinators. Coordinators that join
    /// adopt it. See `Incarnation`.
    package var incarnation: UInt64?

    package init(
        id: CommandID, cluster: ClusterID, members: [Member], settings: Settings, proposer: NodeID
    ) {
        self.id = id
        self.cluster = cluster
        self.members = members
        self.settings = settings
        self.proposer = proposer
    }

    package func includes(_ node: NodeID) -> Bool { members.contains { $0.node == node } }

    /// A node name that several members share, if any. The catalogue refuses to initialize with
    /// duplicate names, so such members must not form a cluster.
    package static func duplicateName(among members: [Member]) -> (label: String, count: Int)? {
        let byName = Dictionary(grouping: members.filter { !$0.label.isEmpty }, by: \.label)
        guard let shared = byName.filter({ $0.value.count > 1 }).min(by: { $0.key < $1.key })
        else { return nil }
        return (shared.key, shared.value.count)
    }
}

/// A coordinator's formation state, which is kept on stable storage across restarts.
package struct FormationRecord: Equatable, Sendable, Codable {
    package enum Phase: Equatable, Sendable, Codable {
        /// This node belongs to no cluster and is bound to no proposal.
        case blank
        /// This node has made and accepted the proposal. Only it may decide or withdraw it.
        case proposing(FormationProposal)
        /// This node has accepted another's proposal, and is bound to it until it is decided or
        /// withdrawn.
        case accepted(FormationProposal)
        /// The cluster exists. This phase is final.
        case formed(FormationProposal)
    }

    package var phase: Phase = .blank
    /// The most recent proposals that this node has withdrawn. A member that missed the withdrawal
    /// finds it here when it probes.
    package var withdrawn: [CommandID] = []

    package static let withdrawnCountMax = 64

    package init() {}

    package var proposal: FormationProposal? {
        switch phase {
        case .blank: nil
        case .proposing(let proposal), .accepted(let proposal), .formed(let proposal): proposal
        }
    }
}

/// Another coordinator's state, from its response to a probe.
package struct FormationPeer: Equatable, Sendable {
    package var member: FormationProposal.Member
    package var record: FormationRecord
    /// Coordinators that the peer reaches.
    package var reachablePeers: Set<NodeID>
    /// The peer may not form a cluster, and waits for one to join.
    package var joinsOnly: Bool

    package init(
        member: FormationProposal.Member, record: FormationRecord, reachablePeers: Set<NodeID>,
        joinsOnly: Bool = false
    ) {
        self.joinsOnly = joinsOnly
        self.member = member
        self.record = record
        self.reachablePeers = reachablePeers
    }
}
