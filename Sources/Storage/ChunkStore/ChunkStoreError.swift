import Core

/// The expected errors of the chunk store. The caller handles them; none is a reason to crash.
package enum ChunkStoreError: Error, Equatable {
    /// The chunk is not on this node. The caller tries the next replica.
    case notFound(ChunkID)
    /// The chunk has a tombstone: it was deleted and cannot be written again.
    case deleted(ChunkID)
    /// A stored block does not match its checksum. The caller reads and repairs from a replica.
    case corrupt(ChunkID)
    /// Another fragment of the chunk is stored here, or is being written.
    case otherSlot(ChunkID)
    /// The capacity is used up or the disk is full. The caller picks another node.
    case full
    /// The request exceeds a limit, or its bytes differ from the announced length or checksum.
    case invalid(ChunkID, String)
    /// Too many requests are queued. The caller responds with `SlowDown`.
    case overloaded
    /// The store is closed or closing.
    case closed
    /// A disk operation failed, so the store acknowledges nothing until it is reopened. The disk
    /// may need to be replaced.
    case diskFailed(String)
    /// The directory cannot be used: it has an unsupported version, holds files of another store,
    /// or is not writable.
    case unusable(String)
}

extension ChunkStoreError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .notFound(let chunk): "chunk \(chunk) is not on this node"
        case .deleted(let chunk): "chunk \(chunk) was deleted"
        case .corrupt(let chunk): "chunk \(chunk) is corrupt on this node"
        case .otherSlot(let chunk): "this node has another fragment of chunk \(chunk)"
        case .full: "no free space"
        case .invalid(let chunk, let reason): "invalid request for chunk \(chunk): \(reason)"
        case .overloaded: "too many requests are queued"
        case .closed: "the chunk store is closed"
        case .diskFailed(let reason): "the disk failed: \(reason)"
        case .unusable(let reason): reason
        }
    }
}
