import Core
import Foundation
import Logging
import Messages
import NIOCore
import ObjectStore
import Synchronization
import Wire

/// Implements ``ChunkClient`` over the node protocol. It uses callbacks, so that a small object
/// needs no task.
package final class RemoteChunkClient: ChunkClient {
    private let pool: WirePool
    private let clocks: any Clocks
    private let logger: Logger
    private let backgroundRequestCount = Atomic<Int>(0)
    /// A repair waits for the node's repair budget, and is abandoned at its deadline.
    private static let repairDeadline = TimeAmount.minutes(10)

    private let readsDirectly: Bool
    private let directBytes = Atomic<UInt64>(0)

    /// Received on direct connections.
    package var directByteCount: UInt64 { directBytes.load(ordering: .relaxed) }

    package init(
        pool: WirePool, clocks: any Clocks, logger: Logger,
        readsDirectly: Bool = false
    ) {
        self.readsDirectly = readsDirectly
        self.pool = pool
        self.clocks = clocks
        self.logger = logger
    }

    package var roundTripMilliseconds: [NodeID: Int] { pool.roundTrips.milliseconds }

    private func nioDeadline(_ deadline: MonotonicTime) -> NIODeadline {
        let now = clocks.monotonic.milliseconds
        let left = deadline.milliseconds > now ? deadline.milliseconds - now : 0
        return pool.now + .milliseconds(Int64(left))
    }

    package func write(
        _ request: ChunkWriteRequest, to node: NodeID,
        onReply: @escaping @Sendable (ChunkWriteReply) -> Void
    ) -> any ChunkWriteStream {
        var message = ProtoWriteChunkRequest()
        message.chunk = Data(request.chunk.bytes)
        message.bytes = UInt32(request.encryptedBytes)
        message.owner = Data(request.owner)
        message.epoch = request.epoch.rawValue
        message.isChecksummed = true
        if let fragment = request.fragment { message.fragment = fragment.message }
        let callback = OnceCallback(onReply)
        let stream = pool.open(
            .chunkWrite, to: node, ByteBuffer(message: message),
            deadline: nioDeadline(request.deadline)
        ) { event in
            switch event {
            case .reply(let bytes): callback.deliver(ChunkWriteReply(bytes))
            case .bytes: callback.deliver(.lost("the node sent bytes where none belong"))
            case .end: callback.deliver(.lost("the node ended the call without an answer"))
            case .failed(.cancelled): callback.deliver(.cancelled)
            case .failed(let error): callback.deliver(ChunkWriteReply(error))
            }
        }
        return WriteStream(stream: stream)
    }

    package func fetch(
        _ request: ChunkFetchRequest, from node: NodeID,
        onDone: @escaping @Sendable (ChunkFetchReply) -> Void
    ) -> any ChunkFetch {
        var message = ProtoReadChunkRequest()
        message.chunk = Data(request.chunk.bytes)
        message.firstBlock = UInt32(request.blocks.lowerBound)
        message.blockCount = UInt32(request.blocks.count)
        if let slot = request.slot { message.slot = UInt32(slot) }
        message.verifiesTags = request.verifiesTags
        let fetch = RemoteChunkFetch(receiver: request.receiver, onDone: onDone)
        if request.verifiesTags, request.blocks.count > ClusterClientLimits.indirectBlocksMax,
            readsDirectly, let direct = pool.directReceiver(from: node),
            let transfer = direct.expect({ [self] event in
                if case .bytes(let bytes) = event {
                    directBytes.add(UInt64(bytes.readableBytes), ordering: .relaxed)
                }
                fetch.handle(event)
            })
        {
            (message.directSession, message.directTransfer) = (direct.session, transfer)
            fetch.attach(direct, transfer: transfer)
        }
        let stream = pool.read(
            .chunkRead, to: node, ByteBuffer(message: message),
            deadline: nioDeadline(request.deadline),
            bodyBytesMax: request.blocks.count * Limits.encryptedBlockBytes,
            lendsBytes: request.receiver != nil
        ) { fetch.handle($0) }
        fetch.attach(stream)
        return fetch
    }

    package func readAhead(_ blocks: Range<Int>, of chunk: ChunkID, on node: NodeID) {
        var message = ProtoReadChunkRequest()
        message.chunk = Data(chunk.bytes)
        message.firstBlock = UInt32(blocks.lowerBound)
        message.blockCount = UInt32(blocks.count)
        pool.send(.chunkReadAhead, to: node, ByteBuffer(message: message))
    }

    package func discard(_ chunks: [ChunkID], on nodes: [NodeID]) {
        var message = ProtoDeleteChunksRequest()
        message.chunks = chunks.map { Data($0.bytes) }
        let bytes = ByteBuffer(message: message)
        for node in nodes { sendInBackground(.chunkDelete, to: node, bytes) }
    }

    package func report(
        badCopyOf chunk: ChunkID, on node: NodeID, goodSources sources: [NodeID]
    ) {
        logger.warning(
            "a copy of a chunk is missing or corrupt; it will be replaced",
            metadata: ["chunk": "\(chunk)", "node": "\(node)"])
        guard !sources.isEmpty else { return }
        var message = ProtoPullChunksRequest()
        message.chunks = [Data(chunk.bytes)]
        message.sources = sources.map { Data($0.bytes) }
        sendInBackground(.chunkPull, to: node, ByteBuffer(message: message))
    }

    /// Sends a background request whose response is ignored. It is dropped if too many are in
    /// flight.
    private func sendInBackground(_ method: Method, to node: NodeID, _ message: ByteBuffer) {
        let isRepair = method == .chunkPull
        // Repairs are slow, so they may use only half of the limit; the rest is left to deletions.
        let limit = ClusterClientLimits.backgroundRequestsMax / (isRepair ? 2 : 1)
        guard backgroundRequestCount.add(1, ordering: .relaxed).newValue <= limit else {
            backgroundRequestCount.subtract(1, ordering: .relaxed)
            return
        }
        let deadline =
            pool.now
            + (isRepair ? Self.repairDeadline : ClusterClientLimits.backgroundRequestTimeout)
        pool.call(method, to: node, message, deadline: deadline) { [self] result in
            backgroundRequestCount.subtract(1, ordering: .relaxed)
            guard case .failure(let error) = result else { return }
            logger.debug(
                "background request to a storage node failed",
                metadata: ["method": "\(method)", "node": "\(node)", "error": "\(error)"])
        }
    }
}

