import Core
import NIOCore

/// The dependencies and shared state that all chunk writes of an ``ObjectService`` use.
struct ChunkWriteContext: Sendable {
    let cluster: any ClusterStateClient
    let chunks: any ChunkClient
    let clocks: any Clocks
    let random: Randomness
    /// The nodes on which a request has just failed.
    let avoided: AvoidedNodes
    /// Checks the timeouts of the writes in flight.
    let writeMonitor: WriteMonitor
    /// Runs the timer for those checks, and tracks the slow nodes.
    let stragglers: StragglerMonitor
    let budget: MemoryBudget
    let chunkClock = ChunkClock()
    let counters = ErasureCounters()

    var isClusterFull: Bool {
        var random = random
        let snapshot = cluster.snapshot
        return PartitionChoice.isClusterFull(snapshot)
            && PartitionChoice.choose(snapshot, avoiding: [], random: &random) == nil
    }

    /// Waits while the cluster is full and the undo history is giving up space, so that the history
    /// does not make a write fail.
    func waitForEviction() async throws {
        for _ in 0..<ObjectStoreLimits.evictionPollsMax {
            guard cluster.snapshot.canEvictChunks, isClusterFull else { return }
            try await clocks.sleep(for: ObjectStoreLimits.fullReportPause)
        }
    }

