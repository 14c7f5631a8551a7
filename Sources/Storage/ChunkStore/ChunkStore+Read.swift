import Core

/// An open chunk. It reads ranges of blocks and verifies each block against the CRC-32C in the
/// chunk's header. It stays usable until the chunk is deleted.
package struct ChunkReader: Sendable {
    let store: ChunkStore
    package let chunk: ChunkID
    /// Verified; `nil` if it was not read.
    let header: ExtentHeader?
    let location: ChunkLocation
    let file: any ChunkFile
    /// Whether the CRC check is skipped, for a caller that verifies the blocks' authentication tags
    /// instead, and reads a bad block again with checksums.
    package private(set) var skipsChecksums: Bool

    init(
        store: ChunkStore, chunk: ChunkID, header: ExtentHeader?, location: ChunkLocation,
        file: any ChunkFile
    ) {
        (self.store, self.chunk, self.header) = (store, chunk, header)
        (self.location, self.file) = (location, file)
        skipsChecksums = header == nil
    }

    package mutating func skipChecksums() { skipsChecksums = true }

    /// The encrypted size of the whole copy or fragment.
    package var bytes: Int { location.payloadBytes }
    /// The owner record: an encrypted description of the object that the chunk belongs to. Empty
    /// without the header.
    package var owner: [UInt8] { header?.owner ?? [] }
    /// `nil` if the chunk is replicated, and without the header.
    package var fragment: FragmentInfo? { header?.fragment }
    /// `nil` exactly if the chunk is replicated.
    package var slot: Int? { location.slot }
    package var blockCount: Int { ExtentHeader.blockCount(payloadBytes: bytes) }

    /// The payload bytes that a range of blocks covers; the last block may be short.
    package func byteRange(of blocks: Range<Int>) -> Range<Int> {
        precondition(blocks.lowerBound >= 0 && blocks.upperBound <= blockCount)
        return location.byteRange(of: blocks)
    }

    /// Reads blocks and verifies each. Blocks the thread.
    ///
    /// - Parameter buffer: Must have the size of ``byteRange(of:)``. Its content is undefined after
    ///   an error.
    package func read(
        _ blocks: Range<Int>, into buffer: UnsafeMutableRawBufferPointer
    ) throws(ChunkStoreError) {
        do { try readInPlace(blocks, into: buffer) } catch {
            // Compaction (``SegmentRewrite``) may have moved the chunk since it was opened.
            guard error == .corrupt(chunk), try store.entry(of: chunk)?.location != location else {
                throw error
            }
            let moved: ChunkReader = try store.open(chunk)
            guard moved.bytes == bytes, moved.slot == slot,
                header == nil || moved.header?.checksums == header?.checksums
            else { throw error }
            try moved.readInPlace(blocks, into: buffer)
        }
    }

    private func readInPlace(
        _ blocks: Range<Int>, into buffer: UnsafeMutableRawBufferPointer
    ) throws(ChunkStoreError) {
        let range = byteRange(of: blocks)
        precondition(buffer.count == range.count, "the buffer fits the blocks")
        do {
            let count = try file.read(
                into: buffer, at: location.offset + location.headerBytes + range.lowerBound)
            guard count == range.count else { throw store.corruptionError(chunk, at: location) }
        } catch let error as ChunkStoreError {
            throw error
        } catch {
            throw store.readFailureError(chunk, at: location)
        }
        guard verify(blocks, UnsafeRawBufferPointer(buffer)) else {
            throw store.corruptionError(chunk, at: location)
        }
        store.count { $0.bytesRead += UInt64(range.count) }
    }

    /// Reads and verifies blocks only if they are in the page cache. Never blocks.
    ///
    /// - Returns: `false` if the read would block or has failed; use ``read(_:into:)`` then.
    package func readCached(
        _ blocks: Range<Int>, into buffer: UnsafeMutableRawBufferPointer
    ) -> Bool {
        let range = byteRange(of: blocks)
        precondition(buffer.count == range.count, "the buffer fits the blocks")
        let offset = location.offset + location.headerBytes + range.lowerBound
        guard file.readCached(into: buffer, at: offset),
            verify(blocks, UnsafeRawBufferPointer(buffer))
        else { return false }
        store.count { $0.bytesRead += UInt64(range.count) }
        return true
    }

    /// Brings blocks into the page cache, to be sent from there unverified. Blocks the thread.
    ///
    /// - Returns: Their file and byte range; `nil` on any failure, which a normal read then
    ///   reports.
    package func load(
        _ blocks: Range<Int>
    ) -> (file: any ChunkFile, descriptor: Int32, range: Range<Int>)? {
        let bytes = byteRange(of: blocks)
        let start = location.offset + location.headerBytes
        let range = start + bytes.lowerBound..<start + bytes.upperBound
        guard let descriptor = file.load(range) else { return nil }
        store.count { $0.bytesRead += UInt64(range.count) }
        return (file, descriptor, range)
    }

    /// Like ``read(_:into:)``, returning an array.
    package func read(_ blocks: Range<Int>) throws(ChunkStoreError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: byteRange(of: blocks).count)
        let result = bytes.withUnsafeMutableBytes { raw in
            Result { () throws(ChunkStoreError) in try read(blocks, into: raw) }
        }
        try result.get()
        return bytes
    }

    private func verify(_ blocks: Range<Int>, _ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let header, !skipsChecksums else { return true }
        if Mutation.isOnForTest(.readUnverified) || Mutation.isOnForTest(.serveUnchecked) {
            return true
        }
        var offset = 0
        for block in blocks {
            let count = min(Limits.encryptedBlockBytes, bytes.count - offset)
            guard CRC32C.of(bytes.part(offset..<offset + count)) == header.checksums[block] else {
                return false
            }
            offset += count
        }
        return true
    }
}

