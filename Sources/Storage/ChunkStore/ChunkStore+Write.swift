import Core

/// Receives the result of a write, usually on one of the store's threads.
package typealias ChunkWriteDone = @Sendable (Result<ChunkWriteOutcome, ChunkStoreError>) -> Void

package enum ChunkWriteOutcome: Sendable, Equatable {
    /// This write put the chunk on stable storage.
    case written
    /// The chunk was already on stable storage, so this write changed nothing.
    case known
}

/// A write that is queued for the next group commit.
struct PendingCommit: Sendable {
    enum Source: Sendable {
        /// Header and payload in memory; nothing is on the disk yet.
        case image(ExtentImage)
        /// Payload and header have been written to the extent.
        case streamed(Extent)
    }

    let chunk: ChunkID
    let headerBytes: Int
    let payloadBytes: Int
    /// Whether the write supersedes a stored copy of the chunk.
    let replaces: Bool
    let source: Source
    let done: ChunkWriteDone

    var extentBytes: Int {
        Extent.bytes(headerBytes: headerBytes, payloadBytes: payloadBytes)
    }
}

/// The bytes of a small extent, header first, in memory with a stable address.
final class ExtentImage: Sendable {
    // Written only in `init` and by `finish` on the commit thread, which then writes it to disk.
    private nonisolated(unsafe) let memory: UnsafeMutableRawBufferPointer
    let header: ExtentHeader

    init(header: ExtentHeader, payload: UnsafeRawBufferPointer) {
        self.header = header
        let bytes = Extent.bytes(headerBytes: header.headerBytes, payloadBytes: payload.count)
        memory = .allocate(byteCount: bytes, alignment: 16)
        let end = header.headerBytes + payload.count
        UnsafeMutableRawBufferPointer(rebasing: memory[header.headerBytes..<end])
            .copyMemory(from: payload)
        UnsafeMutableRawBufferPointer(rebasing: memory[end...]).initializeMemory(
            as: UInt8.self, repeating: 0)
    }

    deinit { memory.deallocate() }

    /// Completes the header once the extent is allocated, and returns the whole image.
    func finish(segment: StorageIdentity, offset: Int) -> UnsafeRawBufferPointer {
        var header = header
        header.segment = segment
        header.offset = offset
        memory.copyBytes(from: header.encoded())
        return UnsafeRawBufferPointer(memory)
    }
}

/// The start of the write path. A write registers itself, reserves space and gets an extent (a
/// range of pages in a segment file). Small chunks are buffered whole; large ones are streamed
/// through a ``ChunkWrite``. Both end in a group commit, ``commit(_:kind:)``.
extension ChunkStore {
    /// Writes a small chunk in one piece, without blocking. `done` is called once the chunk is on
    /// stable storage or the write has failed, possibly before this returns.
    ///
    /// - Parameters:
    ///   - payload: Encrypted blocks, 1...``ChunkStoreLimits/smallBytesMax`` bytes; copied.
    ///   - owner: An encrypted description of the chunk's object, opaque here. At most
    ///     ``Limits/ownerRecordBytesMax`` bytes.
    ///   - fragment: The slot (index in the stripe) and chunk size. Required if the id names an
    ///     erasure profile.
    ///   - replacing: Writes even if the chunk is already stored, to replace a corrupt copy.
    ///   - checksum: The CRC-32C that the payload must have.
    package func write(
        _ chunk: ChunkID, owner: [UInt8], payload: UnsafeRawBufferPointer,
        fragment: FragmentInfo? = nil, replacing: Bool = false, checksum: UInt32? = nil,
        done: @escaping ChunkWriteDone
    ) {
        do throws(ChunkStoreError) {
            guard payload.count <= ChunkStoreLimits.smallBytesMax else {
                throw .invalid(chunk, "too long for a small write")
            }
            let headerBytes = try validate(
                chunk, bytes: payload.count, owner: owner, fragment: fragment)
            var checksums = BlockChecksums()
            checksums.update(payload)
            if let checksum, checksum != checksums.whole { throw .checksumMismatch(chunk) }
            let extentBytes = Extent.bytes(
                headerBytes: headerBytes, payloadBytes: payload.count)
            try registerWrite(
                chunk, slot: fragment?.slot, extentBytes: extentBytes, imageBytes: extentBytes)
            let header = ExtentHeader(
                chunk: chunk, segment: StorageIdentity(high: 0, low: 0), offset: 0,
                payloadBytes: payload.count, checksums: checksums.blocks, owner: owner,
                fragment: fragment)
            let pending = PendingCommit(
                chunk: chunk, headerBytes: headerBytes, payloadBytes: payload.count,
                replaces: replacing,
                source: .image(ExtentImage(header: header, payload: payload)), done: done)
            let kind = SegmentKind(of: chunk, payloadBytes: payload.count)
            guard committers[kind]!.offer(pending) else {
                state.withLock { state in
                    Self.unregisterWrite(chunk, in: &state)
                    state.segments.cancelReservation(extentBytes)
                    state.waitingImageBytes -= extentBytes
                }
                throw .overloaded
            }
        } catch {
            done(.failure(error))
        }
    }

