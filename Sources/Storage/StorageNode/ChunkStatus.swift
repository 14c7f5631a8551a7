import ChunkStore
import Messages

/// Translates a `ChunkStoreError` into the status and detail text of an RPC response. All handlers
/// use this one mapping.
struct ChunkStatus {
    let status: ProtoChunkStatus
    let detail: String

    init(_ error: ChunkStoreError) {
        switch error {
        case .notFound: (status, detail) = (.notFound, "")
        case .deleted: (status, detail) = (.deleted, "")
        case .corrupt(let chunk): (status, detail) = (.corrupt, "\(chunk) is corrupt on this node")
        case .otherSlot: (status, detail) = (.otherSlot, "")
        case .full: (status, detail) = (.full, "no free space")
        case .invalid(_, let text): (status, detail) = (.invalid, text)
        // Reported as `stopping`, so that the caller tries another node.
        case .overloaded: (status, detail) = (.stopping, "too many requests are queued")
        case .closed: (status, detail) = (.stopping, "the store is closed")
        case .diskFailed(let text), .unusable(let text):
            status = .diskFailed
            detail = text
        }
    }
}
