import ChunkStore
import ClusterView
import Core
import Messages
import NIOCore
import Wire

/// Sends blocks of a chunk to a gateway. What is in memory is answered on the event loop
/// at once; the rest is read piece by piece on the store's threads, no faster than the caller takes
/// it.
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

    /// - Returns: `false` where it would wait for the disk.
    private static func sendCached(
        _ call: ServerCall, _ request: ProtoReadChunkRequest, _ chunk: ChunkID,
        _ store: ChunkStore, mayBeLarge: Bool
    ) -> Bool {
        guard var reader = store.openCached(chunk) else { return false }
        if refuseOtherSlot(call, request, reader) { return true }
        guard let blocks = blocks(of: request, in: reader) else { return false }
        guard blocks.count <= StorageNodeLimits.blocksOnLoopMax else {
            guard mayBeLarge, request.verifiesTags else { return false }
            reader.skipsChecksums = true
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
            var reader = try store.open(chunk)
            if refuseOtherSlot(call, request, reader) { return }
            guard let blocks = blocks(of: request, in: reader) else {
                throw .invalid(chunk, "the chunk has \(reader.blockCount) blocks")
            }
            reader.skipsChecksums =
                request.verifiesTags && blocks.count > StorageNodeLimits.blocksOnLoopMax
            if reader.skipsChecksums, let sender,
                let (file, descriptor, range) = reader.load(blocks)
            {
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

    /// - Returns: Whether the request names a slot that is not the one here, and was answered.
    static func refuseOtherSlot(
        _ call: ServerCall, _ request: ProtoReadChunkRequest, _ reader: ChunkReader
    ) -> Bool {
        guard request.hasSlot, let fragment = reader.fragment, fragment.slot != request.slot else {
            return false
        }
        call.startReply(
            ProtoReadChunkReply.with {
                $0.status = .otherSlot
                $0.fragment = fragment.message
            })
        call.finish()
        return true
    }

    static func fail(_ call: ServerCall, _ error: ChunkStoreError, isBegun: Bool) {
        let status = ChunkStatus(error)
        if isBegun {
            // A bad copy stays bad; whatever else it is may pass.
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

    /// - Returns: `nil` for blocks that the chunk does not have.
    static func blocks(
        of request: ProtoReadChunkRequest, in reader: ChunkReader
    ) -> Range<Int>? {
        let first = Int(request.firstBlock)
        guard first < reader.blockCount else { return nil }
        let count = request.blockCount == 0 ? reader.blockCount - first : Int(request.blockCount)
        guard count <= reader.blockCount - first else { return nil }
        return first..<first + count
    }

    static func head(_ reader: ChunkReader, isWhole: Bool) -> ProtoReadChunkReply {
        .with {
            $0.status = .done
            $0.chunkBytes = UInt32(reader.bytes)
            $0.isUnchecked = reader.skipsChecksums
            if let fragment = reader.fragment { $0.fragment = fragment.message }
            if isWhole { $0.owner = .init(reader.owner) }
        }
    }

    /// Room for the blocks at the end of `bytes`, filled by `read`.
    static func fill<Answer>(
        _ bytes: inout ByteBuffer, _ blocks: Range<Int>, _ reader: ChunkReader,
        _ read: (UnsafeMutableRawBufferPointer) -> Answer
    ) -> Answer {
        let count = reader.byteRange(of: blocks).count
        var answer: Answer?
        bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { raw in
            answer = read(UnsafeMutableRawBufferPointer(rebasing: raw[..<count]))
            return count
        }
        return answer!
    }
}

/// The pieces of one read, in turn; between two of them nothing is held.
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

    /// The reply's head goes with the first piece that was read well: until then the answer can
    /// still be a status.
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

    /// - Returns: Whether the next piece may follow at once. Otherwise it is resumed, if it exists.
    private func send(_ bytes: ByteBuffer, of piece: Range<Int>) -> Bool {
        if piece.lowerBound == blocks.lowerBound {
            call.startReply(ChunkSender.head(reader, isWhole: blocks.count == reader.blockCount))
        }
        let isLast = piece.upperBound == blocks.upperBound
        let isWritable = call.enqueue(bytes, end: isLast)
        if !isWritable, !isLast { call.onWritable { [self] in resume(from: piece.upperBound) } }
        return isWritable && !isLast
    }

    /// On the event loop. Pieces that need neither the disk nor a checksum are read there: they
    /// are then still in the CPU's cache when they are encrypted.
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
