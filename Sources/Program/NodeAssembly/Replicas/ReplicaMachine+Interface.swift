import Core

/// The inputs and outputs of a ``ReplicaMachine``. A *place* is an entry of `DATA_PATHS`, or a
/// separate `DATA_PATH`.
extension ReplicaMachine {
    /// What does not change while the process runs.
    struct Setup: Sendable {
        var places: [String]
        /// By place: the entry of `DATA_PATHS` that shares its disk, where that is another one.
        var sharedDisks: [String: String] = [:]
        /// A separate `DATA_PATH`, if it had a mounted disk to itself at the start.
        var ownPlace: String?
        var isStandalone: Bool = true
        /// `REPLICATE_CATALOGUE`.
        var mayGrow: Bool = true

        /// Equal for places on one disk.
        func disk(of place: String) -> String { sharedDisks[place] ?? place }
    }

    /// The gateway's view of the cluster.
    struct ClusterFacts: Sendable {
        /// A coordinator.
        struct Member: Sendable {
            enum State: Sendable { case up, suspect, down, removed }

            var state: State
            var isLocal: Bool = true
            var joinedMilliseconds: Int64 = 0
        }

        var isOnHold: Bool = false
        var timeline: UInt64 = 0
        var members: [NodeID: Member] = [:]
        /// Those that have a coordinator, and this one.
        var machineCount: Int = 1
        /// The places whose disks are drained or removed.
        var leaving: Set<String> = []
        /// The disks that serve, have space and are not being drained, the largest first.
        var working: [String] = []
    }

    /// Why a replica has ended, or must be abandoned.
    struct Failure: Equatable, Sendable {
        enum Kind: Sendable {
            /// The process must not go on.
            case fatal
            case refused
            /// The cluster has removed it.
            case removed
            case other
        }

        var kind: Kind
        var text: String
    }

    /// A replica that was started, and is not known to have ended.
    struct RunState: Sendable {
        /// `nil` until its directory is open. It changes when the replica rejoins.
        var node: NodeID?
        var hasContact: Bool = false
        /// Of each range; `nil` unless it is up to date, and has a quorum.
        var voters: [[NodeID]]?
        var hasEnded: Bool = false
        var failure: Failure?
    }

    /// Work on files, which may hang. Each checks first that it finds the replica that it expects,
    /// because another disk may be mounted by then.
    enum Job: Hashable, Sendable {
        case search(place: String)
        case readTimeline(ReplicaDirectory)
        /// Renames it in one step, so that a crash leaves nothing that could start.
        case discard(ReplicaDirectory)
        case setAside(ReplicaDirectory)
        /// Deletes a discarded directory.
        case purge(path: String)
        /// Writes the secrets and the gateway's identity beside a replica.
        case copyNodeFiles(beside: ReplicaDirectory)
        case deleteNodeFiles(place: String)
        /// Adds a round to the ``ReplicaLineage`` of each.
        case recordRound(quorum: [ReplicaDirectory], timeline: UInt64)
    }

    enum Outcome: Sendable {
        case done
        case found(PlaceContents)
        /// `nil` if its catalogue cannot be read.
        case timeline(UInt64?)
        case failed(String)
    }

    struct Observation: Sendable {
        var now: UInt64
        /// As this node's identity files have it.
        var clusterID: ClusterID?
        /// `nil` without contact with a leader.
        var cluster: ClusterFacts?
        /// By path.
        var runs: [String: RunState] = [:]
        /// By entry of `DATA_PATHS`: when its storage node started, if it serves.
        var servingSince: [String: UInt64] = [:]
        /// Whether every disk has served or was found unavailable.
        var haveDisksStarted: Bool = true
        /// The places that can hold a replica, failed ones included.
        var placeCount: Int
        /// Whether there are coordinators in other processes. It matters only beside a failure.
        var hasPeers: Bool = false
        /// The jobs that have finished since the last step.
        var outcomes: [(job: Job, outcome: Outcome)] = []
    }

    enum Action: Equatable, Sendable {
        case start(ReplicaDirectory, node: NodeID?)
        case create(path: String, place: String)
        /// Ends its heartbeats and calls, without waiting for its disk.
        case disconnect(path: String)
        /// Hands over its leaderships, and then disconnects it.
        case retire(path: String)
        /// It has ended, and need not be observed any more.
        case forget(path: String)
        case remove(NodeID)
        case begin(Job)
        case reportOutage(path: String, reason: String)
        /// The process exits with this replica's failure.
        case exit(path: String)
    }
}
