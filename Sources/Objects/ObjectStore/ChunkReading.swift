import Core
import Messages

/// What reading chunks needs of the service.
struct ChunkReading: Sendable {
    let cluster: any ClusterDoor
    let chunks: any ChunkDoor
    let clocks: any Clocks
    let random: Randomness
    let avoided: AvoidedNodes
    let stragglers: StragglerWatch
    let counters: ErasureCounters
    let keys: KeyRing
    /// Parts of a completed upload from the one that holds this byte.
    let parts:
        @Sendable (_ upload: UploadID, _ offset: Int) async throws(ObjectStoreError) ->
            [ProtoPart]
    /// Told of a chunk without a good copy. Returns why that could not be recorded.
    var recordDamage: (@Sendable (ProtoDamage, ChunkID) async -> String?)?
    /// Returns a cursor over the rest of a read, if conversion has replaced the chunk that failed.
    var relocate: (@Sendable (_ failed: ChunkID, _ rest: Range<Int>) async -> ReadCursor?)?
    var encryption = BodyEncryption.standard
    /// Blocks of chunks are returned whole and encrypted. Under a customer's key, only their node's
    /// checksums verify them.
    var keepsCiphertext = false

    /// Nodes that failed or were slow a moment ago.
    var avoidedNodes: Set<NodeID> {
        let now = clocks.monotonic
        let failed = avoided.current(now: now)
        let slow = stragglers.slowNodes.slow(now: now)
        return slow.isEmpty ? failed : failed.union(slow)
    }

    /// Starts a fetch whose bytes come with its reply.
    func fetch(
        _ chunk: ChunkID, slot: Int? = nil, blocks: Range<Int>, from node: NodeID
    ) -> PendingFetch {
        let deadline = MonotonicTime(
            milliseconds: clocks.monotonic.milliseconds + ObjectStoreLimits.fetch)
        return PendingFetch(
            ChunkFetchRequest(chunk: chunk, slot: slot, blocks: blocks, deadline: deadline),
            from: node, door: chunks)
    }

    /// Records the damage if `error` says that the chunk is damaged.
    ///
    /// - Returns: The error for the reader.
    func recording(
        _ damage: ProtoDamage, of chunk: ChunkID, _ error: ObjectStoreError
    ) async -> ObjectStoreError {
        guard case .damaged(let text) = error, let reason = await recordDamage?(damage, chunk)
        else { return error }
        return .damaged("\(text); the damage could not be recorded: \(reason)")
    }
}
