import Core
import Messages

/// What the storage nodes that responded to `chunk.probe` have of one chunk. Pure.
struct ChunkResponses {
    let chunk: ChunkID
    private(set) var presence: [NodeID: ProtoChunkPresence] = [:]
    /// Of the fragments that are present, by their own headers.
    private var slots: [NodeID: Int] = [:]

    init(of chunk: ChunkID) { self.chunk = chunk }

    /// - Parameter reply: One that ``ProtoProbeChunksReply/covers(_:)`` the request.
    mutating func add(_ reply: ProtoProbeChunksReply, at position: Int, from node: NodeID) {
        presence[node] = reply.presence[position]
        guard presence[node] == .present, let profile = chunk.profile else { return }
        let slot = Int(reply.slots[position])
        if slot < profile.width { slots[node] = slot } else { presence[node] = .absent }
    }

    /// Adds the responses of other nodes.
    mutating func merge(_ other: Self) {
        presence.merge(other.presence) { $1 }
        slots.merge(other.slots) { $1 }
    }

    /// Copies, or distinct fragments, on any node.
    var availableCount: Int {
        chunk.profile == nil ? presence.count { $1 == .present } : Set(slots.values).count
    }

    /// The replica nodes that need a repair: those without the chunk, and those whose fragment
    /// another of them has too. Of two with the same fragment, the one that the map names keeps it.
    func lacking(among replicas: [NodeID]) -> [NodeID] {
        var held = Set(replicas.indices.filter { slots[replicas[$0]] == $0 })
        return replicas.enumerated().filter { expected, node in
            guard let slot = slots[node] else { return presence[node] == .absent }
            return slot != expected && !held.insert(slot).inserted
        }.map(\.element)
    }
}

extension ProtoProbeChunksReply {
    /// Whether it reports on every chunk, with slots if any is erasure-coded.
    func covers(_ chunks: [ChunkID]) -> Bool {
        status == .done && presence.count == chunks.count
            && (slots.count == chunks.count || chunks.allSatisfy { $0.profile == nil })
    }
}
