package struct ClusterRoutes: Sendable {
    package let status = AdminRoute<NoBody, ClusterReport>(
        "GET /status", .getStatus, "Report the cluster's state and health", .duringOutage)
    package let drain = AdminRoute<NoBody, NoBody>(
        "POST /nodes/{node}/drain", .drainNode, "Start draining a storage node",
        query: [.flag("chunks-only")])
    package let undrain = AdminRoute<NoBody, NoBody>(
        "POST /nodes/{node}/undrain", .drainNode, "Cancel a drain")
    package let remove = AdminRoute<NoBody, NoBody>(
        "POST /nodes/{node}/remove", .removeNode, "Remove a node permanently",
        query: [.flag("all-roles"), .flag("chunks-only"), .flag("force")])
}

/// What `dstnode node list --json` prints.
package struct NodeList: Codable, Sendable, Equatable {
    package var nodes: [ClusterReport.Node]

    package init(nodes: [ClusterReport.Node]) { self.nodes = nodes }
}

/// The cluster as the system range's leader sees it, for `dstnode status` and for scripts.
package struct ClusterReport: Codable, Sendable, Equatable {
    package struct Node: Codable, Sendable, Equatable {
        /// UUID.
        package var id: String
        package var label: String
        /// `coordinator`, `storage` or `gateway`.
        package var role: String
        package var address: String
        package var zone: String
        /// `up`, `suspect`, `down`, `stopped` (it sent a shutdown notice) or `unknown`.
        package var state: String
        /// `member`, `draining`, `lost` or `left`.
        package var membership: String
        /// Storage nodes; 0 for others.
        package var capacityBytes: UInt64
        package var usedBytes: UInt64
        package var freeBytes: UInt64
        /// Partitions of which it holds a copy, or will. A draining node can be removed at 0.
        package var partitions: Int
        package var version: String
        /// The problems that the node reports about itself: the texts of ``typedProblems``.
        package private(set) var problems: [String]
        /// `nil` from release 0.5.0.
        private var problemDetails: [StatusProblem]?
        /// How far its clock is ahead of the system leader's; `nil` if that is not known.
        package var clockSkewMilliseconds: Int64?
        /// `true`: a coordinator with so little free space that gateways store no objects inline.
        package var isLowOnSpace: Bool?
        /// The `NODE_ID` of its process, if that has `DATA_PATHS`.
        package var machine: String?
        /// The entry of `DATA_PATHS` that holds its files.
        package var disk: String?

        package var typedProblems: [StatusProblem] {
            get { problemDetails ?? problems.map { StatusProblem(untyped: $0, machine: machine) } }
            set { (problemDetails, problems) = (newValue, newValue.map(\.text)) }
        }

        package init(
            id: String, label: String, role: String, address: String, zone: String, state: String,
            membership: String, capacityBytes: UInt64 = 0, usedBytes: UInt64 = 0,
            freeBytes: UInt64 = 0, partitions: Int = 0, version: String = "",
            problems: [StatusProblem] = []
        ) {
            self.id = id
            self.label = label
            self.role = role
            self.address = address
            self.zone = zone
            self.state = state
            self.membership = membership
            self.capacityBytes = capacityBytes
            self.usedBytes = usedBytes
            self.freeBytes = freeBytes
            self.partitions = partitions
            self.version = version
            (problemDetails, self.problems) = (problems, problems.map(\.text))
        }
    }

    /// One Raft group.
    package struct Range: Codable, Sendable, Equatable {
        /// `system`, `range-1` …
        package var name: String
        /// UUID; `nil`: none known.
        package var leader: String?
        package var term: UInt64
        package var commitIndex: UInt64
        package var voters: [String]
        package var learners: [String]

        package init(
            name: String, leader: String?, term: UInt64, commitIndex: UInt64, voters: [String],
            learners: [String]
        ) {
            self.name = name
            self.leader = leader
            self.term = term
            self.commitIndex = commitIndex
            self.voters = voters
            self.learners = learners
        }
    }

    package struct Partitions: Codable, Sendable, Equatable {
        package var total: UInt64
        package var moving: UInt64
        package var underReplicated: UInt64
        /// Copies of single chunks that wait for repair.
        package var missingCopies: UInt64

        package init(
            total: UInt64, moving: UInt64, underReplicated: UInt64, missingCopies: UInt64 = 0
        ) {
            self.total = total
            self.moving = moving
            self.underReplicated = underReplicated
            self.missingCopies = missingCopies
        }
    }

    /// Complete objects, without uploads in progress and garbage.
    package struct Usage: Codable, Sendable, Equatable {
        package var objects: UInt64
        /// Their sizes, counted once.
        package var bytes: UInt64

        package init(objects: UInt64, bytes: UInt64) {
            self.objects = objects
            self.bytes = bytes
        }
    }

    /// Of the storage nodes that are up and are members.
    package struct Space: Codable, Sendable, Equatable {
        package var usedBytes: UInt64
        package var freeBytes: UInt64
        /// An estimate of how many more bytes of objects fit, with all their copies or, under the
        /// cluster's erasure profile, fragments. The undo history counts as free, except during a
        /// hold.
        package var usableBytes: UInt64

        package init(usedBytes: UInt64, freeBytes: UInt64, usableBytes: UInt64) {
            self.usedBytes = usedBytes
            self.freeBytes = freeBytes
            self.usableBytes = usableBytes
        }
    }

    /// How many more of one kind may fail, whichever they are. -1: too many have failed already.
    package struct FailureDomains: Codable, Sendable, Equatable {
        package var disks: Int
        package var machines: Int
        package var zones: Int

        package init(disks: Int, machines: Int, zones: Int) {
            self.disks = disks
            self.machines = machines
            self.zones = zones
        }
    }

    /// What the catalogue survives, what the chunks survive, and what both do.
    package struct MayFail: Codable, Sendable, Equatable {
        package var catalogue: FailureDomains
        package var chunks: FailureDomains
        package var overall: FailureDomains

        package init(catalogue: FailureDomains, chunks: FailureDomains) {
            self.catalogue = catalogue
            self.chunks = chunks
            overall = FailureDomains(
                disks: min(catalogue.disks, chunks.disks),
                machines: min(catalogue.machines, chunks.machines),
                zones: min(catalogue.zones, chunks.zones))
        }
    }

    /// How many more nodes may fail, whichever they are. -1: too many have failed already.
    /// `nil`: not known.
    package struct FailuresTolerated: Codable, Sendable, Equatable {
        /// Before a range loses its quorum.
        package var coordinators: Int?
        /// Before some object cannot be read from the live nodes.
        package var storageNodes: Int?

        package init(coordinators: Int?, storageNodes: Int?) {
            self.coordinators = coordinators
            self.storageNodes = storageNodes
        }
    }

    /// 32 hex digits.
    package var cluster: String
    package var name: String
    /// Version of the cluster map.
    package var epoch: UInt64
    package var replicationFactor: UInt32
    /// `nil` unless the factor is being raised.
    package var replicationChange: ReplicationChange?
    /// `nil` if erasure coding is not in use, or the report is stale.
    package var erasure: Erasure?
    package var nodes: [Node]
    package var ranges: [Range]
    package var partitions: Partitions
    /// The problems that concern no single node: the texts of ``typedProblems``.
    package private(set) var problems: [String]
    /// `nil` from release 0.5.0.
    private var problemDetails: [StatusProblem]?
    /// Conditions that leave the cluster healthy, such as recent refusals; `nil` if there are none.
    package var notes: [String]?
    /// The one of ``notes`` that says that the loss of one machine stops the catalogue.
    package var votersNote: String?
    /// `nil` unless every data range has reported.
    package var usage: Usage?
    /// `nil` while no leader confirms the nodes' states.
    package var space: Space?
    package var failuresTolerated: FailuresTolerated?
    /// `nil` unless both counts of ``failuresTolerated`` are known.
    package var mayFail: MayFail?
    /// `nil` if the gateway cannot tell.
    package var backup: BackupStatus?
    /// Absent in a cluster without erasure coding.
    package var conversion: ConversionStatus?
    /// Absent unless a migration is in progress.
    package var migration: MigrationStatus?
    /// Of notifications and bucket replication; absent if there are none, or they cannot be read.
    package var targets: [TargetStatus]?
    /// The last comparison of the catalogue with the storage nodes; `nil` if none is known.
    package var census: CensusReport?
    /// `nil` unless every data range has reported.
    package var undo: UndoStatus?
    /// `nil`: no hold is set.
    package var hold: HoldReport?
    /// `nil` while no leader responds.
    package var upgrade: UpgradeReport?
    /// `true`: no leader confirmed this report. Nodes and partitions are the last that were known,
    /// and only the coordinators' states are current.
    package var isStale: Bool?
    /// Both are set by ``diagnose()``. Until then, the report is not healthy.
    package var health = HealthReport(isHealthy: false, problems: [])
    package var summary = MachineSummary(machines: [], problems: [])

    /// For the gateway that builds the report. Clients read ``health`` and ``summary``.
    package var typedProblems: [StatusProblem] {
        get { problemDetails ?? problems.map { StatusProblem(.nodeReport, $0) } }
        set { (problemDetails, problems) = (newValue, newValue.map(\.text)) }
    }

    package init(
        cluster: String, name: String, epoch: UInt64, replicationFactor: UInt32, nodes: [Node],
        ranges: [Range], partitions: Partitions, problems: [StatusProblem]
    ) {
        self.cluster = cluster
        self.name = name
        self.epoch = epoch
        self.replicationFactor = replicationFactor
        self.nodes = nodes
        self.ranges = ranges
        self.partitions = partitions
        (problemDetails, self.problems) = (problems, problems.map(\.text))
    }

    package mutating func add(_ kind: StatusProblem.Kind, _ texts: [String]) {
        typedProblems += texts.map { StatusProblem(kind, $0) }
    }

    package mutating func add(_ kind: StatusProblem.Kind, _ text: String) { add(kind, [text]) }
}
