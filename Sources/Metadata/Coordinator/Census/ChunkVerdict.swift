import Core
import Messages
import Placement

/// A census's conclusion about one chunk from the storage nodes' probe responses: which copies are
/// missing, and whether the object is damaged. Each distinct fragment of an erasure-coded chunk
/// counts as a copy. Pure.
struct ChunkVerdict: Equatable {
    /// The number of copies on replica nodes.
    var present = 0
    /// Replica nodes that have no copy, including nodes that have left the cluster.
    var missing: [NodeID] = []
    /// The nodes in `missing` on which a repair can create a copy.
    var repairable: [NodeID] = []
    /// Replica nodes that did not respond.
    var unknown: [NodeID] = []
    var isReadableFromReplicas = false
    /// Whether the chunk is readable from the copies on any nodes, not only its replica nodes.
    var isReadableFromAnyNodes = false
    var damage = ProtoDamage.none

    /// - Parameters:
    ///   - responses: If the chunk is unreadable from its replica nodes, ``damage`` is correct only
    ///     if all storage nodes were probed.
    ///   - storage: The membership of every storage node.
    init(_ responses: ChunkResponses, replicas: [NodeID], storage: [NodeID: ProtoMembership]) {
        func isReadable(with count: Int) -> Bool {
            Redundancy(of: responses.chunk, available: count).isReadable
        }
        repairable = responses.lacking(among: replicas)
        var hasTombstone = false
        for node in replicas {
            switch responses.presence[node] {
            case .present where !repairable.contains(node): present += 1
            case .present, .absent: missing.append(node)
            case .tombstone:
                missing.append(node)
                hasTombstone = true
            case nil, .UNRECOGNIZED:
                if storage[node] ?? .left == .left {
                    missing.append(node)
                } else {
                    unknown.append(node)
                }
            }
        }
        let available = responses.availableCount
        isReadableFromReplicas = isReadable(with: present)
        isReadableFromAnyNodes = isReadable(with: available)
        if isReadableFromAnyNodes {
            if hasTombstone { damage = .tombstone }
        } else {
            // A member is expected to return, as is a draining replica node. Other nodes may never
            // return, and waiting for them could leave the damage unreported indefinitely.
            let unresponsive = storage.filter { $1 != .left && responses.presence[$0] == nil }
            let expected = unresponsive.count { node, membership in
                membership == .member || membership == .draining && replicas.contains(node)
            }
            if !isReadable(with: available + expected) {
                damage = isReadable(with: available + unresponsive.count) ? .unavailable : .noCopy
            }
        }
        if damage != .none { repairable = [] }
    }

    /// Whether this verdict disproves damage that was recorded for the chunk earlier.
    func clears(_ recorded: ProtoDamage) -> Bool {
        guard isReadableFromAnyNodes, damage == .none, !recorded.needsReading else { return false }
        return recorded != .tombstone || unknown.isEmpty
    }
}
