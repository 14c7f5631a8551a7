import ChunkStore
import ClusterView
import Core
import Messages
import NIOCore
import Wire

/// Handles a gateway's `chunk.read`: sends the requested blocks of a chunk.
///
/// Blocks in the page cache are sent at once from the event loop. The rest is read piece by piece
/// on the store's threads, no faster than the gateway consumes it. With `DIRECT_READS`, a large
/// read may instead go from the file to a separate connection (`DirectSender`).
enum ChunkSender {
    static func send(_ call: ServerCall, store: ChunkStore, direct: DirectSessions?) {
        do throws(WireFailure) {
            let request: ProtoReadChunkRequest = try call.decode()
            guard let chunk = ChunkID(bytes: request.chunk) else {
                throw WireFailure(.badRequest, "a chunk id has sixteen bytes")
            }
            let sender = direct?.sender(for: call, session: request.directSession)
            if sendCached(call, request, chunk, store, mayBeLarge: sender == nil) { return }
            let isTaken = store.onReadThread { open(call, request, chunk, store, sender) }
            if !isTaken { throw WireFailure(.overloaded, "too many reads are queued") }
        } catch {
            call.fail(error)
        }
    }

    /// Handles `chunk.readahead`. It is only a hint, so the reads that follow report any problem.
    static func readAhead(_ message: ByteBuffer, store: ChunkStore) {
        guard let request = message.decoded(as: ProtoReadChunkRequest.self),
            let chunk = ChunkID(bytes: request.chunk)
        else { return }
        _ = store.onReadThread {
            _ = try? store.open(chunk, for: request.blocks, readsHeader: false)
        }
    }

    /// Serves the read from the event loop, if the page cache allows. A large read is served there
    /// only without its CRC check, which the gateway must have waived (`verifiesTags`): it verifies
    /// the blocks' authentication tags when it decrypts them.
    ///
    /// - Parameter mayBeLarge: `false` leaves large reads to the direct connection.
    /// - Returns: `false` if the read must go to a disk thread instead.
    private static func sendCached(
        _ call: ServerCall, _ request: ProtoReadChunkRequest, _ chunk: ChunkID,
        _ store: ChunkStore, mayBeLarge: Bool
    ) -> Bool {
        guard var reader = store.openCached(chunk, readsHeader: request.needsHeader) else {
            return false
        }
        if refuseOtherSlot(call, request, reader) { return true }
        guard let blocks = blocks(of: request, in: reader) else { return false }
        guard blocks.count <= StorageNodeLimits.blocksOnLoopMax else {
            guard mayBeLarge, request.verifiesTags else { return false }
            reader.skipChecksums()
            ReadJob(call: call, store: store, reader: reader, blocks: blocks)
                .resume(from: blocks.lowerBound)
            return true
        }
        var bytes = ByteBufferAllocator().buffer(capacity: reader.byteRange(of: blocks).count)
        let isRead = fill(&bytes, blocks, reader) { reader.readCached(blocks, into: $0) }
        guard isRead else { return false }
        call.startReply(head(reader, isWhole: blocks.count == reader.blockCount))
        call.enqueue(bytes, end: true)
        return true
    }

    private static func open(
        _ call: ServerCall, _ request: ProtoReadChunkRequest, _ chunk: ChunkID,
        _ store: ChunkStore, _ sender: DirectSender?
    ) {
        do throws(ChunkStoreError) {
            var reader = try store.open(
                chunk, for: request.blocks, readsHeader: request.needsHeader)
            if refuseOtherSlot(call, request, reader) { return }
            guard let blocks = blocks(of: request, in: reader) else {
                throw .invalid(chunk, "the chunk has \(reader.blockCount) blocks")
            }
            let isUnchecked =
                request.verifiesTags && blocks.count > StorageNodeLimits.blocksOnLoopMax
            if isUnchecked { reader.skipChecksums() }
            if isUnchecked, let sender, let (file, descriptor, range) = reader.load(blocks) {
                var head = head(reader, isWhole: false)
                head.isDirect = true
                call.reply(head)
                return sender.send(
                    range, of: descriptor, owner: file, transfer: request.directTransfer)
            }
            ReadJob(call: call, store: store, reader: reader, blocks: blocks).begin()
        } catch {
            fail(call, error, isBegun: false)
        }
    }

    /// Refuses a request for an erasure-coded fragment whose slot (position) is not the one stored
    /// here.
    ///
    /// - Returns: Whether the request was refused.
    static func refuseOtherSlot(
        _ call: ServerCall, _ request: ProtoReadChunkRequest, _ reader: ChunkReader
    ) -> Bool {
        guard request.hasSlot, let slot = reader.slot, slot != request.slot else { return false }
        call.startReply(
            ProtoReadChunkReply.with {
                $0.status = .otherSlot
                $0.fragment = reader.fragment?.message ?? .with { $0.slot = UInt32(slot) }
            })
        call.finish()
        return true
    }

