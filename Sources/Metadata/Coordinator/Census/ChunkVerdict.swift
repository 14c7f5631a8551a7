import Core
import Messages
import Placement

/// What the storage nodes' responses mean for one chunk. Pure. Of an erasure-coded chunk, each
/// distinct fragment counts as a copy.
struct ChunkVerdict: Equatable {
    /// Copies on replica nodes.
    var present = 0
    /// Replica nodes that have no copy, those that were removed included.
    var missing: [NodeID] = []
    /// Those of them that a repair can give one.
    var repairable: [NodeID] = []
    /// Replica nodes that did not respond.
    var unknown: [NodeID] = []
    var isReadableFromReplicas = false
    /// Readable from what any nodes have.
    var hasCopy = false
    var damage = ProtoDamage.none

    /// - Parameters:
    ///   - responses: Unless the chunk is readable from its replica nodes, all storage nodes must
    ///     have been asked for ``damage`` to be right.
    ///   - storage: All storage nodes.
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
        hasCopy = isReadable(with: available)
        if hasCopy {
            if hasTombstone { damage = .tombstone }
        } else {
            // A member is expected back. A node that is marked lost or drained may never return,
            // so waiting for it would leave the object unreported for ever.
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

    /// Whether a record of damage to this chunk no longer holds.
    func clears(_ recorded: ProtoDamage) -> Bool {
        guard hasCopy, damage == .none, !recorded.needsReading else { return false }
        return recorded != .tombstone || unknown.isEmpty
    }
}
