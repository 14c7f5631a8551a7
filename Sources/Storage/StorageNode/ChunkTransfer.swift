import ChunkStore
import Core
import Logging
import Messages
import NIOCore
import Wire

/// Copies one replicated chunk from one source node into the local store, at the pace of the repair
/// budget. ``ChunkPuller`` runs one transfer for each source that it tries.
struct ChunkTransfer: Sendable {
    typealias Outcome = ChunkPuller.Outcome

    let store: ChunkStore
    let pool: WirePool
    let budget: RepairBudget
    let logger: Logger
    let chunk: ChunkID
    /// The transfer's priority in the repair budget.
    let kind: RepairPacer.Class
    /// Whether the transfer replaces a corrupt local copy.
    let replacing: Bool

    func run(from source: NodeID) async -> Outcome {
        let request = ProtoReadChunkRequest.with {
            $0.chunk = chunk.data
            $0.isLastCopy = kind == .lastCopy
        }
        let stream = pool.read(
            .chunkRead, to: source, request, deadline: pool.now + CopyLimits.throttledDeadline)
        var timer = Self.cancelIfStalled(stream, throttledMilliseconds: 0)
        defer { timer.cancel() }
        do {
            let head = try await stream.reply(as: ProtoReadChunkReply.self)
            switch head.status {
            case .done: break
            // The chunk was deleted with its object, so there is nothing to copy. A corrupt local
            // copy has missed the deletion.
            case .deleted:
                if replacing { try await store.delete([chunk]) }
                return .settled
            case .notFound, .corrupt, .invalid: return .failed
            default: return .unreachable(source)
            }
            guard (1...Limits.encryptedChunkBytesMax).contains(Int(head.chunkBytes)) else {
                stream.cancel()
                return .failed
            }
            let reservation = budget.reserve(Int(head.chunkBytes), kind)
            defer { budget.release(reservation) }
            let throttled = max(head.throttleMs, budget.milliseconds(until: 1, of: reservation))
            if throttled > 0 {
                timer.cancel()
                timer = Self.cancelIfStalled(stream, throttledMilliseconds: throttled)
            }
            if head.chunkBytes <= ChunkStoreLimits.smallBytesMax {
                try await writeSmall(head, stream, reservation)
            } else {
                try await writeLarge(head, stream, reservation)
            }
            budget.count { $0.receivedChunks += 1 }
            return .settled
        } catch let error as ChunkStoreError {
            stream.cancel()
            return Outcome(error)
        } catch {
            stream.cancel()
            logger.debug(
                "a chunk could not be copied",
                metadata: ["chunk": "\(chunk)", "from": "\(source)", "error": "\(error)"])
            return Self.isSourceCorrupt(error) ? .failed : .unreachable(source)
        }
    }

    /// Cancels `stream` after ``StorageNodeLimits/copyDeadline`` plus the time by which either
    /// node's repair budget delays the transfer.
    static func cancelIfStalled(
        _ stream: ClientStream, throttledMilliseconds: UInt64
    ) -> Scheduled<Void> {
        let throttled = TimeAmount.milliseconds(Int64(UInt32(clamping: throttledMilliseconds)))
        return stream.eventLoop.scheduleTask(in: throttled + StorageNodeLimits.copyDeadline) {
            stream.cancel()
        }
    }

    /// Whether the source failed mid-stream because its copy is corrupt, so that a retry would fail
    /// too. ``ChunkSender`` reports that as `internalError`.
    static func isSourceCorrupt(_ error: any Error) -> Bool {
        if case WireError.remote(let failure) = error { return failure.code == .internalError }
        return false
    }

    /// Small chunks are committed in groups, with one write and one sync for each group.
    private func writeSmall(
        _ head: ProtoReadChunkReply, _ stream: ClientStream, _ reservation: RepairPacer.Reservation
    ) async throws {
        try store.checkSpaceForCopy(replacing: replacing)
        var payload: [UInt8] = []
        while payload.count <= head.chunkBytes, let bytes = try await stream.next() {
            payload.append(contentsOf: bytes.readableBytesView)
        }
        guard payload.count == head.chunkBytes else {
            throw ChunkStoreError.invalid(chunk, "the source sent another length than announced")
        }
        try await budget.wait(until: 1, of: reservation)
        _ = try await store.write(
            chunk, owner: Array(head.owner), payload: payload, replacing: replacing)
        budget.noteReceived(bytes: payload.count)
    }

    /// Reads the stream at the budget's pace. The stream's flow control slows the source to match.
    private func writeLarge(
        _ head: ProtoReadChunkReply, _ stream: ClientStream, _ reservation: RepairPacer.Reservation
    ) async throws {
        try await budget.wait(until: 0, of: reservation)
        let begun = await store.onWriteThread(for: chunk) { () throws(ChunkStoreError) in
            try store.beginCopy(
                chunk, bytes: Int(head.chunkBytes), owner: Array(head.owner), replacing: replacing)
        }
        guard let write = try begun.get() else { return stream.cancel() }
        do {
            var received = 0
            while let bytes = try await stream.next() {
                received += bytes.readableBytes
                try await budget.wait(
                    until: Double(received) / Double(head.chunkBytes), of: reservation)
                try await store.append(bytes, to: write)
                budget.noteReceived(bytes: bytes.readableBytes)
            }
            _ = try await write.commit()
        } catch {
            write.abort()
            throw error
        }
    }
}

extension ChunkStore {
    /// The last free space is reserved for replacing corrupt copies, because the replacement needs
    /// space before the corrupt copy frees its own.
    func checkSpaceForCopy(replacing: Bool) throws(ChunkStoreError) {
        guard replacing || usage.freeBytes >= StorageNodeLimits.freeBytesMin else { throw .full }
    }

    /// Begins to write a copy that is received from another storage node.
    ///
    /// - Parameter owner: The encrypted record of the object that the chunk belongs to.
    /// - Returns: `nil` if the copy is already stored.
    func beginCopy(
        _ chunk: ChunkID, bytes: Int, owner: [UInt8], fragment: FragmentInfo? = nil, replacing: Bool
    ) throws(ChunkStoreError) -> ChunkWrite? {
        try checkSpaceForCopy(replacing: replacing)
        return try beginWrite(
            chunk, bytes: bytes, owner: owner, fragment: fragment, replacing: replacing)
    }

    func append(_ bytes: ByteBuffer, to write: ChunkWrite) async throws(ChunkStoreError) {
        try await onWriteThread(for: write.chunk) { () throws(ChunkStoreError) in
            try bytes.withUnsafeReadableBytes { raw in
                Result { () throws(ChunkStoreError) in try write.append(raw) }
            }.get()
        }.get()
    }
}