    /// Writes a small chunk from an array, and waits until it is on stable storage.
    package func write(
        _ chunk: ChunkID, owner: [UInt8], payload: [UInt8], replacing: Bool = false
    ) async throws(ChunkStoreError) -> ChunkWriteOutcome {
        let result = await withCheckedContinuation { continuation in
            payload.withUnsafeBytes { raw in
                write(chunk, owner: owner, payload: raw, replacing: replacing) {
                    continuation.resume(returning: $0)
                }
            }
        }
        return try result.get()
    }

    /// Creates the buffer for a large write, which can receive bytes before the write has an
    /// extent. Does not block.
    package func makePages(for chunk: ChunkID, bytes: Int, owner: [UInt8], fragment: FragmentInfo?)
        throws(ChunkStoreError) -> ExtentPages
    {
        ExtentPages(
            of: chunk,
            headerBytes: try validate(chunk, bytes: bytes, owner: owner, fragment: fragment),
            payloadBytes: bytes, pool: pageMemory)
    }

    /// Begins a streamed write: looks the chunk up and allocates an extent. Blocks.
    ///
    /// - Parameters:
    ///   - fragment: Required if the id names an erasure profile.
    ///   - replacing: Writes even if the chunk is already stored, also as a fragment of another
    ///     slot.
    ///   - pages: From ``makePages(for:bytes:owner:fragment:)`` with the same arguments.
    ///   - isRewrite: Part of a ``SegmentRewrite``, which may use the reserved free space.
    /// - Returns: `nil` if the chunk is already stored with this length and slot.
    package func beginWrite(
        _ chunk: ChunkID, bytes: Int, owner: [UInt8], fragment: FragmentInfo? = nil,
        replacing: Bool = false, pages: ExtentPages? = nil, isRewrite: Bool = false
    ) throws(ChunkStoreError) -> ChunkWrite? {
        let headerBytes = try validate(chunk, bytes: bytes, owner: owner, fragment: fragment)
        let extentBytes = Extent.bytes(headerBytes: headerBytes, payloadBytes: bytes)
        try registerWrite(
            chunk, slot: fragment?.slot, extentBytes: extentBytes, imageBytes: 0,
            isRewrite: isRewrite)
        var hasExtent = false
        defer {
            if !hasExtent {
                state.withLock { state in
                    Self.unregisterWrite(chunk, in: &state)
                    state.segments.cancelReservation(extentBytes)
                }
            }
        }
        let found = try entry(of: chunk)
        if try isAlreadyStored(
            chunk, slot: fragment?.slot, bytes: bytes, entry: found, replacing: replacing)
        {
            return nil
        }
        if let fragment { try ensureVersion(for: fragment) }
        let kind = SegmentKind(of: chunk, payloadBytes: bytes)
        // The lock keeps `prefill` from writing its zeros over a new small extent.
        let extent =
            kind == .large
            ? try allocateExtent(extentBytes, kind: kind, isRewrite: isRewrite)
            : try prefilled.withLock { _ throws(ChunkStoreError) in
                try allocateExtent(extentBytes, kind: kind, isRewrite: isRewrite)
            }
        guard let segment = state.withLock({ $0.segments[extent.segment]?.identity }) else {
            preconditionFailure("a segment with a reserved extent stays")
        }
        let file: any ChunkFile
        do {
            file = try files.file(extent.segment)
        } catch {
            abandon(extent, of: chunk, .nothing)
            hasExtent = true
            state.withLock { Self.unregisterWrite(chunk, in: &$0) }
            throw diskFailed(error)
        }
        hasExtent = true
        let header = ExtentHeader(
            chunk: chunk, segment: segment, offset: extent.offset, payloadBytes: bytes,
            checksums: [], owner: owner, fragment: fragment)
        let pages =
            pages
            ?? ExtentPages(
                of: chunk, headerBytes: headerBytes, payloadBytes: bytes, pool: pageMemory)
        return ChunkWrite(
            store: self, header: header, extent: extent, file: file, pages: pages,
            replaces: replacing)
    }