    /// Reports `error` as the response's status, or as a failure of the call if the response header
    /// was already sent (`isBegun`).
    static func fail(_ call: ServerCall, _ error: ChunkStoreError, isBegun: Bool) {
        let status = ChunkStatus(error)
        if isBegun {
            // `internalError` tells the caller that the copy is corrupt and a retry is useless.
            // Other errors may be transient.
            let code: WireFailure.Code = status.status == .corrupt ? .internalError : .unavailable
            return call.fail(WireFailure(code, status.status.summary(status.detail)))
        }
        call.startReply(
            ProtoReadChunkReply.with {
                $0.status = status.status
                $0.detail = status.detail
            })
        call.finish()
    }

    /// - Returns: The requested blocks; `nil` if they exceed the chunk. A count of 0 means all the
    ///   rest.
    static func blocks(
        of request: ProtoReadChunkRequest, in reader: ChunkReader
    ) -> Range<Int>? {
        let first = Int(request.firstBlock)
        guard first < reader.blockCount else { return nil }
        let count = request.blockCount == 0 ? reader.blockCount - first : Int(request.blockCount)
        guard count <= reader.blockCount - first else { return nil }
        return first..<first + count
    }

    /// The response header. It carries the owner record (the encrypted note of the object that the
    /// chunk belongs to) only if the whole chunk is read.
    static func head(_ reader: ChunkReader, isWhole: Bool) -> ProtoReadChunkReply {
        .with {
            $0.status = .done
            $0.chunkBytes = UInt32(reader.bytes)
            $0.isUnchecked = reader.skipsChecksums
            if let fragment = reader.fragment { $0.fragment = fragment.message }
            if isWhole { $0.owner = .init(reader.owner) }
        }
    }

    /// Extends `bytes` by the size of `blocks`, and lets `read` fill the new space.
    static func fill<Output>(
        _ bytes: inout ByteBuffer, _ blocks: Range<Int>, _ reader: ChunkReader,
        _ read: (UnsafeMutableRawBufferPointer) -> Output
    ) -> Output {
        let count = reader.byteRange(of: blocks).count
        var output: Output?
        bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { raw in
            output = read(UnsafeMutableRawBufferPointer(rebasing: raw[..<count]))
            return count
        }
        return output!
    }
}

extension ProtoReadChunkRequest {
    /// As requested, and so not necessarily within the chunk. Empty for "all the rest".
    fileprivate var blocks: Range<Int> { Int(firstBlock)..<Int(firstBlock) + Int(blockCount) }

    /// The header of a chunk is far from its later blocks, and has only their checksums, which a
    /// gateway that verifies the tags can do without.
    fileprivate var needsHeader: Bool { firstBlock == 0 || !verifiesTags }
}

/// Sends the pieces of one read in order. It holds no buffer or thread while it waits for the
/// gateway.
private final class ReadJob: Sendable {
    private let call: ServerCall
    private let store: ChunkStore
    private let reader: ChunkReader
    private let blocks: Range<Int>

    init(call: ServerCall, store: ChunkStore, reader: ChunkReader, blocks: Range<Int>) {
        self.call = call
        self.store = store
        self.reader = reader
        self.blocks = blocks
    }

    func begin() { step(from: blocks.lowerBound) }

    /// Reads and sends pieces on a disk thread. The response header is sent only with the first
    /// piece that was read successfully, so that an earlier error can still be returned as a
    /// status.
    private func step(from first: Int) {
        var next = first
        while next < blocks.upperBound, !call.isOver {
            let piece = next..<min(next + StorageNodeLimits.blocksPerPiece, blocks.upperBound)
            var bytes = ByteBufferAllocator().buffer(
                capacity: reader.byteRange(of: piece).count)
            let result = ChunkSender.fill(&bytes, piece, reader) { raw in
                Result { () throws(ChunkStoreError) in try reader.read(piece, into: raw) }
            }
            if case .failure(let error) = result {
                return ChunkSender.fail(call, error, isBegun: next > blocks.lowerBound)
            }
            next = piece.upperBound
            guard send(bytes, of: piece) else { return }
        }
    }

    /// - Returns: Whether the next piece may be sent at once. Otherwise, if there is one, the job
    ///   resumes when the call is writable again.
    private func send(_ bytes: ByteBuffer, of piece: Range<Int>) -> Bool {
        if piece.lowerBound == blocks.lowerBound {
            call.startReply(ChunkSender.head(reader, isWhole: blocks.count == reader.blockCount))
        }
        let isLast = piece.upperBound == blocks.upperBound
        let isWritable = call.enqueue(bytes, end: isLast)
        if !isWritable, !isLast { call.onWritable { [self] in resume(from: piece.upperBound) } }
        return isWritable && !isLast
    }

    /// Runs on the event loop. Pieces that need neither the disk nor a checksum are read right
    /// there, so that they are still in the CPU's cache when they are encrypted.
    func resume(from first: Int) {
        var next = first
        while reader.skipsChecksums, !call.isOver {
            let piece = next..<min(next + StorageNodeLimits.blocksOnLoopMax, blocks.upperBound)
            var bytes = ByteBufferAllocator().buffer(capacity: reader.byteRange(of: piece).count)
            guard ChunkSender.fill(&bytes, piece, reader, { reader.readCached(piece, into: $0) })
            else { break }
            guard send(bytes, of: piece) else { return }
            next = piece.upperBound
        }
        let isTaken = store.onReadThread { [self, next] in step(from: next) }
        if !isTaken { call.fail(WireFailure(.overloaded, "too many reads are queued")) }
    }
}
