import Core
import NIOCore

/// What writing chunks needs of the service.
struct ChunkWriting: Sendable {
    let cluster: any ClusterDoor
    let chunks: any ChunkDoor
    let clocks: any Clocks
    let random: Randomness
    let avoided: AvoidedNodes
    let watch: WriteWatch
    let chunkClock = ChunkClock()

    /// Nothing will name these chunks: one message a node.
    func discard(_ unnamed: [(id: ChunkID, nodes: [NodeID])]) {
        var byNode: [NodeID: [ChunkID]] = [:]
        for chunk in unnamed {
            for node in chunk.nodes { byNode[node, default: []].append(chunk.id) }
        }
        for (node, ids) in byNode {
            for start in stride(from: 0, to: ids.count, by: ObjectStoreLimits.discardedMax) {
                let end = min(start + ObjectStoreLimits.discardedMax, ids.count)
                chunks.discard(Array(ids[start..<end]), on: [node])
            }
        }
    }
}

/// One chunk being written, and written again to another partition as long as all that was sent of
/// it is still here. Used by one task.
struct ChunkUpload {
    private static let joinedBytesMax = Limits.sealedBlockBytes

    private let writing: ChunkWriting
    private let sealedBytes: Int
    private let owner: [UInt8]
    private var fanOut: ChunkFanOut
    private var kept: [ByteBuffer]? = []
    private var keptBytes = 0
    private var isEnded = false
    private var attempts = 1
    /// `nil` while storage nodes of release 0.1.0 may run.
    private var crc: CRC32C?
    private(set) var chunk: ChunkID
    private(set) var nodes: [NodeID]

    init(_ writing: ChunkWriting, sealedBytes: Int, owner: [UInt8]) throws(ObjectStoreError) {
        precondition(sealedBytes > 0 && sealedBytes <= Limits.sealedChunkBytesMax)
        self.writing = writing
        self.sealedBytes = sealedBytes
        self.owner = owner
        let isChecksummed = writing.cluster.snapshot.acceptsChecksums
        crc = isChecksummed ? CRC32C() : nil
        (fanOut, chunk, nodes) = try Self.begin(
            writing, sealedBytes: sealedBytes, owner: owner, isChecksummed: isChecksummed)
    }

    private static func begin(
        _ writing: ChunkWriting, sealedBytes: Int, owner: [UInt8], isChecksummed: Bool
    ) throws(ObjectStoreError) -> (ChunkFanOut, ChunkID, [NodeID]) {
        let now = writing.clocks.monotonic
        let snapshot = writing.cluster.snapshot
        var random = writing.random
        guard
            let choice = PartitionChoice.choose(
                snapshot, avoiding: writing.avoided.current(now: now), random: &random)
        else {
            throw .slowDown(
                PartitionChoice.isClusterFull(snapshot)
                    ? ObjectStoreError.clusterFull
                    : "no partition has a write quorum of storage nodes that accept writes")
        }
        let chunk = ChunkID(
            partition: choice.partition,
            born: writing.chunkClock.creationTime(at: writing.clocks.wall), using: &random)
        let fanOut = ChunkFanOut(
            of: chunk, choice: choice, clocks: writing.clocks, avoided: writing.avoided)
        writing.watch.add(fanOut)
        let deadline = MonotonicTime(
            milliseconds: now.milliseconds + ObjectStoreLimits.chunkWrite)
        fanOut.start(
            ChunkWriteRequest(
                chunk: chunk, sealedBytes: sealedBytes, owner: owner, epoch: snapshot.epoch,
                deadline: deadline, isChecksummed: isChecksummed),
            door: writing.chunks)
        return (fanOut, chunk, choice.replicas)
    }

    /// Sends a piece, and waits for room.
    mutating func send(_ bytes: ByteBuffer, end: Bool) async throws {
        bytes.withUnsafeReadableBytes { crc?.update($0) }
        keep(bytes.readableBytes)
        guard end, let crc else { return try await forward(bytes, end: end) }
        // Copying a small piece is cheaper than a frame of its own for the checksum.
        let isJoined = bytes.readableBytes <= Self.joinedBytesMax
        var last = ByteBufferAllocator().buffer(capacity: (isJoined ? bytes.readableBytes : 0) + 4)
        if isJoined {
            last.writeImmutableBuffer(bytes)
        } else {
            try await forward(bytes, end: false)
        }
        last.writeInteger(crc.value)
        try await forward(last, end: true)
    }

    private mutating func forward(_ bytes: ByteBuffer, end: Bool) async throws {
        precondition(!isEnded, "nothing comes after the end")
        kept?.append(bytes)
        isEnded = end
        if case .lost(let why) = try await fanOut.send(bytes, end: end) {
            try await sendAgain(why)
        }
    }

    private mutating func keep(_ count: Int) {
        keptBytes += count
        if keptBytes > ObjectStoreLimits.keptBytesMax { kept = nil }
    }

    /// Waits until the chunk is durable enough.
    ///
    /// - Returns: nodes that lack it.
    mutating func settle() async throws -> [NodeID] {
        precondition(isEnded, "the chunk was sent")
        while true {
            switch try await fanOut.decision() {
            case .committed(let missing):
                writing.watch.remove(fanOut)
                kept = nil
                return missing
            case .lost(let why): try await sendAgain(why)
            }
        }
    }

    private mutating func sendAgain(_ reason: String) async throws {
        var reason = reason
        attempts: while true {
            guard let kept else {
                throw ObjectStoreError.slowDown("no write quorum for a chunk: \(reason)")
            }
            guard attempts < ObjectStoreLimits.chunkAttemptsMax else {
                throw ObjectStoreError.slowDown(
                    "no write quorum for a chunk after \(attempts) attempts: \(reason)")
            }
            attempts += 1
            discard()
            let former = chunk
            (fanOut, chunk, nodes) = try Self.begin(
                writing, sealedBytes: sealedBytes, owner: owner, isChecksummed: crc != nil)
            if Mutation.isOn(.resendKeepsName) { chunk = former }
            for (index, bytes) in kept.enumerated() {
                let end = isEnded && index == kept.count - 1
                if case .lost(let why) = try await fanOut.send(bytes, end: end) {
                    reason = why
                    continue attempts
                }
            }
            return
        }
    }

    /// The chunk will not be named: its copies may go. Harmless if repeated.
    func discard() {
        writing.watch.remove(fanOut)
        fanOut.cancel()
        writing.chunks.discard([chunk], on: nodes)
    }
}
