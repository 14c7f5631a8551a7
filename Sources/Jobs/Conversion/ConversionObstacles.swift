import ClusterView
import Core
import Messages
import Placement

/// Why conversion must wait. Pure.
struct ConversionObstacles {
    /// Twice the levels at which backup pins are released for space, so that conversion never costs
    /// a backup its chunks.
    private static let freePercentMin: UInt64 = 10
    private static let freeBytesMin = 4 * UInt64(PlacementLimits.refusalBytes)

    let state: ClusterState

    /// For all buckets. A lost node that cannot be replaced is no obstacle: converting to a
    /// narrower profile is then the way back to full redundancy.
    var reason: String? {
        if state.hold.isSet { return "the cluster is on hold; see `dstnode hold status`" }
        var active: Set<NodeID> = []
        for node in state.nodes(of: .storage) where node.isMember || node.membership == .draining {
            active.insert(node.id)
            guard let disk = state.liveness[node.id], disk.state == .up else {
                return "storage node \(node.label) is not up"
            }
            let needed = max(
                Self.freeBytesMin,
                (disk.usedBytes / 100 + disk.freeBytes / 100) * Self.freePercentMin)
            if node.isMember, disk.freeBytes < needed {
                return "storage node \(node.label) has \(ByteSize.format(disk.freeBytes)) free and "
                    + "needs \(ByteSize.format(needed)); replaced chunks are deleted after "
                    + "GARBAGE_GRACE, unless a backup pins them"
            }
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

    private func acceptsWrites(_ node: NodeID) -> Bool {
        guard state.nodes[node]?.isMember == true, let disk = state.liveness[node] else {
            return false
        }
        return disk.state == .up && !disk.refusesWrites
    }
}

extension ByteSize {
    static func format(_ bytes: UInt64) -> String { format(Int(clamping: bytes)) }
}
