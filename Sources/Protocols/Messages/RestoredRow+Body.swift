extension ProtoRestoredRow {
    /// Of the version or part. It has no kind for an upload or a delete marker.
    package var body: ProtoBody {
        get { if case .part(let part) = kind { part.body } else { version.body } }
        set {
            switch kind {
            case .part: part.body = newValue
            case .version(let stored) where stored.hasBody: version.body = newValue
            default: break
            }
        }
    }

    /// The plaintext bytes of an inline or chunked body.
    package var bodyBytes: UInt64 {
        if case .part(let part) = kind { return part.size }
        if case .multipart = version.body.kind { return 0 }
        return version.head.size
    }

    /// Does nothing if the row has no data key.
    package mutating func replaceDataKey(
        _ replace: (ProtoWrappedKey) throws -> ProtoWrappedKey
    ) rethrows {
        switch body.kind {
        case .inline(let inline) where inline.hasKey: body.inline.key = try replace(inline.key)
        case .chunked(let chunked): body.chunked.key = try replace(chunked.key)
        default: break
        }
    }
}

/// The limits of one request of a restore.
package enum RestoreLimits {
    package static let rowsMax = 1_000
    package static let recordsMax = 100
    /// A batch ends with the row or record that reaches this size, so it fits a Raft entry.
    package static let batchBytes = 384 << 10
    package static let chunksMax = 64
}
