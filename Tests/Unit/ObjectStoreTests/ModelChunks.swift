import Core
import Messages
import NIOCore
import Synchronization

@testable import ObjectStore

/// Storage nodes in memory, that fail as they are told.
final class ModelChunks: ChunkClient {
    enum Fault: Hashable, Sendable {
        case none
        /// Refused at once.
        case unreachable
        /// Takes what its window holds, and never says a word.
        case unresponsive
        case full
        case stale
        /// Gives up after so many bytes of each chunk written or read.
        case failsMidStream(afterBytes: Int)
        /// Gives wrong bytes from the second block on.
        case corrupt
        /// Says that its copies are corrupt.
        case detectsCorruption
        case forgetful
    }

    struct Node: Sendable {
        var chunks: [ChunkID: [UInt8]] = [:]
        var owners: [ChunkID: [UInt8]] = [:]
        var slots: [ChunkID: Int] = [:]
        var fault = Fault.none
        var writes = 0
        var fetches = 0
    }

    struct State: Sendable {
        var nodes: [NodeID: Node] = [:]
        var tombstones: Set<ChunkID> = []
        /// Where each node was told to fetch copies from.
        var sources: [NodeID: Set<NodeID>] = [:]
        var heldBytes = 0
        var heldBytesPeak = 0
        var drainedBytes = 0
        var fetchedBytes = 0
        var fetchesBegun = 0
        var hints: [(chunk: ChunkID, blocks: Range<Int>, node: NodeID)] = []
        /// While set, collects the acknowledgements instead of sending them.
        var heldAcks: [@Sendable () -> Void]?
    }

    let state: Mutex<State>
    let clocks: TestClocks
    static let windowBytes = 512 << 10

    init(nodes: [NodeID], clocks: TestClocks) {
        self.clocks = clocks
        state = Mutex(State(nodes: .init(uniqueKeysWithValues: nodes.map { ($0, Node()) })))
    }

    func fault(of node: NodeID) -> Fault { state.withLock { $0.nodes[node]?.fault ?? .none } }
    func set(_ fault: Fault, on node: NodeID) { state.withLock { $0.nodes[node]?.fault = fault } }
    func copies(of chunk: ChunkID) -> [NodeID] {
        state.withLock { state in
            state.nodes.filter { $0.value.chunks[chunk] != nil }.map(\.key).sorted()
        }
    }
    var chunkCount: Int {
        state.withLock { Set($0.nodes.values.flatMap(\.chunks.keys)).count }
    }

    // MARK: ChunkClient

    func write(
        _ request: ChunkWriteRequest, to node: NodeID,
        onReply: @escaping @Sendable (ChunkWriteReply) -> Void
    ) -> any ChunkWriteStream {
        state.withLock { $0.nodes[node]?.writes += 1 }
        let stream = ModelStream(self, request, node, onReply)
        stream.begin()
        return stream
    }

    func fetch(
        _ request: ChunkFetchRequest, from node: NodeID,
        onDone: @escaping @Sendable (ChunkFetchReply) -> Void
    ) -> any ChunkFetch {
        state.withLock { $0.fetchesBegun += 1 }
        let fetch = ModelFetch()
        Task {
            await Task.yield()
            while self.fault(of: node) == .unresponsive, !fetch.isCancelled,
                self.clocks.monotonic < request.deadline
            {
                try? await Task.sleep(for: .milliseconds(1))
            }
            onDone(self.reply(request, node))
        }
        return fetch
    }

    func readAhead(_ blocks: Range<Int>, of chunk: ChunkID, on node: NodeID) {
        state.withLock { $0.hints.append((chunk, blocks, node)) }
    }

