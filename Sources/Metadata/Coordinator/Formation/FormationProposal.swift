import Core

/// Everything that the founding coordinators of a cluster must agree on.
package struct FormationProposal: Equatable, Sendable, Codable {
    package struct Member: Equatable, Sendable, Codable {
        package var node: NodeID
        /// host:port that other nodes dial.
        package var address: String
        /// NODE_ID: for people.
        package var label: String
        package var zone: String

        package init(node: NodeID, address: String, label: String, zone: String) {
            self.node = node
            self.address = address
            self.label = label
            self.zone = zone
        }
    }

    /// What the cluster's operators set before it exists, and can't change by a restart.
    package struct Settings: Equatable, Sendable, Codable {
        package var clusterName: String
        package var replicationFactor: Int
        package var rangeCount: Int
        package var repairDelayMilliseconds: Int64
        /// ERASURE_CODING; `nil`: off.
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

    /// Sixteen random bytes; tells proposals of one proposer apart.
    package var id: CommandID
    package var cluster: ClusterID
    package var members: [Member]
    package var settings: Settings
    package var proposer: NodeID
    /// Set by a restore or recovery; coordinators that join take it over. See `Incarnation`.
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

    /// A label that several of the members have, if any: the catalogue refuses to begin with such
    /// coordinators, so they must not found a cluster.
    package static func sharedLabel(among members: [Member]) -> (label: String, count: Int)? {
        let named = Dictionary(grouping: members.filter { !$0.label.isEmpty }, by: \.label)
        guard let shared = named.filter({ $0.value.count > 1 }).min(by: { $0.key < $1.key })
        else { return nil }
        return (shared.key, shared.value.count)
    }
}

/// What a coordinator remembers of formation, on stable storage, over restarts.
package struct FormationRecord: Equatable, Sendable, Codable {
    package enum Phase: Equatable, Sendable, Codable {
        case blank
        /// It has proposed, has accepted its own proposal, and alone may decide or withdraw it.
        case proposing(FormationProposal)
        /// It has promised itself to another's proposal until that is decided or withdrawn.
        case accepted(FormationProposal)
        /// The cluster exists. For ever.
        case formed(FormationProposal)
    }

    package var phase: Phase = .blank
    /// Proposals of this node that it has taken back, the last few: acceptors ask.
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

/// What a probe of another coordinator has told.
package struct FormationPeer: Equatable, Sendable {
    package var member: FormationProposal.Member
    package var record: FormationRecord
    /// Coordinators that the peer reaches.
    package var sees: Set<NodeID>
    /// It founds no cluster, and waits for one.
    package var joinsOnly: Bool

    package init(
        member: FormationProposal.Member, record: FormationRecord, sees: Set<NodeID>,
        joinsOnly: Bool = false
    ) {
        self.joinsOnly = joinsOnly
        self.member = member
        self.record = record
        self.sees = sees
    }
}
