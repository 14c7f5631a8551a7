import Core
import NIOCore
import ObjectStore
import Synchronization

/// Storage nodes that never fail: a dictionary. They can be made to wait before they acknowledge.
final class MemoryChunks: ChunkClient {
    private struct CopyKey: Hashable {
        let chunk: ChunkID
        let node: NodeID
    }

    private let chunks = Mutex<[CopyKey: [UInt8]]>([:])
    /// Acknowledgements that are held back; `nil`: none are.
    private let held = Mutex<[@Sendable () -> Void]?>(nil)

    var count: Int { chunks.withLock { $0.count } }
    var heldCount: Int { held.withLock { $0?.count ?? 0 } }

    func hold() { held.withLock { $0 = $0 ?? [] } }

    func release() {
        let acknowledgements = held.withLock { $0.take() }
        for acknowledge in acknowledgements ?? [] { acknowledge() }
    }

    func write(
        _ request: ChunkWriteRequest, to node: NodeID,
        onReply: @escaping @Sendable (ChunkWriteReply) -> Void
    ) -> any ChunkWriteStream {
        MemoryWrite { [self] sent in
            let bytes = Array(sent.dropLast(4))
            chunks.withLock { $0[CopyKey(chunk: request.chunk, node: node)] = bytes }
            let isWhole = bytes.count == request.encryptedBytes
            let acknowledge = { @Sendable in onReply(isWhole ? .acked : .refused(.invalid)) }
            let isHeld = held.withLock { held in
                held?.append(acknowledge)
                return held != nil
            }
            if !isHeld { Task { acknowledge() } }
        }
    }

    func fetch(
        _ request: ChunkFetchRequest, from node: NodeID,
        onDone: @escaping @Sendable (ChunkFetchReply) -> Void
    ) -> any ChunkFetch {
        let encrypted = chunks.withLock { $0[CopyKey(chunk: request.chunk, node: node)] }
        Task {
            guard let encrypted else {
                return onDone(ChunkFetchReply(pieces: [], failure: .notFound))
            }
            let block = Limits.encryptedBlockBytes
            let from = min(request.blocks.lowerBound * block, encrypted.count)
            let to = min(request.blocks.upperBound * block, encrypted.count)
            let pieces = [ByteBuffer(bytes: encrypted[from..<to])]
            onDone(ChunkFetchReply(pieces: pieces, failure: nil))
        }
        return MemoryFetch()
    }

    func discard(_ gone: [ChunkID], on nodes: [NodeID]) {
        chunks.withLock { chunks in
            for chunk in gone {
                for node in nodes { chunks[CopyKey(chunk: chunk, node: node)] = nil }
            }
        }
    }

    func report(badCopyOf chunk: ChunkID, on node: NodeID, goodSources sources: [NodeID]) {}
}

private final class MemoryWrite: ChunkWriteStream {
    private let bytes = Mutex<[UInt8]>([])
    private let onEnd: @Sendable ([UInt8]) -> Void

    init(onEnd: @escaping @Sendable ([UInt8]) -> Void) { self.onEnd = onEnd }

    func enqueue(_ piece: ByteBuffer, end: Bool) -> Bool {
        let all = bytes.withLock { bytes in
            bytes += piece.readableBytesView
            return bytes
        }
        if end { onEnd(all) }
        return true
    }

    func onWritable(_ body: @escaping @Sendable () -> Void) { Task { body() } }
    func cancel() {}
}

private struct MemoryFetch: ChunkFetch {
    func cancel() {}
}
