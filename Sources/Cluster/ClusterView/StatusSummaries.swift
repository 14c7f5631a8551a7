import Messages

extension ProtoChunkStatus {
    /// For messages that operators read.
    package func summary(_ detail: String) -> String {
        let text =
            switch self {
            case .done: "done"
            case .notFound: "chunk not found"
            case .corrupt: "corrupt copy"
            case .full: "disk full"
            case .staleEpoch: "outdated cluster map"
            case .deleted: "chunk deleted"
            case .stopping: "not accepting requests"
            case .invalid: "invalid request"
            case .diskFailed: "disk failed"
            case .otherSlot: "another fragment is stored"
            case .unknown, .UNRECOGNIZED: "unknown status \(rawValue)"
            }
        return detail.isEmpty ? text : "\(text): \(detail)"
    }
}

extension ProtoCatalogueFailure {
    /// For messages that operators read. Names the failures that the cluster's own requests can
    /// meet; those of client requests become S3 errors.
    package func summary(_ detail: String) -> String {
        let text =
            switch self {
            case .invalidCommand: "invalid request"
            case .noSuchNode: "unknown node"
            case .duplicateNodeLabel: "node name already in use"
            case .tooMany: "limit reached"
            case .staleEpoch: "outdated cluster map"
            case .commandTooOld: "request timestamp too old (compare the clocks)"
            default: "catalogue error \(rawValue)"
            }
        return detail.isEmpty ? text : "\(text): \(detail)"
    }
}
