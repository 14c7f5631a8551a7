import Core

/// An open chunk whose header has been verified. It reads ranges of blocks and verifies each block
/// against its CRC-32C. It stays usable until the chunk is deleted.
package struct ChunkReader: Sendable {
    let store: ChunkStore
    let header: ExtentHeader
    let location: ChunkLocation
    let file: any ChunkFile
    /// Skips the CRC check. For a caller that verifies the blocks' authentication tags instead, and
    /// reads a bad block again with checksums.
    package var skipsChecksums = false

    package var chunk: ChunkID { header.chunk }
    /// The encrypted size of the whole copy or fragment.
    package var bytes: Int { header.payloadBytes }
    /// The owner record: an encrypted description of the object that the chunk belongs to.
    package var owner: [UInt8] { header.owner }
    /// `nil` exactly if the chunk is replicated.
    package var fragment: FragmentInfo? { header.fragment }
    package var blockCount: Int { header.checksums.count }

    /// The payload bytes that a range of blocks covers; the last block may be short.
    package func byteRange(of blocks: Range<Int>) -> Range<Int> {
        precondition(blocks.lowerBound >= 0 && blocks.upperBound <= blockCount)
        let size = Limits.encryptedBlockBytes
        return min(blocks.lowerBound * size, bytes)..<min(blocks.upperBound * size, bytes)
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
            guard moved.header.checksums == header.checksums else { throw error }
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
        if skipsChecksums { return true }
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
    /// - Throws: ``ChunkStoreError/notFound(_:)``, ``ChunkStoreError/deleted(_:)``,
    ///   ``ChunkStoreError/corrupt(_:)`` if the header is corrupt.
    package func open(_ chunk: ChunkID) throws(ChunkStoreError) -> ChunkReader {
        if let location = cachedLocation(chunk), let reader = try? reader(chunk, at: location) {
            return reader
        }
        switch try entry(of: chunk) {
        case nil, .dropped: throw .notFound(chunk)
        case .deleted: throw .deleted(chunk)
        case .stored(let location):
            do {
                let reader = try reader(chunk, at: location)
                state.withLock { $0.cache.put(chunk, location) }
                return reader
            } catch {
                // Compaction may have moved the chunk since the lookup.
                guard let moved = try entry(of: chunk)?.location, moved != location else {
                    throw error
                }
                return try reader(chunk, at: moved)
            }
        }
    }

    /// Opens a chunk only if that needs no disk I/O, so it may be called on an event loop.
    package func openCached(_ chunk: ChunkID) -> ChunkReader? {
        guard let location = cachedLocation(chunk), let file = files.openFile(location.segment)
        else {
            return nil
        }
        let header = withUnsafeTemporaryAllocation(
            byteCount: location.headerBytes, alignment: 8
        ) { raw -> ExtentHeader? in
            guard file.readCached(into: raw, at: location.offset) else { return nil }
            return try? ExtentHeader.decode(UnsafeRawBufferPointer(raw))
        }
        guard let header, header.matches(chunk, location) else { return nil }
        count { $0.chunksOpened += 1 }
        return ChunkReader(store: self, header: header, location: location, file: file)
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
        _ chunk: ChunkID, at location: ChunkLocation
    ) throws(ChunkStoreError) -> ChunkReader {
        let file: any ChunkFile
        let bytes: [UInt8]
        do {
            file = try files.file(location.segment)
            bytes = try file.read(location.offset..<location.offset + location.headerBytes)
        } catch {
            throw readFailureError(chunk, at: location)
        }
        let header = bytes.withUnsafeBytes { try? ExtentHeader.decode($0) }
        guard let header, header.matches(chunk, location) else {
            throw corruptionError(chunk, at: location)
        }
        count { $0.chunksOpened += 1 }
        return ChunkReader(store: self, header: header, location: location, file: file)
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

extension ExtentHeader {
    /// Whether this is the header of `chunk` at `location`.
    func matches(_ chunk: ChunkID, _ location: ChunkLocation) -> Bool {
        self.chunk == chunk && offset == location.offset && payloadBytes == location.payloadBytes
            && headerBytes == location.headerBytes && fragment?.slot == location.slot
    }
}
