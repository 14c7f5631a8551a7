import Core
import Messages

/// Collects the storage nodes' responses to `chunk.probe` for one chunk, for repair and for the
/// census (the check that every referenced chunk is on its replica nodes). Nodes that did not
/// respond have no entry. Pure.
struct ChunkResponses {
    let chunk: ChunkID
    private(set) var presence: [NodeID: ProtoChunkPresence] = [:]
    /// For an erasure-coded chunk: the slot (position in the code) of each node's fragment,
    /// according to the fragment's own header.
    private var slots: [NodeID: Int] = [:]

    init(of chunk: ChunkID) { self.chunk = chunk }

    /// - Parameter reply: A reply for which ``ProtoProbeChunksReply/covers(_:)`` is true.
    mutating func add(_ reply: ProtoProbeChunksReply, at position: Int, from node: NodeID) {
        presence[node] = reply.presence[position]
        guard presence[node] == .present, let profile = chunk.profile else { return }
        let slot = Int(reply.slots[position])
        // A fragment whose slot is outside the code is useless, so it counts as absent.
        if slot < profile.width { slots[node] = slot } else { presence[node] = .absent }
    }

    /// Adds the responses of other nodes. For a node in both, `other` wins.
    mutating func merge(_ other: Self) {
        presence.merge(other.presence) { $1 }
        slots.merge(other.slots) { $1 }
    }

    /// The number of copies, or of distinct fragments, on all nodes that responded.
    var availableCount: Int {
        chunk.profile == nil ? presence.count { $1 == .present } : Set(slots.values).count
    }

    /// The replica nodes that need a repair: those without the chunk, and those whose fragment
    /// duplicates another replica node's. Of two duplicates, the one on the node that the map
    /// assigns to that slot is kept.
    ///
    /// - Parameter replicas: The replica nodes in slot order.
    func lacking(among replicas: [NodeID]) -> [NodeID] {
        var held = Set(replicas.indices.filter { slots[replicas[$0]] == $0 })
        return replicas.enumerated().filter { expected, node in
            guard let slot = slots[node] else { return presence[node] == .absent }
            return slot != expected && !held.insert(slot).inserted
        }.map(\.element)
    }
}

extension ProtoProbeChunksReply {
    /// Whether the reply reports on every chunk, with slots if any chunk is erasure-coded.
    func covers(_ chunks: [ChunkID]) -> Bool {
        status == .done && presence.count == chunks.count
            && (slots.count == chunks.count || chunks.allSatisfy { $0.profile == nil })
    }
}
