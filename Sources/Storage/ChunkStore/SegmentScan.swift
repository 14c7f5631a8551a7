import Core

/// Finds the extents (stored chunks) of a segment file by their headers, without the index. Each
/// header gives the offset of the next. Where that chain breaks, at a hole or an unfinished write,
/// the scan probes page by page. Recovery and segment rewrites use it.
struct SegmentScan {
    struct Found {
        let header: ExtentHeader
        /// Whether the payload matches its checksums; `true` if the scan does not verify payloads.
        let isIntact: Bool
        /// Whether all reads of this extent succeeded.
        let isReadable: Bool
    }

    let file: any ChunkFile
    let name: String
    let unreadable: UnreadablePages
    /// The segment's identity. Headers with another are leftovers and are ignored; `nil` accepts
    /// any.
    let identity: StorageIdentity?
    let size: Int

    /// Calls `found` for each extent from `start` on.
    ///
    /// - Parameter isVerifying: Also reads and verifies the payloads.
    /// - Returns: The end of the last extent that is intact or unreadable (`start` if there is
    ///   none), and the offset of the first unreadable one.
    func run(
        from start: Int, isVerifying: Bool, _ found: (Found) throws -> Void
    ) throws -> (end: Int, unreadableFrom: Int?) {
        var offset = start
        var end = start
        var unreadableFrom: Int?
        while offset + ExtentHeader.fixedBytes <= size {
            let failuresBefore = unreadable.failureCount
            guard let header = try header(at: offset) else {
                // The length of an unreadable extent is unknown, so treat the segment as full.
                if unreadable.failureCount > failuresBefore {
                    end = size
                    unreadableFrom = unreadableFrom ?? offset
                }
                if Mutation.isOnForTest(.scanStopsAtHole) { break }
                guard let next = try nextDataPage(after: offset) else { break }
                offset = next
                continue
            }
            let bytes = Extent.bytes(
                headerBytes: header.headerBytes, payloadBytes: header.payloadBytes)
            let isComplete = try !isVerifying || isIntact(header)
            let isReadable = unreadable.failureCount == failuresBefore
            try found(Found(header: header, isIntact: isComplete, isReadable: isReadable))
            if !isReadable { unreadableFrom = unreadableFrom ?? offset }
            if isComplete || !isReadable { end = max(end, min(offset + bytes, size)) }
            // The length in the header of a torn extent cannot be trusted.
            offset += isComplete ? bytes : ChunkStoreLimits.alignment
        }
        return (end, unreadableFrom)
    }

    /// The segment identity in the first extent's header; `nil` if there is no extent.
    func firstIdentity() throws -> StorageIdentity? {
        var offset = ChunkStoreLimits.segmentHeaderBytes
        while offset + ExtentHeader.fixedBytes <= size {
            if let header = try header(at: offset) { return header.segment }
            guard let next = try nextDataPage(after: offset) else { return nil }
            offset = next
        }
        return nil
    }

    func header(at offset: Int) throws -> ExtentHeader? {
        let bytes = try unreadable.read(
            offset..<min(offset + ChunkStoreLimits.extentHeaderBytesMax, size), of: file,
            named: name)
        guard let header = bytes.withUnsafeBytes({ try? ExtentHeader.decode($0) }) else {
            return nil
        }
        guard header.offset == offset, identity == nil || header.segment == identity else {
            return nil
        }
        return header
    }

    /// The first page after the one at `offset` that is not a hole; `nil` if there is none.
    func nextDataPage(after offset: Int) throws -> Int? {
        let next = offset + ChunkStoreLimits.alignment
        guard next < size, let data = try file.nextData(from: next) else { return nil }
        return data / ChunkStoreLimits.alignment * ChunkStoreLimits.alignment
    }

    func isIntact(_ header: ExtentHeader) throws -> Bool {
        let start = header.offset + header.headerBytes
        guard start + header.payloadBytes <= size else { return false }
        for (block, checksum) in header.checksums.enumerated() {
            let first = block * Limits.encryptedBlockBytes
            let count = min(Limits.encryptedBlockBytes, header.payloadBytes - first)
            let bytes = try unreadable.read(
                start + first..<start + first + count, of: file, named: name)
            guard bytes.count == count, CRC32C.of(bytes) == checksum else { return false }
        }
        return true
    }
}

extension ChunkLocation {
    init(of header: ExtentHeader, in segment: UInt32) {
        self.init(
            segment: segment, offset: header.offset, headerBytes: header.headerBytes,
            payloadBytes: header.payloadBytes, slot: header.fragment?.slot)
    }
}
