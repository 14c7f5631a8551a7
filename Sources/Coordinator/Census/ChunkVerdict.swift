import Core
import Messages
import Placement

/// What the storage nodes' responses mean for one chunk. Pure.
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
    /// On any node.
    var hasCopy = false
    var damage = ProtoDamage.none

    /// - Parameters:
    ///   - responses: Without the nodes that did not respond. Unless a replica node has a copy,
    ///     all storage nodes must have been asked for ``damage`` to be right.
    ///   - storage: All storage nodes.
    init(
        of chunk: ChunkID, replicas: [NodeID], responses: [NodeID: ProtoChunkPresence],
        storage: [NodeID: ProtoMembership]
    ) {
        var hasTombstone = false
        for node in replicas {
            switch responses[node] {
            case .present: present += 1
            case .absent:
                missing.append(node)
                repairable.append(node)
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
        isReadableFromReplicas = Redundancy(of: chunk, available: present).isReadable
        hasCopy = Redundancy(of: chunk, available: responses.count { $1 == .present }).isReadable
        if hasCopy {
            if hasTombstone { damage = .tombstone }
        } else {
            // A member is expected back. A node that is marked lost or drained may never return,
            // so waiting for it would leave the object unreported for ever.
            let unresponsive = storage.filter { $0.value != .left && responses[$0.key] == nil }
            let isExpected = unresponsive.contains { node, membership in
                membership == .member || membership == .draining && replicas.contains(node)
            }
            if !isExpected { damage = unresponsive.isEmpty ? .noCopy : .unavailable }
        }
        if damage != .none { repairable = [] }
    }

    /// Whether a record of damage to this chunk no longer holds.
    func clears(_ recorded: ProtoDamage) -> Bool {
        guard hasCopy, damage == .none, !recorded.needsReading else { return false }
        return recorded != .tombstone || unknown.isEmpty
    }
}
