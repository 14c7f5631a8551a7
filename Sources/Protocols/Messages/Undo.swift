extension ProtoGarbageRow {
    /// Whether its chunks have spent their grace period in the undo history.
    package var isPastGrace: Bool { queuedMs < 0 }
}

extension ProtoTrimHistory {
    /// The size of a history that `bytesKept` is compared with.
    package func bytes(of history: ProtoHistory) -> Int64 {
        (countsChunks ? history.chunkBytes : 0) + (countsCatalogue ? history.catalogueBytes : 0)
    }
}

extension ProtoObjectHead {
    /// Whether a client sees the same bytes and headers in both, apart from the time.
    package func describesSameObject(as other: ProtoObjectHead) -> Bool {
        etag == other.etag && size == other.size && headers == other.headers
            && userMetadata == other.userMetadata && checksum == other.checksum
            && customerKey == other.customerKey
    }
}