/// Calls the callback with the first reply only, however many events the stream delivers.
private final class OnceCallback: Sendable {
    private let callback: Mutex<(@Sendable (ChunkWriteReply) -> Void)?>

    init(_ callback: @escaping @Sendable (ChunkWriteReply) -> Void) {
        self.callback = Mutex(callback)
    }

    func deliver(_ reply: ChunkWriteReply) {
        let callback = callback.withLock { $0.take() }
        callback?(reply)
    }
}

private struct WriteStream: ChunkWriteStream {
    let stream: ClientStream

    func enqueue(_ bytes: ByteBuffer, end: Bool) -> Bool { stream.enqueue(bytes, end: end) }
    func onWritable(_ body: @escaping @Sendable () -> Void) { stream.onWritable(body) }
    func cancel() { stream.cancel() }
}

extension ChunkWriteReply {
    fileprivate init(_ bytes: ByteBuffer) {
        guard let reply = bytes.decoded(as: ProtoWriteChunkReply.self) else {
            self = .lost("the node's answer could not be read")
            return
        }
        self = reply.status == .done ? .acked : .refused(reply.status)
    }

    fileprivate init(_ error: WireError) {
        guard case .remote(let failure) = error, !failure.mayHaveRun else {
            self = .lost("\(error)")
            return
        }
        // The node is stopping, overloaded or not in the cluster, and has stored nothing.
        self = .refused(.stopping)
    }
}
