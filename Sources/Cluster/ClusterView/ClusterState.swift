import Core
import Foundation
import Messages
import Placement

/// A node's view of the system range: nodes, the cluster map, buckets, users, access keys and
/// ranges. ``ClusterFollower`` keeps it up to date. It is a value; copying it costs a few
/// references.
package struct ClusterState: PartitionMap, Sendable {
    package struct Node: Hashable, Sendable {
        package let id: NodeID
        package let name: String
        package let role: NodeRole
        package let address: String
        package let zone: String
        package let capacityBytes: UInt64
        package let membership: ProtoMembership
        package let version: String
        /// The newest feature version that its binary supports.
        package let featureVersionMax: Int
        /// The node was marked lost while draining. It resumes the drain when it rejoins.
        package let wasDraining: Bool
        /// When the node first registered, in milliseconds since 1970.
        package let joinedMilliseconds: Int64
        /// Of a coordinator: since when all nodes have supported the next feature version, or 0.
        package let upgradeReadyMilliseconds: Int64
        /// Nodes with the same value fail together. Empty: a machine of its own.
        package let machine: String
        /// Its entry of DATA_PATHS, if any.
        package let disk: String

        /// Neither draining, lost nor removed.
        package var isMember: Bool { membership == .member }
    }

    package struct Liveness: Hashable, Sendable {
        package let state: ProtoNodeState
        package let usedBytes: UInt64
        package let freeBytes: UInt64
        package let refusesWrites: Bool
        /// Of a coordinator: it is far behind the committed log.
        package let isBehind: Bool
        /// Of a coordinator: its disk has too little free space for more objects.
        package let isBelowReserve: Bool
        /// Of a coordinator: its disk is close to that, so gateways store nothing inline.
        package let isLowOnSpace: Bool
        /// Whether these values come from a heartbeat, to this leader or an earlier one.
        package let isReported: Bool
        package let sizeMix: SizeMix
        package var pressure: ProtoSpacePressure = .none
        /// Of a coordinator: the undo history has chunks to give up for space.
        package var canEvictChunks: Bool = false

        /// `state` alone is also `up` for a node whose first heartbeat a new leader still awaits.
        package var isConfirmedUp: Bool { state == .up && isReported }

        package var disk: DiskUse { DiskUse(usedBytes: usedBytes, freeBytes: freeBytes) }
    }

    package struct RangeBounds: Hashable, Sendable {
        package let range: RangeID
        package let startBucket: BucketID
        package let startKey: [UInt8]
    }

    package private(set) var cluster: ClusterID?
    package private(set) var clusterName = ""
    /// The last applied change of the system range that this state knows of.
    package private(set) var revision: UInt64 = 0
    package private(set) var epoch = Epoch(rawValue: 0)
    /// The active feature version; 0 while it is unknown.
    package private(set) var featureVersion = 0
    /// 0 until the cluster first continues from an older catalogue, as after a restore; raised each
    /// time that it does.
    package private(set) var timeline: UInt64 = 0
    package private(set) var hold = ProtoHold()
    /// The revision of the newest request for a census; 0 before the first.
    package private(set) var censusRequest: UInt64 = 0
    /// The newest request that was made because copies may be missing.
    package private(set) var censusAlarm: UInt64 = 0
    /// Of the last change to an IAM entity. Gateways fetch the entities themselves.
    package private(set) var iamRevision: UInt64 = 0
    /// The same for the migration's record; 0 if there has never been one.
    package private(set) var migrationRevision: UInt64 = 0
    /// The same for the targets of notifications and replication.
    package private(set) var targetsRevision: UInt64 = 0
    /// Its generation is 0 until the first gateway has created it.
    package private(set) var keyRing = ProtoKeyRing()
    package private(set) var replicationFactor = 0
    /// The copies that the map is planned for: above ``replicationFactor`` while that is raised.
    package private(set) var targetReplicationFactor = 0
    /// The map's epoch when the last raise finished; 0 if there was none.
    package private(set) var replicationEpoch = Epoch(rawValue: 0)
    package private(set) var repairDelayMilliseconds: Int64 = 0
    /// The coordinators' REPAIR_DELAY setting that was applied last. An operator's command changes
    /// the delay and leaves this.
    package private(set) var configuredRepairDelayMilliseconds: Int64 = 0
    /// Whether the delay has been changed since formation.
    package private(set) var wasRepairDelayChanged = false
    package private(set) var nodes: [NodeID: Node] = [:]
    package private(set) var liveness: [NodeID: Liveness] = [:]
    /// ``PartitionID/count`` of them, by number.
    package private(set) var partitions = [PartitionPlace](
        repeating: PartitionPlace(), count: PartitionID.count)
    /// By partition: the map's epoch when this node received the partition's last change.
    private var partitionEpochs: [PartitionID: Epoch] = [:]
    package private(set) var codedPartitions: [ErasureProfile: [PartitionPlace]] = [:]
    /// For large chunks, unless their bucket has its own; `nil`: copies.
    package private(set) var erasureProfile: ErasureProfile?
    /// ERASURE_CODING when the cluster was formed.
    package private(set) var initialErasureSetting = ErasureSetting.off
    /// Whether that has been applied, or replaced by an operator's command.
    package private(set) var isErasureFixed = false
    package private(set) var bucketsByName: [String: ProtoBucket] = [:]
    package private(set) var accessKeys: [String: ProtoAccessKey] = [:]
    /// By name, without the built-in user.
    package private(set) var users: [String: ProtoUser] = [:]
    /// Of the accounts that have any, the built-in one included.
    package private(set) var accountLimits: [String: ProtoAccountLimits] = [:]
    /// Whether public access is blocked for the whole cluster (`BLOCK_PUBLIC_ACCESS`).
    package private(set) var blocksPublicAccess = false
    /// DEFAULT_OBJECT_OWNERSHIP; empty for none.
    package private(set) var defaultObjectOwnership = ""
    /// `UNDO_WINDOW`; 0: off.
    package private(set) var undoWindowMilliseconds: Int64 = 0
    /// The coordinators' `UNDO_WINDOW` setting that was applied last. An operator's command changes
    /// the window and leaves this.
    package private(set) var configuredUndoWindowMilliseconds: Int64?
    /// The last restore of a whole backup into this cluster.
    package private(set) var restore: ProtoClusterRestore?
    /// Sorted by their start.
    package private(set) var ranges: [RangeBounds] = []
    private var bucketNames: [BucketID: String] = [:]

    package init() {}

    /// Greater after every change of the partition, also where several lead back to the same nodes;
    /// not less than the epoch of the change itself.
    package func epoch(of partition: PartitionID) -> Epoch {
        partitionEpochs[partition] ?? Epoch(rawValue: 0)
    }

    /// The range that a key belongs to: the last one that starts at or before it.
    ///
    /// - Returns: `nil` before the cluster is initialized.
    package func range(of bucket: BucketID, key: [UInt8] = []) -> RangeID? {
        ranges.last {
            $0.startBucket < bucket
                || $0.startBucket == bucket && !key.lexicographicallyPrecedes($0.startKey)
        }?.range
    }

    package func nodes(of role: NodeRole) -> [Node] {
        nodes.values.filter { $0.role == role }.sorted { $0.id < $1.id }
    }

    /// Members that are neither down nor stopped.
    package var liveGateways: [Node] {
        nodes(of: .gateway).filter {
            $0.isMember && ![.down, .stopped].contains(liveness[$0.id]?.state)
        }
    }

    /// Partitions of which the node holds a copy, or will. Goes through all of them.
    package func partitionCount(of node: NodeID) -> Int {
        allPlaces.count {
            $0.nodes.contains(node)
                && ($0.next.isEmpty || !Mutation.isOnForTest(.drainIgnoresMoves))
                || $0.next.contains(node)
        }
    }

    /// ``partitionCount(of:)`` of every node that has any, in one pass.
    package var partitionCounts: [NodeID: Int] {
        var counts: [NodeID: Int] = [:]
        for partition in allPlaces {
            for node in partition.nodes { counts[node, default: 0] += 1 }
            for node in partition.next where !partition.nodes.contains(node) {
                counts[node, default: 0] += 1
            }
        }
        return counts
    }

    /// Nodes that were removed. Their certificates are refused.
    package var removedNodes: Set<NodeID> {
        Set(nodes.values.lazy.filter { $0.membership == .left }.map(\.id))
    }

    /// Applies changes from the system range.
    ///
    /// - Returns: `false` if they contain something invalid. The caller must then fetch the state
    ///   again from revision 0.
    package mutating func apply(_ changes: ProtoChanges) -> Bool {
        if changes.isFull { self = Self().keepingLiveness(liveness) }
        for node in changes.nodes {
            guard let node = Node(node) else { return false }
            nodes[node.id] = node
        }
        guard setPlaces(changes.partitions, at: Epoch(rawValue: changes.epoch)) else {
            return false
        }
        for id in changes.deletedBuckets {
            if let name = bucketNames.removeValue(forKey: BucketID(rawValue: id)) {
                bucketsByName[name] = nil
            }
        }
        for bucket in changes.buckets {
            bucketNames[BucketID(rawValue: bucket.id)] = bucket.name
            bucketsByName[bucket.name] = bucket
        }
        for id in changes.deletedAccessKeys { accessKeys[id] = nil }
        for key in changes.accessKeys { accessKeys[key.id] = key }
        for name in changes.deletedUsers { users[name] = nil }
        for user in changes.users { users[user.name] = user }
        applyAccountLimits(changes)
        if !changes.ranges.isEmpty { setRanges(changes.ranges) }
        if changes.hasSettings {
            replicationFactor = Int(changes.settings.replicationFactor)
            targetReplicationFactor = max(
                replicationFactor, Int(changes.settings.targetReplicationFactor))
            replicationEpoch = Epoch(rawValue: changes.settings.replicationEpoch)
            erasureProfile = ErasureProfile(code: changes.settings.erasureProfile)
            initialErasureSetting = ErasureSetting(changes.settings.initialErasureCoding) ?? .off
            isErasureFixed = changes.settings.isErasureFixed
            repairDelayMilliseconds = changes.settings.repairDelayMs
            configuredRepairDelayMilliseconds = changes.settings.lastConfiguredRepairDelayMs
            wasRepairDelayChanged = changes.settings.configuredRepairDelayMs != 0
            blocksPublicAccess = changes.settings.blocksPublicAccess
            defaultObjectOwnership = changes.settings.defaultObjectOwnership
            undoWindowMilliseconds = changes.settings.undoWindowMs
            configuredUndoWindowMilliseconds =
                changes.settings.hasConfiguredUndoWindowMs
                ? changes.settings.configuredUndoWindowMs : nil
            restore = changes.settings.hasRestore ? changes.settings.restore : nil
        }
        if !changes.cluster.isEmpty { cluster = ClusterID(bytes: changes.cluster) }
        if !changes.clusterName.isEmpty { clusterName = changes.clusterName }
        epoch = max(epoch, Epoch(rawValue: changes.epoch))
        revision = changes.revision
        featureVersion = Int(changes.featureVersion)
        timeline = changes.timeline
        hold = changes.hold
        censusRequest = changes.censusRequest
        censusAlarm = changes.censusAlarm
        iamRevision = changes.iamRevision
        migrationRevision = changes.migrationRevision
        targetsRevision = changes.targetsRevision
        if changes.hasKeyRing { keyRing = changes.keyRing }
        return true
    }

    /// Applies the leader's list of node states. A new leader assumes that every node is up until
    /// its heartbeats have been missing for too long. A node that has not reported to that leader
    /// yet keeps its previous values, so that writes continue across an election. A node without
    /// previous values gets no new chunks.
    ///
    /// - Parameter keepsOthers: The list may have only the entries that have changed.
    package mutating func apply(_ list: [ProtoNodeLiveness], keepsOthers: Bool = false) {
        let before = liveness
        if !keepsOthers { liveness = [:] }
        for entry in list {
            guard let node = NodeID(bytes: entry.node) else { continue }
            liveness[node] =
                entry.isReported ? Liveness(entry) : Liveness(unreported: entry, before[node])
        }
    }

    private mutating func applyAccountLimits(_ changes: ProtoChanges) {
        for name in changes.deletedUsers { accountLimits[name] = nil }
        var changed = changes.users.map { ($0.name, $0.limits) }
        if changes.hasSettings {
            changed.append((UserName.builtIn, changes.settings.builtInLimits))
        }
        for (name, limits) in changed { accountLimits[name] = limits.isUnlimited ? nil : limits }
    }

    private func keepingLiveness(_ liveness: [NodeID: Liveness]) -> Self {
        var copy = self
        copy.liveness = liveness
        return copy
    }

    /// - Returns: `false` for a partition that does not exist.
    private mutating func setPlaces(_ list: [ProtoPartitionNodes], at epoch: Epoch) -> Bool {
        for entry in list {
            guard let id = PartitionID(rawValue: UInt16(clamping: entry.partition)) else {
                return false
            }
            let place = PartitionPlace(
                nodes: entry.nodes.compactMap { NodeID(bytes: $0) },
                next: entry.next.compactMap { NodeID(bytes: $0) }, profile: id.profile)
            partitionEpochs[id] = epoch
            guard let profile = id.profile else {
                partitions[id.number] = place
                continue
            }
            if codedPartitions[profile] == nil {
                codedPartitions[profile] = Array(
                    repeating: PartitionPlace(profile: profile),
                    count: PartitionID.count(of: profile))
            }
            codedPartitions[profile]?[id.number] = place
        }
        codedPartitions = codedPartitions.filter { !$0.value.allSatisfy(\.nodes.isEmpty) }
        return true
    }

    private mutating func setRanges(_ list: [ProtoRangeBounds]) {
        ranges =
            list.map {
                RangeBounds(
                    range: RangeID(rawValue: $0.range),
                    startBucket: BucketID(rawValue: $0.startBucket), startKey: Array($0.startKey))
            }.sorted {
                $0.startBucket == $1.startBucket
                    ? $0.startKey.lexicographicallyPrecedes($1.startKey)
                    : $0.startBucket < $1.startBucket
            }
    }
}

