import Core
import Messages
import Placement

/// Decides from the storage nodes' probe responses which copies of one chunk are missing, and
/// whether its object is damaged. It serves the *census*, the periodic check that every referenced
/// chunk is on its replica nodes (those that the cluster map assigns it to). Each distinct fragment
/// of an erasure-coded chunk counts as a copy. Pure.
struct ChunkVerdict: Equatable {
    /// The number of copies on replica nodes.
    var present = 0
    /// Replica nodes that have no copy, have only a duplicate of another's fragment, or have left
    /// the cluster.
    var missing: [NodeID] = []
    /// The nodes in `missing` on which a repair can create a copy. Empty if there is ``damage``.
    var repairable: [NodeID] = []
    /// Replica nodes that did not respond.
    var unknown: [NodeID] = []
    var isReadableFromReplicas = false
    /// Whether the chunk is readable from the copies on any nodes, not only its replica nodes.
    var isReadableFromAnyNodes = false
    /// What to record against the object: `noCopy` if the chunk is unreadable, `unavailable` if
    /// only nodes that may never return could make it readable, and `tombstone` if it is readable
    /// but a replica node has recorded it as deleted.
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
            // Here `.present` is a fragment that duplicates another's, and so adds no redundancy.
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
            // Report damage only if the unresponsive nodes that are expected to return could not
            // make the chunk readable either. Those are members and draining replica nodes. Other
            // nodes may never return, and waiting for them could leave the damage unreported
            // indefinitely.
            let unresponsive = storage.filter { $1 != .left && responses.presence[$0] == nil }
            let expected = unresponsive.count { node, membership in
                membership == .member || membership == .draining && replicas.contains(node)
            }
            if !isReadable(with: available + expected) {
                damage = isReadable(with: available + unresponsive.count) ? .unavailable : .noCopy
            }
        }
        // Damage is recorded instead of repaired: an unreadable chunk has no source to copy from,
        // and a node with a tombstone refuses a new copy.
        if damage != .none { repairable = [] }
    }

    /// Whether this verdict disproves damage that was recorded for the chunk earlier. A probe
    /// consults only the nodes' indexes, so it cannot disprove damage that was found by reading the
    /// bytes (`needsReading`). A tombstone is disproved only if every replica node responded.
    func clears(_ recorded: ProtoDamage) -> Bool {
        guard isReadableFromAnyNodes, damage == .none, !recorded.needsReading else { return false }
        return recorded != .tombstone || unknown.isEmpty
    }
}
