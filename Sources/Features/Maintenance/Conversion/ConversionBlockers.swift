import ClusterView
import Core
import Messages
import Placement

/// Why conversion must wait. Pure.
struct ConversionBlockers {
    private static let spaceAdvice: String =
        "replaced chunks are deleted after GARBAGE_GRACE, unless a backup pins them; "
        + "`dstnode undo purge` frees what the undo history holds"

    let state: ClusterState

    /// For all buckets. A lost node that cannot be replaced is no obstacle: converting to a
    /// narrower profile is then the way back to full redundancy.
    var reason: String? {
        if state.hold.isSet { return "the cluster is on hold; see `dstnode hold status`" }
        var active: Set<NodeID> = []
        var (used, free): (UInt64, UInt64) = (0, 0)
        for node in state.nodes(of: .storage) where node.isMember || node.membership == .draining {
            active.insert(node.id)
            guard let disk = state.liveness[node.id], disk.isConfirmedUp else {
                return "storage node \(node.name) is not up"
            }
            guard node.isMember else { continue }
            used += disk.disk.usedBytes
            free += disk.disk.freeBytes
        }
        if free < (used + free) / 10 {
            return "the storage nodes together have less than 10 % free; \(Self.spaceAdvice)"
        }
        let isRebuilding = state.allPlaces.contains { place in
            !place.next.isEmpty
                && place.nodes.contains { !active.contains($0) && !place.next.contains($0) }
        }
        return isRebuilding ? "the data of a lost storage node is being rebuilt" : nil
    }

    /// Whether some partition can take all copies or fragments of a new chunk.
    func canWrite(_ profile: ErasureProfile?) -> Bool {
        state.pool(of: profile).contains { place in
            place.next.isEmpty
                && !place.redundancy(counting: acceptsWrites).isShort(of: state.replicationFactor)
        }
    }

    /// The node that keeps the most partitions of the profile from taking converted chunks for lack
    /// of space, with the remedy.
    func spaceShortage(for profile: ErasureProfile?) -> String? {
        var counts: [NodeID: Int] = [:]
        for place in state.pool(of: profile) {
            for node in place.nodes
            where state.nodes[node]?.isMember == true
                && state.liveness[node]?.disk.acceptsConversion == false
            { counts[node, default: 0] += 1 }
        }
        guard let id = counts.max(by: { ($0.value, $0.key) < ($1.value, $1.key) })?.key,
            let node = state.nodes[id], let disk = state.liveness[id]?.disk
        else { return nil }
        return "storage node \(node.name) has \(ByteSize.format(disk.freeBytes)) free and needs "
            + "\(ByteSize.format(disk.conversionReserveBytes)): drain it, add a disk or choose a "
            + "narrower profile; \(Self.spaceAdvice)"
    }

    private func acceptsWrites(_ node: NodeID) -> Bool {
        guard state.nodes[node]?.isMember == true, let disk = state.liveness[node] else {
            return false
        }
        return disk.state == .up && !disk.refusesWrites && disk.disk.acceptsConversion
    }
}

extension ByteSize {
    static func format(_ bytes: UInt64) -> String { format(Int(clamping: bytes)) }
}