    private func reply(_ request: ChunkFetchRequest, _ node: NodeID) -> ChunkFetchReply {
        state.withLock { state in
            guard let entry = state.nodes[node] else {
                return ChunkFetchReply(pieces: [], failure: .unreachable("unknown"))
            }
            state.nodes[node]?.fetches += 1
            switch entry.fault {
            case .unreachable, .unresponsive:
                return ChunkFetchReply(pieces: [], failure: .unreachable("no route"))
            case .detectsCorruption: return ChunkFetchReply(pieces: [], failure: .corrupt)
            case .forgetful: return ChunkFetchReply(pieces: [], failure: .notFound)
            case .none, .full, .stale, .failsMidStream, .corrupt: break
            }
            guard let encrypted = entry.chunks[request.chunk] else {
                let isDeleted = state.tombstones.contains(request.chunk)
                return ChunkFetchReply(pieces: [], failure: isDeleted ? .deleted : .notFound)
            }
            if let slot = entry.slots[request.chunk], request.slot ?? slot != slot {
                return ChunkFetchReply(pieces: [], failure: .otherSlot(slot))
            }
            let start = request.blocks.lowerBound * Limits.encryptedBlockBytes
            let end = min(encrypted.count, request.blocks.upperBound * Limits.encryptedBlockBytes)
            var bytes = Array(encrypted[start..<end])
            var failure: ChunkFetchFailure?
            if case .failsMidStream(let count) = entry.fault, bytes.count > count {
                bytes = Array(bytes.prefix(count))
                failure = .unreachable("died")
            }
            if entry.fault == .corrupt {
                bytes[min(bytes.count - 1, Limits.encryptedBlockBytes + 5)] ^= 1
            }
            state.fetchedBytes += bytes.count
            // Pieces that do not fall together with blocks.
            let pieces = stride(from: 0, to: bytes.count, by: 50_000).map {
                ByteBuffer(bytes: bytes[$0..<min($0 + 50_000, bytes.count)])
            }
            return ChunkFetchReply(pieces: pieces, failure: failure)
        }
    }

    func discard(_ chunks: [ChunkID], on nodes: [NodeID]) {
        state.withLock { state in
            for chunk in chunks {
                state.tombstones.insert(chunk)
                for node in nodes { state.nodes[node]?.chunks[chunk] = nil }
            }
        }
    }

    func report(badCopyOf chunk: ChunkID, on node: NodeID, goodSources sources: [NodeID]) {
        state.withLock { $0.sources[node, default: []].formUnion(sources) }
    }

    /// What the repair worker does: every node of `nodes` that lacks the chunk gets it.
    func repair(_ chunk: ChunkID, on nodes: [NodeID]) {
        state.withLock { state in
            guard let bytes = state.nodes.values.compactMap({ $0.chunks[chunk] }).first else {
                return
            }
            for node in nodes { state.nodes[node]?.chunks[chunk] = bytes }
        }
    }
}

final class ModelFetch: ChunkFetch {
    private let cancelled = Mutex(false)
    var isCancelled: Bool { cancelled.withLock { $0 } }
    func cancel() { cancelled.withLock { $0 = true } }
}

final class ModelStream: ChunkWriteStream {
    private struct State {
        var queue: [ByteBuffer] = []
        var queuedBytes = 0
        var received: [UInt8] = []
        var isEnded = false
        var isOver = false
        /// Until then a stream that is over blocks its writer, which would outrun the reply's task.
        var hasReplied = false
        var isDraining = false
        var writable: (@Sendable () -> Void)?
    }
    private let state = Mutex(State())
    private let model: ModelChunks
    private let request: ChunkWriteRequest
    private let node: NodeID
    private let onReply: @Sendable (ChunkWriteReply) -> Void
    /// Decided when the write opens: the tasks of `begin` and `drain` run in either order.
    private let refusal: ChunkWriteReply?

    init(
        _ model: ModelChunks, _ request: ChunkWriteRequest, _ node: NodeID,
        _ onReply: @escaping @Sendable (ChunkWriteReply) -> Void
    ) {
        self.model = model
        self.request = request
        self.node = node
        self.onReply = onReply
        switch model.fault(of: node) {
        case .unreachable: refusal = .lost("no route")
        case .full: refusal = .refused(.full)
        case .stale: refusal = .refused(.staleEpoch)
        default: refusal = nil
        }
    }