extension ClusterState.Liveness {
    fileprivate init(_ entry: ProtoNodeLiveness) {
        self.init(
            state: entry.state, usedBytes: entry.usedBytes, freeBytes: entry.freeBytes,
            refusesWrites: entry.refusesWrites, isBehind: entry.isBehind,
            isBelowReserve: entry.isBelowReserve, isLowOnSpace: entry.isLowOnSpace,
            isReported: true,
            sizeMix: SizeMix(
                replicatedPercent: entry.replicatedPercent, paddingPercent: entry.paddingPercent),
            pressure: entry.pressure, canEvictChunks: entry.canEvictChunks)
    }

    fileprivate init(unreported entry: ProtoNodeLiveness, _ before: Self?) {
        self.init(
            state: entry.state == .up ? before?.state ?? .up : entry.state,
            usedBytes: before?.usedBytes ?? 0, freeBytes: before?.freeBytes ?? 0,
            refusesWrites: before?.refusesWrites ?? true, isBehind: before?.isBehind ?? true,
            isBelowReserve: before?.isBelowReserve ?? false,
            isLowOnSpace: before?.isLowOnSpace ?? false, isReported: before?.isReported ?? false,
            sizeMix: before?.sizeMix ?? SizeMix())
    }
}

extension ClusterState.Node {
    /// - Returns: `nil` without an id or a known role.
    package init?(_ message: ProtoNode) {
        guard let id = NodeID(bytes: message.id), let role = NodeRole(message.role) else {
            return nil
        }
        self.init(
            id: id, name: message.name, role: role, address: message.address,
            zone: message.zone, capacityBytes: message.capacityBytes,
            membership: message.membership, version: message.version,
            featureVersionMax: max(
                role == .coordinator ? 1 : FeatureVersion.firstRelease,
                Int(message.featureVersionMax)),
            wasDraining: message.wasDraining, joinedMilliseconds: message.joinedMs,
            upgradeReadyMilliseconds: message.upgradeReadyMs, machine: message.machine,
            disk: message.disk)
    }
}

extension NodeRole {
    package init?(_ role: ProtoRole) {
        switch role {
        case .coordinator: self = .coordinator
        case .storage: self = .storage
        case .gateway: self = .gateway
        case .unknown, .UNRECOGNIZED: return nil
        }
    }

    package var message: ProtoRole {
        switch self {
        case .coordinator: .coordinator
        case .storage: .storage
        case .gateway: .gateway
        }
    }
}

extension Identifier128 {
    /// The identifier's sixteen bytes as messages carry them.
    package var data: Data { Data(bytes) }
}
