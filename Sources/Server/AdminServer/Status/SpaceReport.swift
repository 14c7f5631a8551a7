import AdminAPI
import ClusterView
import Core
import Placement

/// Reports the storage nodes' free space, and the problems of full nodes, for `dstnode status`.
enum SpaceReport {
    /// The problem of a node that is nearly full although rebalancing moves its partitions away.
    static func problem(
        of node: ClusterState.Node, _ liveness: ClusterState.Liveness?
    ) -> String? {
        guard node.role == .storage, node.isMember, let liveness else { return nil }
        guard liveness.isReported else {
            return liveness.state == .up ? "it has not reported the state of its disk yet" : nil
        }
        let disk: DiskUse = liveness.disk
        let all = disk.usedBytes + disk.freeBytes
        let isLow =
            disk.freeBytes < all / 100 * AdminLimits.nodeFreePercentMin
            || disk.freeBytes < PlacementLimits.refusalBytes
        guard all > 0 else {
            return isFull(liveness) ? "it is full: its disk has no free space for chunks" : nil
        }
        guard isLow else { return nil }
        return "it is nearly full: \(ByteSize.format(Int(disk.freeBytes))) are free of "
            + ByteSize.format(Int(all))
    }

    /// A disk that other files have filled before its first chunk reports no bytes at all.
    private static func isFull(_ disk: ClusterState.Liveness) -> Bool {
        disk.isReported && disk.freeBytes < PlacementLimits.refusalBytes
            && (disk.refusesWrites || disk.usedBytes > 0 || disk.freeBytes > 0)
    }

    static func space(of state: ClusterState) -> ClusterReport.Space {
        let disks = state.nodes(of: .storage).filter(\.isMember).compactMap { node in
            state.liveness[node.id].flatMap { $0.state == .up ? $0 : nil }
        }
        // The nodes report these values, so limit them to keep every sum from overflowing.
        let bytesMax = UInt64.max / UInt64(Limits.nodeCountMax)
        let free = disks.map { min($0.freeBytes, bytesMax) }
        return ClusterReport.Space(
            usedBytes: disks.reduce(0) { $0 + min($1.usedBytes, bytesMax) },
            freeBytes: free.reduce(0, +),
            usableBytes: usableBytes(
                of: state, mix: SizeMix(of: disks.map { ($0.sizeMix, $0.usedBytes) })))
    }

    /// What a disk accepts before it refuses new chunks.
    static func writableBytes(free: UInt64) -> UInt64 {
        free - min(free, UInt64(PlacementLimits.refusalBytes))
    }

    private static func usableBytes(of state: ClusterState, mix: SizeMix) -> UInt64 {
        let disks: [LayoutNode] = state.nodes(of: .storage).filter(\.isMember).compactMap { node in
            guard let disk = state.liveness[node.id], disk.state == .up else { return nil }
            return LayoutNode(
                id: node.id, zone: node.zone, machine: node.machine,
                capacityBytes: writableBytes(free: disk.freeBytes))
        }
        let space = UsableSpace(disks)
        // Writes go on with fewer disks than copies, as long as those are a write quorum.
        let isWritable: Bool =
            disks.count >= Redundancy.writeQuorum(of: state.replicationFactor)
            && !state.partitions.allSatisfy(\.nodes.isEmpty)
        let copies: Int = min(state.targetReplicationFactor, isWritable ? disks.count : .max)
        return mix.usableBytes(
            asCopies: space.bytes(copies: copies),
            asFragments: state.erasureProfile.map(space.bytes(of:)) ?? 0)
    }

    /// How much fits if each copy is on another node. Zones do not limit it: partitions are
    /// rebalanced from a nearly full node to nodes of any zone.
    static func usableBytes(free: [UInt64], copies: Int) -> UInt64 {
        guard copies > 0, free.count >= copies else { return 0 }
        // The largest nodes take one copy each at most, and the rest share the other copies.
        let sorted = free.sorted(by: >)
        return (0..<copies).map { sorted.dropFirst($0).reduce(0, +) / UInt64(copies - $0) }
            .min() ?? 0
    }

    /// The problem of a cluster that is nearly full as a whole, which rebalancing cannot solve.
    static func problem(of state: ClusterState) -> String? {
        let disks = state.nodes(of: .storage).filter(\.isMember).compactMap {
            state.liveness[$0.id]
        }
        let free = disks.reduce(0) { $0 + $1.disk.freeBytes / 100 }
        let all = disks.reduce(free) { $0 + $1.disk.usedBytes / 100 }
        let fullCount: Int = disks.count(where: isFull)
        let quorum = Redundancy.writeQuorum(of: state.replicationFactor)
        if fullCount > 0, disks.count - fullCount < quorum {
            return "the cluster is full: add nodes or larger disks, or delete objects"
        }
        guard all > 0, free * 100 < all * AdminLimits.clusterFreePercentMin else { return nil }
        return "the storage nodes are \(100 - free * 100 / all) % full: add nodes or larger disks, "
            + "or delete objects"
    }
}
