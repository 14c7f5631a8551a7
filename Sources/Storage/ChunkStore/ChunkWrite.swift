import Core
import Synchronization

/// A streamed write of one chunk into its extent (the pages of a segment file that are allocated to
/// it), created by `ChunkStore.beginWrite`. Append the pieces in order, then end it with either
/// ``commit(_:)`` or ``abort()``. Use it from one caller at a time.
///
/// A disk error other than a full disk poisons the store: it acknowledges nothing more until it is
/// reopened.
package final class ChunkWrite: Sendable {
    private struct State {
        /// The header may be on disk, so a recovery scan could mistake the extent for a chunk.
        var hasHeader = false
        var isEnded = false
    }

    private let store: ChunkStore
    private let header: ExtentHeader
    private let extent: Extent
    /// Whether this write supersedes a stored copy of the chunk: one that is corrupt, is another
    /// erasure-coded fragment, or is being moved by compaction.
    private let replaces: Bool
    private let file: any ChunkFile
    /// Collects the bytes in fixed-size buffers, each of which goes to the disk in one write.
    private let pages: ExtentPages
    private let state = Mutex(State())

    package var chunk: ChunkID { header.chunk }

    init(
        store: ChunkStore, header: ExtentHeader, extent: Extent, file: any ChunkFile,
        pages: ExtentPages, replaces: Bool
    ) {
        self.store = store
        self.header = header
        self.extent = extent
        self.replaces = replaces
        self.file = file
        self.pages = pages
    }

    deinit { abort() }

    /// Buffers the next bytes, and writes the buffers that are full. Blocks.
    ///
    /// - Throws: ``ChunkStoreError/invalid(_:_:)`` for more bytes than announced. After any error,
    ///   the caller must call ``abort()``.
    package func append(_ bytes: UnsafeRawBufferPointer) throws(ChunkStoreError) {
        _ = try pages.append(bytes)
        try flush()
    }

    /// Writes the buffers that are full. Only a caller that appends to the ``ExtentPages`` directly
    /// needs this. Blocks.
    package func flush() throws(ChunkStoreError) {
        try state.withLock { state throws(ChunkStoreError) in
            precondition(!state.isEnded, "a write that has ended takes no bytes")
            if let failure = store.failure { throw .diskFailed(failure) }
            do throws(DiskError) {
                try pages.flush(to: file, at: extent.offset)
            } catch {
                if error != .full { store.poison("a write failed: \(error)") }
                throw store.diskFailed(error)
            }
        }
    }

    /// The CRC-32C of the bytes so far.
    package var checksum: UInt32 { pages.checksums.whole }

    /// Writes the remaining bytes and the header, which blocks, and queues the write for the next
    /// group commit. `done` is called on a thread of the store once the chunk is on stable storage
    /// or the write has failed.
    package func commit(_ done: @escaping ChunkWriteDone) {
        let result = state.withLock { state -> Result<Void, ChunkStoreError> in
            precondition(!state.isEnded, "a write ends once")
            let checksums = pages.checksums
            guard checksums.byteCount == header.payloadBytes else {
                return .failure(.invalid(chunk, "fewer bytes than announced"))
            }
            if let failure = store.failure { return .failure(.diskFailed(failure)) }
            var header = header
            header.checksums = checksums.blocks
            state.hasHeader = true
            do throws(DiskError) {
                try pages.finish(header: header.encoded(), to: file, at: extent.offset)
            } catch {
                if error != .full { store.poison("a write failed: \(error)") }
                return .failure(store.diskFailed(error))
            }
            state.isEnded = true
            pages.release()
            return .success(())
        }
        if case .failure(let error) = result {
            abort()
            return done(.failure(error))
        }
        let pending = PendingCommit(
            chunk: chunk, headerBytes: header.headerBytes, payloadBytes: header.payloadBytes,
            replaces: replaces, source: .streamed(extent), done: done)
        let kind = SegmentKind(of: chunk, payloadBytes: header.payloadBytes)
        if !store.committers[kind]!.offer(pending) {
            releaseExtent(hasHeader: true)
            done(.failure(.overloaded))
        }
    }

    /// Runs ``commit(_:)`` on the chunk's write thread and awaits the result, so that a slow disk
    /// does not block the threads that run tasks.
    ///
    /// - Throws: Also ``ChunkStoreError/overloaded`` if that thread's queue is full.
    package func commit() async throws(ChunkStoreError) -> ChunkWriteOutcome {
        let result: ChunkStore.Outcome = await withCheckedContinuation { continuation in
            let isAccepted = store.onWriteThread(for: chunk) { [self] in
                commit { continuation.resume(returning: $0) }
            }
            if !isAccepted {
                abort()
                continuation.resume(returning: .failure(.overloaded))
            }
        }
        return try result.get()
    }

    /// Abandons the write and releases its extent. Has no effect once the write has ended.
    package func abort() {
        let (isFirst, hasHeader) = state.withLock { state in
            defer { state.isEnded = true }
            pages.release()
            return (!state.isEnded, state.hasHeader)
        }
        if isFirst { releaseExtent(hasHeader: hasHeader) }
    }

    /// Frees the extent of a write that stored no chunk.
    ///
    /// - Parameter hasHeader: Whether the header may be on disk. Recovery could then take the
    ///   extent for a chunk, so the store first logs it as dropped. Payload alone needs no record.
    private func releaseExtent(hasHeader: Bool) {
        store.state.withLock { ChunkStore.unregisterWrite(chunk, in: &$0) }
        store.abandon(extent, of: chunk, hasHeader ? .header : .payload)
    }
}