    // MARK: Shared by small and streamed writes

    /// Validates the arguments of a write.
    ///
    /// - Returns: The size of the extent's header.
    private func validate(
        _ chunk: ChunkID, bytes: Int, owner: [UInt8], fragment: FragmentInfo? = nil
    ) throws(ChunkStoreError) -> Int {
        guard bytes > 0, bytes <= Limits.encryptedChunkBytesMax else {
            throw .invalid(chunk, "a chunk has 1 to \(Limits.encryptedChunkBytesMax) bytes")
        }
        guard owner.count <= Limits.ownerRecordBytesMax else {
            throw .invalid(chunk, "the owner record is too long")
        }
        if let reason = ExtentHeader.mismatch(chunk, fragment, bytes: bytes) {
            throw .invalid(chunk, reason)
        }
        return ExtentHeader.headerBytes(
            payloadBytes: bytes, ownerBytes: owner.count, isFragment: fragment != nil)
    }

    /// Registers the write as in flight and reserves its space.
    ///
    /// - Parameter imageBytes: The memory that a small write holds until its commit; 0 if streamed.
    private func registerWrite(
        _ chunk: ChunkID, slot: Int? = nil, extentBytes: Int, imageBytes: Int,
        isRewrite: Bool = false
    ) throws(ChunkStoreError) {
        try state.withLock { state throws(ChunkStoreError) in
            try checkWritable(state)
            // Different slots must not be written concurrently: after a crash, either might
            // survive.
            if let other = state.writing[chunk], other.slot != slot { throw .otherSlot(chunk) }
            let waiting = state.waitingImageBytes + imageBytes
            let limit = max(
                pageMemory.share(of: ChunkStoreLimits.waitingImageBytesMax),
                ChunkStoreLimits.waitingImageBytesMin)
            guard waiting <= limit else { throw .overloaded }
            guard state.stale.count < ChunkStoreLimits.staleCopiesMax,
                isRewrite || !state.isUsingReserve,
                state.segments.reserve(extentBytes, capacity: space.capacityBytes ?? .max)
            else { throw .full }
            state.waitingImageBytes = waiting
            state.writing[chunk, default: InFlightWrites(slot: slot)].count += 1
        }
    }

    /// Unregisters a write that has ended.
    static func unregisterWrite(_ chunk: ChunkID, in state: inout State) {
        guard var writing = state.writing[chunk] else {
            preconditionFailure("a write ends once")
        }
        writing.count -= 1
        state.writing[chunk] = writing.count == 0 ? nil : writing
    }