extension ChunkStore {
    /// Opens a chunk for reading. Blocks.
    ///
    /// - Parameters:
    ///   - blocks: Those that the caller is about to read. The disk then gets one request for them
    ///     and the header, if they follow it.
    ///   - readsHeader: `false` saves a seek, and gives a reader that skips the checksums.
    /// - Throws: ``ChunkStoreError/notFound(_:)``, ``ChunkStoreError/deleted(_:)``,
    ///   ``ChunkStoreError/corrupt(_:)`` if the header is corrupt.
    package func open(
        _ chunk: ChunkID, for blocks: Range<Int> = 0..<0, readsHeader: Bool = true
    ) throws(ChunkStoreError) -> ChunkReader {
        func reader(at location: ChunkLocation) throws(ChunkStoreError) -> ChunkReader {
            try self.reader(chunk, at: location, for: blocks, readsHeader: readsHeader)
        }
        if let location = cachedLocation(chunk), let reader = try? reader(at: location) {
            return reader
        }
        switch try entry(of: chunk) {
        case nil, .dropped: throw .notFound(chunk)
        case .deleted: throw .deleted(chunk)
        case .stored(let location):
            do {
                let reader = try reader(at: location)
                state.withLock { $0.cache.put(chunk, location) }
                return reader
            } catch {
                // Compaction may have moved the chunk since the lookup.
                guard let moved = try entry(of: chunk)?.location, moved != location else {
                    throw error
                }
                return try reader(at: moved)
            }
        }
    }

    /// Opens a chunk only if that needs no disk I/O, so it may be called on an event loop.
    package func openCached(_ chunk: ChunkID, readsHeader: Bool = true) -> ChunkReader? {
        guard let location = cachedLocation(chunk), let file = files.openFile(location.segment)
        else {
            return nil
        }
        var header: ExtentHeader?
        if readsHeader {
            header = withUnsafeTemporaryAllocation(byteCount: location.headerBytes, alignment: 8) {
                guard file.readCached(into: $0, at: location.offset) else { return nil }
                return try? ExtentHeader.decode(UnsafeRawBufferPointer($0))
            }
            guard header?.matches(chunk, location) == true else { return nil }
        }
        count { $0.chunksOpened += 1 }
        return ChunkReader(
            store: self, chunk: chunk, header: header, location: location, file: file)
    }