    /// Deletes chunks that will never be referenced, with the requests batched per node.
    func discard(_ unreferenced: [(id: ChunkID, nodes: [NodeID])]) {
        var byNode: [NodeID: [ChunkID]] = [:]
        for chunk in unreferenced {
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

/// Writes one chunk: chooses a partition (a group of chunks that share their storage nodes), and
/// streams copies or fragments to its nodes. If the write quorum is lost while all bytes sent so
/// far are still buffered, it resends them to another partition under a new chunk id. Used by one
/// task.
struct ChunkUpload {
    /// One attempt to write the chunk, under one id and in one partition.
    private struct Attempt {
        let fanOut: ChunkFanOut
        let nodes: [NodeID]
        var encoding: ChunkEncoding
        /// The chunk is written as copies although it should be erasure-coded.
        var isFallback: Bool

        mutating func send(_ bytes: ByteBuffer, end: Bool) async throws -> ChunkFanOut.Decision? {
            try await fanOut.send(encoding.streams(for: bytes, end: end), end: end)
        }
    }

    private let writing: ChunkWriteContext
    private let encryptedBytes: Int
    /// The encrypted ``OwnerRecord``, which identifies the chunk's object.
    private let owner: [UInt8]
    private let layout: ChunkLayout
    private var attempt: Attempt
    /// The bytes sent so far, for a retry; `nil` once they exceed the limit or the chunk is
    /// durable.
    private var retryBuffer: [ByteBuffer]? = []
    private var sentBytes = 0
    private var isEnded = false
    private var attempts = 1

    private(set) var chunk: ChunkID
    var nodes: [NodeID] { attempt.nodes }
    /// Whether the current attempt has reached or lost its write quorum.
    var isDecided: Bool { fanOut.isDecided }
    private var fanOut: ChunkFanOut { attempt.fanOut }

    init(
        _ writing: ChunkWriteContext, encryptedBytes: Int, owner: [UInt8], layout: ChunkLayout
    ) throws(ObjectStoreError) {
        precondition(encryptedBytes > 0 && encryptedBytes <= Limits.encryptedChunkBytesMax)
        self.writing = writing
        self.encryptedBytes = encryptedBytes
        self.owner = owner
        self.layout = layout
        attempt = try Self.begin(writing, encryptedBytes: encryptedBytes, owner: owner, layout)
        chunk = attempt.fanOut.chunk
    }

    private static func begin(
        _ writing: ChunkWriteContext, encryptedBytes: Int, owner: [UInt8], _ layout: ChunkLayout
    ) throws(ObjectStoreError) -> Attempt {
        let now = writing.clocks.monotonic
        var snapshot: ClusterSnapshot = writing.cluster.snapshot
        // Only a conversion (a background rewrite in another layout) demands an exact layout. It
        // must not use nodes that are low on space.
        if case .exactly = layout {
            for (node, health) in snapshot.health where !health.acceptsConversion {
                snapshot.health[node]?.acceptsWrites = false
            }
        }
        var random = writing.random
        let slowNodes = writing.stragglers.slowNodes
        let (choice, stripes) = try choose(
            layout, encryptedBytes: encryptedBytes, snapshot,
            avoiding: writing.avoided.current(now: now).union(slowNodes.stalled(now: now)),
            slow: slowNodes.slow(now: now), random: &random)
        let chunk = ChunkID(
            partition: choice.partition,
            createdAt: writing.chunkClock.creationTime(at: writing.clocks.wall), using: &random)
        let fanOut = ChunkFanOut(
            of: chunk, choice: choice, clocks: writing.clocks, avoided: writing.avoided,
            slowNodes: slowNodes, roundTrips: writing.chunks.roundTripMilliseconds)
        writing.writeMonitor.add(fanOut)
        writing.stragglers.startTimer()
        let deadline = MonotonicTime(
            milliseconds: now.milliseconds + ObjectStoreLimits.chunkWriteTimeout)
        fanOut.start(client: writing.chunks) { slot in
            ChunkWriteRequest(
                chunk: chunk, encryptedBytes: stripes?.fragmentBytes(of: slot) ?? encryptedBytes,
                owner: owner, epoch: snapshot.epoch, deadline: deadline,
                fragment: stripes.map { FragmentInfo(slot: slot, chunkBytes: $0.chunkBytes) })
        }
        return Attempt(
            fanOut: fanOut, nodes: choice.replicas,
            encoding: ChunkEncoding(stripes),
            isFallback: stripes == nil
                && layout.stripes(encryptedBytes: encryptedBytes) != nil)
    }

    /// - Parameters:
    ///   - avoiding: Nodes that have just failed or stopped acknowledging writes.
    ///   - slow: Avoided only where that changes neither the layout nor the redundancy.
    /// - Returns: The partition, and the chunk's division into fragments, or `nil` for copies.
    private static func choose(
        _ layout: ChunkLayout, encryptedBytes: Int, _ snapshot: ClusterSnapshot,
        avoiding: Set<NodeID>, slow: Set<NodeID>, random: inout Randomness
    ) throws(ObjectStoreError) -> (PartitionChoice, StripeLayout?) {
        let stripes = layout.stripes(encryptedBytes: encryptedBytes)
        if !slow.isSubset(of: avoiding) {
            let all = avoiding.union(slow)
            let choice =
                if let stripes {
                    PartitionChoice.choose(
                        stripes.profile, snapshot, avoiding: all, random: &random)
                } else {
                    PartitionChoice.choose(snapshot, avoiding: all, random: &random)
                }
            if let choice, all.isDisjoint(with: choice.replicas) { return (choice, stripes) }
        }
        if let stripes {
            let profile = stripes.profile
            if let choice = PartitionChoice.choose(
                profile, snapshot, avoiding: avoiding, random: &random)
            {
                return (choice, stripes)
            }
            if case .exactly = layout {
                throw .slowDown(
                    "no \(profile) partition has \(profile.width) storage nodes that accept writes")
            }
        }
        guard let choice = PartitionChoice.choose(snapshot, avoiding: avoiding, random: &random)
        else {
            throw .slowDown(
                PartitionChoice.isClusterFull(snapshot)
                    ? .clusterFull
                    : "no partition has a write quorum of storage nodes that accept writes")
        }
        return (choice, nil)
    }

    /// Sends whole blocks, and waits until the nodes can take more.
    mutating func send(_ bytes: ByteBuffer, end: Bool) async throws {
        precondition(!isEnded, "nothing comes after the end")
        sentBytes += bytes.readableBytes
        if sentBytes > ObjectStoreLimits.retryBufferBytesMax(for: chunk.profile) {
            retryBuffer = nil
        }
        retryBuffer?.append(bytes)
        isEnded = end
        if case .lost(let why) = try await attempt.send(bytes, end: end) {
            try await resend(why)
        }
    }

    /// Waits until a write quorum has stored the chunk, and retries elsewhere if necessary.
    ///
    /// - Returns: The nodes that did not acknowledge it.
    mutating func waitForQuorum() async throws -> [NodeID] {
        precondition(isEnded, "the chunk was sent")
        while true {
            switch try await fanOut.decision() {
            case .committed(let missing):
                writing.writeMonitor.finish(fanOut)
                retryBuffer = nil
                if chunk.profile != nil {
                    writing.counters.count { $0.codedChunks += 1 }
                } else if attempt.isFallback {
                    writing.counters.count { $0.fallbackChunks += 1 }
                }
                return missing
            case .lost(let why): try await resend(why)
            }
        }
    }

    private mutating func resend(_ reason: String) async throws {
        var reason = reason
        attempts: while true {
            guard let retryBuffer else {
                throw try await failure("no write quorum for a chunk: \(reason)")
            }
            guard attempts < ObjectStoreLimits.chunkAttemptsMax else {
                throw try await failure(
                    "no write quorum for a chunk after \(attempts) attempts: \(reason)")
            }
            attempts += 1
            if writing.cluster.snapshot.canEvictChunks, !fanOut.fullNodes.isEmpty {
                try await waitForFullReports()
            }
            discard()
            try await writing.waitForEviction()
            var layout = layout
            // The last attempt needs only a write quorum of copies.
            if attempts == ObjectStoreLimits.chunkAttemptsMax, case .preferring = layout {
                layout = .preferring(nil)
            }
            let wasCoded = attempt.isFallback || fanOut.chunk.profile != nil
            attempt = try Self.begin(writing, encryptedBytes: encryptedBytes, owner: owner, layout)
            if wasCoded { attempt.isFallback = fanOut.chunk.profile == nil }
            chunk = fanOut.chunk
            for (index, bytes) in retryBuffer.enumerated() {
                let end = isEnded && index == retryBuffer.count - 1
                if case .lost(let why) = try await attempt.send(bytes, end: end) {
                    reason = why
                    continue attempts
                }
            }
            return
        }
    }

    /// The error for a last attempt that lost its quorum.
    ///
    /// Nodes can fill up between two heartbeats. If any refused the chunk as full, this waits for
    /// their next heartbeats, which show whether the whole cluster is full. The error then agrees
    /// with `dstnode status`.
    private func failure(_ reason: String) async throws -> ObjectStoreError {
        guard !fanOut.fullNodes.isEmpty else { return .slowDown(.other(reason)) }
        try await waitForFullReports()
        return .slowDown(writing.isClusterFull ? .clusterFull : .other(reason))
    }

    private func waitForFullReports() async throws {
        let full = fanOut.fullNodes
        for _ in 0..<ObjectStoreLimits.fullReportPollsMax {
            let health = writing.cluster.snapshot.health
            guard full.contains(where: { health[$0]?.acceptsWrites == true }) else { break }
            try await writing.clocks.sleep(for: ObjectStoreLimits.fullReportPause)
        }
    }

    /// Cancels the write and deletes the copies of a chunk that will never be referenced.
    /// Idempotent.
    func discard() {
        writing.writeMonitor.remove(fanOut)
        fanOut.cancel()
        writing.chunks.discard([chunk], on: nodes)
    }
}
