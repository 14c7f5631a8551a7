import ClusterView
import Core
import Messages
import ObjectStore
import Placement
import Synchronization

/// Converts each ``ClusterState`` from the watch into the snapshot of the cluster that object
/// operations use.
package final class ClusterSnapshotSource: CatalogueLoadClient {
    private struct State: Sendable {
        var snapshot: ClusterSnapshot
        var partitionsRevision: UInt64 = 0
        var buckets: [String: ProtoBucket] = [:]
        var rangeStarts: [BucketID] = []
        var isCoordinatorLowOnSpace = false
    }

    private let zone: String
    private let address: String?
    private let inlineLimit: Int
    private let state: Mutex<State>

    /// - Parameters:
    ///   - zone: Of this gateway: copies in it are read first.
    ///   - address: Of this gateway: storage nodes that share it are read before those.
    ///   - inlineBytesMax: INLINE_LIMIT.
    package init(zone: String, address: String? = nil, inlineBytesMax: Int = Limits.inlineBytesMax)
    {
        self.address = address
        self.zone = zone
        inlineLimit = min(inlineBytesMax, Limits.inlineBytesMax)
        state = Mutex(
            State(
                snapshot: ClusterSnapshot(
                    epoch: Epoch(rawValue: 0), replicationFactor: 0, partitions: [],
                    health: [:])))
    }

    package var snapshot: ClusterSnapshot { state.withLock { $0.snapshot } }

    package var inlineBytesMax: Int {
        state.withLock { $0.isCoordinatorLowOnSpace } ? 0 : inlineLimit
    }

    package var rangeStarts: [BucketID] { state.withLock { $0.rangeStarts } }

    package var buckets: Dictionary<String, ProtoBucket>.Values {
        state.withLock { $0.buckets }.values
    }

    package func bucket(named name: String) -> BucketInfo? {
        state.withLock { $0.buckets[name] }.map { BucketInfo($0) }
    }

    /// Called by ``ClusterFollower`` for each change.
    package func update(_ cluster: ClusterState) {
        let old = state.withLock { $0 }
        var new = old
        if cluster.revision != old.partitionsRevision || old.snapshot.partitions.isEmpty {
            let hasMap = cluster.partitions.contains { !$0.nodes.isEmpty }
            new.snapshot.partitions = hasMap ? cluster.partitions : []
            new.snapshot.codedPartitions = cluster.codedPartitions
            new.snapshot.erasureProfile = cluster.erasureProfile
            new.snapshot.bucketProfiles = Dictionary(
                cluster.bucketsByName.values.lazy.filter(\.hasErasureProfile).map {
                    (BucketID(rawValue: $0.id), cluster.erasureProfile(of: $0))
                }, uniquingKeysWith: { first, _ in first })
            new.partitionsRevision = cluster.revision
            new.buckets = cluster.bucketsByName
        }
        new.snapshot.epoch = cluster.epoch
        new.snapshot.replicationFactor = cluster.replicationFactor
        new.snapshot.wasRestored = cluster.timeline > 0
        new.snapshot.health = health(cluster)
        new.snapshot.users = cluster.users
        new.snapshot.canEvictChunks = cluster.liveness.values.contains {
            $0.isConfirmedUp && $0.canEvictChunks
        }
        new.rangeStarts = cluster.ranges.map(\.startBucket)
        new.isCoordinatorLowOnSpace = cluster.nodes.values.contains(
            where: cluster.lowersInlineLimit)
        state.withLock { [new] in $0 = new }
    }

    private func health(_ cluster: ClusterState) -> [NodeID: ClusterSnapshot.Health] {
        var health: [NodeID: ClusterSnapshot.Health] = [:]
        for node in cluster.nodes(of: .storage) {
            let liveness = cluster.liveness[node.id]
            let state: ClusterSnapshot.Health.State =
                switch liveness?.state {
                case .up: .up
                case .suspect: .suspect
                case .down, .stopped, .unknown, .UNRECOGNIZED, nil: .down
                }
            let acceptsWrites =
                node.isMember && liveness.map { !$0.refusesWrites && $0.freeBytes > 0 } ?? false
            health[node.id] = ClusterSnapshot.Health(
                state: state, acceptsWrites: acceptsWrites,
                isSameZone: !zone.isEmpty && node.zone == zone, hasLeft: node.membership == .left,
                isFull: node.isMember && !acceptsWrites && liveness?.isReported == true
                    && liveness?.freeBytes ?? .max < PlacementLimits.refusalBytes)
            health[node.id]?.isLocal = node.address == address
            health[node.id]?.acceptsConversion = liveness?.disk.acceptsConversion ?? false
        }
        return health
    }
}

extension ClusterState {
    /// Whether this is a coordinator that is low on space. One that is down still counts, because
    /// it must store all that it missed when it returns.
    package func lowersInlineLimit(_ node: Node) -> Bool {
        guard node.role == .coordinator, node.isMember, let disk = liveness[node.id] else {
            return false
        }
        return disk.isLowOnSpace || disk.isBelowReserve
    }
}