    /// Checks a write against the chunk's current entry.
    ///
    /// - Returns: `true` if the chunk is already stored and the write has nothing to do.
    func isAlreadyStored(
        _ chunk: ChunkID, slot: Int? = nil, bytes: Int, entry: ChunkEntry?, replacing: Bool
    ) throws(ChunkStoreError) -> Bool {
        switch entry {
        case nil, .dropped: return false
        case .deleted: throw .deleted(chunk)
        case .stored(let location) where location.slot != slot:
            guard replacing else { throw .otherSlot(chunk) }
            return false
        case .stored(let location):
            guard location.payloadBytes == bytes else {
                throw .invalid(chunk, "it is stored with \(location.payloadBytes) bytes")
            }
            return !replacing
        }
    }

    /// Allocates an extent for bytes that are already reserved, creating a segment if needed.
    /// Blocks.
    func allocateExtent(_ bytes: Int, kind: SegmentKind, isRewrite: Bool = false)
        throws(ChunkStoreError)
        -> Extent
    {
        if let extent = state.withLock({ $0.segments.allocate(bytes, kind: kind) }) {
            return extent
        }
        precondition(
            ChunkStoreLimits.segmentHeaderBytes + bytes <= segmentBytes,
            "the record must fit a new segment")
        return try creation.withLock { _ throws(ChunkStoreError) in
            while true {
                let extent = state.withLock { $0.segments.allocate(bytes, kind: kind) }
                if let extent { return extent }
                try createSegment(kind, isRewrite: isRewrite)
            }
        }
    }

    private func createSegment(_ kind: SegmentKind, isRewrite: Bool) throws(ChunkStoreError) {
        let number = state.withLock { $0.segments.allocateNumber() }
        var random = Randomness.system
        let header = SegmentHeader(
            kind: kind, number: number, store: identity, identity: .random(using: &random),
            bytes: segmentBytes)
        let free: Int
        do throws(DiskError) {
            recordFreeSpace(try disk.freeBytes())
            free = try state.withLock { state throws(DiskError) in
                let free: Int = state.diskFreeBytes
                // The index needs free space of its own: it cannot use what is left inside
                // segments.
                if space.allocatableBytes(used: state.segments.liveBytes, diskFree: free)
                    < segmentBytes
                {
                    guard isRewrite, free >= segmentBytes + ChunkStoreLimits.reserveBytesMin / 2
                    else { throw .full }
                    state.isUsingReserve = true
                }
                return free
            }
            let file = try disk.create(SegmentHeader.fileName(number), bytes: segmentBytes)
            try file.write(header.encoded(), at: 0)
            try file.sync()
            files.put(number, file)
        } catch {
            if error != .full { poison("a segment could not be created: \(error)") }
            throw diskFailed(error)
        }
        state.withLock { state in
            state.segments.add(
                number,
                SegmentTable.Segment(
                    identity: header.identity, kind: kind, bytes: segmentBytes,
                    next: ChunkStoreLimits.segmentHeaderBytes))
            state.segments.activate(number)
            // Until the next measurement, the new segment would count twice in the capacity.
            if space.capacityBytes == nil {
                state.diskFreeBytes = min(state.diskFreeBytes, free - segmentBytes)
            }
        }
    }

    /// What an abandoned write may have left in its extent.
    enum ExtentContent {
        case nothing
        /// Payload without a header, which no scan mistakes for a chunk. It needs no drop record,
        /// so a power loss may keep it from being freed.
        case payload
        /// A valid header, which recovery would take for a chunk. The extent is a stale copy, and
        /// needs a drop record in the tombstone log.
        case header
    }

    /// Releases the extent of a write that stored no chunk, and schedules the cleanup of its
    /// content.
    func abandon(_ extent: Extent, of chunk: ChunkID, _ content: ExtentContent) {
        state.withLock { state in
            state.segments.endWrite(extent, holding: nil)
            switch content {
            case .nothing: break
            case .payload: state.extentsToFree.append(extent)
            case .header: Self.addStale(chunk, extent, in: &state)
            }
        }
        if content != .nothing { offerMaintenance { $0.reclaim() } }
    }

    func diskFailed(_ error: DiskError) -> ChunkStoreError {
        switch error {
        case .full: .full
        case .notFound(let path): .diskFailed("\(path) is missing")
        case .failed(let reason): .diskFailed(reason)
        }
    }
}