    func begin() {
        Task {
            await Task.yield()
            if let refusal = self.refusal { self.over(refusal) }
        }
    }

    func enqueue(_ bytes: ByteBuffer, end: Bool) -> Bool {
        let (isBelow, mustDrain) = state.withLock { state in
            precondition(!state.isEnded, "nothing comes after the end")
            guard !state.isOver else { return (state.hasReplied, false) }
            state.queue.append(bytes)
            state.queuedBytes += bytes.readableBytes
            count(held: bytes.readableBytes)
            state.isEnded = end
            let mustDrain = !state.isDraining
            state.isDraining = true
            return (state.queuedBytes < ModelChunks.windowBytes, mustDrain)
        }
        if mustDrain { Task { await self.drain() } }
        return isBelow
    }

    /// Under the stream's lock: else a write could be answered before its bytes are counted.
    private func count(held: Int, drained: Int = 0) {
        model.state.withLock { model in
            model.heldBytes += held
            model.heldBytesPeak = max(model.heldBytesPeak, model.heldBytes)
            model.drainedBytes += drained
        }
    }

    private func drain() async {
        await Task.yield()
        if let refusal { return over(refusal) }
        let fault = model.fault(of: node)
        guard fault != .unresponsive else { return state.withLock { $0.isDraining = false } }
        let (dies, waiting) = state.withLock { state -> (Bool, (@Sendable () -> Void)?) in
            guard !state.isOver else { return (false, nil) }
            // A node that dies does not open its window again.
            if case .failsMidStream(let limit) = fault,
                state.received.count + state.queuedBytes > limit
            {
                return (true, nil)
            }
            count(held: -state.queuedBytes, drained: state.queuedBytes)
            for piece in state.queue { state.received += piece.readableBytesView }
            state.queue = []
            state.queuedBytes = 0
            state.isDraining = false
            return (false, state.writable.take())
        }
        if dies { return over(.lost("died")) }
        waiting?()
        finishIfEnded()
    }

    private func finishIfEnded() {
        // What is over has lost its queue: it ended for other reasons than its last piece.
        let (sent, isEnded) = state.withLock {
            ($0.received, $0.isEnded && $0.queue.isEmpty && !$0.isOver)
        }
        guard isEnded else { return }
        let received = Array(sent.dropLast(4))
        precondition(
            received.count == request.encryptedBytes, "\(received.count) bytes, not as announced")
        precondition(
            sent.suffix(4).elementsEqual(received.withUnsafeBytes(CRC32C.of).bigEndianBytes),
            "wrong CRC-32C")
        let isStored = model.state.withLock { model in
            guard !model.tombstones.contains(request.chunk) else { return false }
            model.nodes[node]?.chunks[request.chunk] = received
            model.nodes[node]?.owners[request.chunk] = request.owner
            model.nodes[node]?.slots[request.chunk] = request.fragment?.slot
            return true
        }
        let reply: @Sendable () -> Void = { self.over(isStored ? .acked : .refused(.deleted)) }
        if model.state.withLock({ $0.heldAcks?.append(reply) }) == nil { reply() }
    }

    func onWritable(_ body: @escaping @Sendable () -> Void) {
        let isNow = state.withLock { state in
            if state.isOver ? state.hasReplied : state.queuedBytes == 0 { return true }
            state.writable = body
            return false
        }
        if isNow { Task { body() } }
    }

    func cancel() { over(.cancelled) }

    private func over(_ reply: ChunkWriteReply) {
        let isFirst = state.withLock { state in
            guard !state.isOver else { return false }
            state.isOver = true
            count(held: -state.queuedBytes)
            state.queue = []
            state.queuedBytes = 0
            return true
        }
        guard isFirst else { return }
        Task {
            self.onReply(reply)
            let waiting = self.state.withLock { state in
                state.hasReplied = true
                return state.writable.take()
            }
            waiting?()
        }
    }
}