    /// The chunk's location according to memory alone: the changes that the index does not have
    /// yet, or the cache. It may be stale.
    private func cachedLocation(_ chunk: ChunkID) -> ChunkLocation? {
        state.withLock { state in
            if let recent = state.recent[chunk] { return recent.location }
            return state.cache.location(of: chunk)
        }
    }

    private func reader(
        _ chunk: ChunkID, at location: ChunkLocation, for blocks: Range<Int>, readsHeader: Bool
    ) throws(ChunkStoreError) -> ChunkReader {
        let file: any ChunkFile
        var header: ExtentHeader?
        do {
            file = try files.file(location.segment)
            file.readAhead(location.fileRange(of: blocks))
            if readsHeader { header = try file.header(at: location) }
        } catch {
            throw readFailureError(chunk, at: location)
        }
        guard !readsHeader || header?.chunk == chunk else {
            throw corruptionError(chunk, at: location)
        }
        count { $0.chunksOpened += 1 }
        return ChunkReader(
            store: self, chunk: chunk, header: header, location: location, file: file)
    }

    /// Chooses the error for unexpected bytes at `location`. The chunk may have been deleted or
    /// replaced meanwhile; if it is still listed there, it is recorded as corrupt. Blocks.
    func corruptionError(_ chunk: ChunkID, at location: ChunkLocation) -> ChunkStoreError {
        do throws(ChunkStoreError) {
            switch try entry(of: chunk) {
            case nil, .dropped: return .notFound(chunk)
            case .deleted: return .deleted(chunk)
            case .stored(let now):
                state.withLock { state in
                    state.cache.remove(chunk)
                    guard now == location else { return }
                    state.counters.corruptBlocks += 1
                    state.corrupt.insert(chunk)
                }
                return .corrupt(chunk)
            }
        } catch {
            return error
        }
    }

    /// Clears the chunk's corrupt status after all of it was read correctly. Disk errors can be
    /// transient.
    package func clearCorrupt(_ chunk: ChunkID) {
        state.withLock { $0.corrupt.remove(chunk) }
    }

    /// Records that no other node has a good copy of these corrupt chunks, which removes them from
    /// ``problems``.
    package func markIrreparable(_ chunks: [ChunkID]) {
        state.withLock { state in
            for chunk in chunks { state.corrupt.markIrreparable(chunk) }
        }
    }

    /// Marks as corrupt the copies that an earlier process found so, if they are still stored.
    /// Blocks.
    package func markCorrupt(_ chunks: [ChunkID]) throws(ChunkStoreError) {
        for chunk in chunks where try contains(chunk) {
            state.withLock { $0.corrupt.insert(chunk) }
        }
    }

    /// Chooses the error for a failed disk read, which is treated like corruption.
    func readFailureError(_ chunk: ChunkID, at location: ChunkLocation) -> ChunkStoreError {
        corruptionError(chunk, at: location)
    }
}

extension ChunkLocation {
    /// The payload bytes that the blocks cover, as far as the chunk has them.
    func byteRange(of blocks: Range<Int>) -> Range<Int> {
        let size = Limits.encryptedBlockBytes
        return (blocks.lowerBound * size..<blocks.upperBound * size).clamped(to: 0..<payloadBytes)
    }

    /// The same bytes in the segment's file, and the header if they follow it.
    func fileRange(of blocks: Range<Int>) -> Range<Int> {
        let bytes = byteRange(of: blocks)
        if bytes.isEmpty { return 0..<0 }
        let start = offset + headerBytes
        return (bytes.lowerBound == 0 ? offset : start + bytes.lowerBound)..<start
            + bytes.upperBound
    }
}

extension ExtentHeader {
    /// Whether this is the header of `chunk` at `location`.
    func matches(_ chunk: ChunkID, _ location: ChunkLocation) -> Bool {
        self.chunk == chunk && offset == location.offset && payloadBytes == location.payloadBytes
            && headerBytes == location.headerBytes && fragment?.slot == location.slot
    }
}
