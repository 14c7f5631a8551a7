import ChunkStore
import Core
import Messages
import NIOCore
import Wire

/// Handles a `chunk.read` from another storage node, for repair or a move. Unlike ``ChunkSender``,
/// it is paced by the repair budget and reads on the repair threads, so that it does not delay
/// clients.
struct CopySender: Sendable {
    let store: ChunkStore
    let budget: RepairBudget

    func send(_ call: ServerCall) {
        // Finish within half of the call's remaining time, in seconds.
        let limit = Double(max(0, (call.deadline - call.eventLoop.now).nanoseconds)) / 2e9
        call.run { try await send($0, within: limit) }
    }

    private func send(_ call: ServerCall, within limit: Double) async throws {
        let request: ProtoReadChunkRequest = try call.decode()
        guard let chunk = ChunkID(bytes: request.chunk) else {
            throw WireFailure(.badRequest, "a chunk id has sixteen bytes")
        }
        var isBegun = false
        do {
            let reader = try await store.openForRepair(chunk)
            if ChunkSender.refuseOtherSlot(call, request, reader) { return }
            guard let blocks = ChunkSender.blocks(of: request, in: reader) else {
                throw ChunkStoreError.invalid(chunk, "the chunk has \(reader.blockCount) blocks")
            }
            let total = reader.byteRange(of: blocks).count
            let reservation = budget.reserve(
                total, request.isLastCopy ? .lastCopy : .other, within: limit)
            defer { budget.release(reservation) }
            var head = ChunkSender.head(reader, isWhole: blocks.count == reader.blockCount)
            // `throttleMs` is how long the budget delays the last byte.
            head.throttleMs = budget.milliseconds(until: 1, of: reservation)
            // Announce a delay at once, or the destination would mistake it for a stall.
            if head.throttleMs > 0 {
                call.startReply(head)
                isBegun = true
            }
            let size = CopyLimits.blocksPerPiece
            for first in stride(from: blocks.lowerBound, to: blocks.upperBound, by: size) {
                let piece = first..<min(first + size, blocks.upperBound)
                let sent = reader.byteRange(of: blocks.lowerBound..<piece.upperBound).count
                try await budget.wait(until: Double(sent) / Double(total), of: reservation)
                let bytes = try await store.readForRepair(piece, reader)
                if !isBegun { call.startReply(head) }
                isBegun = true
                budget.count { $0.sentBytes += UInt64(bytes.readableBytes) }
                if piece.upperBound == blocks.upperBound {
                    call.enqueue(bytes, end: true)
                } else {
                    try await call.send(bytes)
                }
            }
        } catch let error as ChunkStoreError {
            ChunkSender.fail(call, error, isBegun: isBegun)
        } catch {
            // The call is over. `internalError` would tell the destination that the copy is bad.
            call.fail(WireFailure(.unavailable, "\(error)"))
        }
    }
}

extension ChunkStore {
    func readForRepair(
        _ piece: Range<Int>, _ reader: ChunkReader
    ) async throws(ChunkStoreError) -> ByteBuffer {
        try await onRepairThread { () throws(ChunkStoreError) in
            var bytes = ByteBufferAllocator().buffer(capacity: reader.byteRange(of: piece).count)
            try ChunkSender.fill(&bytes, piece, reader) { raw in
                Result { () throws(ChunkStoreError) in try reader.read(piece, into: raw) }
            }.get()
            return bytes
        }.get()
    }

    func openForRepair(_ chunk: ChunkID) async throws(ChunkStoreError) -> ChunkReader {
        try await onRepairThread { () throws(ChunkStoreError) in try self.open(chunk) }.get()
    }
}
