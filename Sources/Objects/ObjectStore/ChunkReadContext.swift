import Core
import Messages

/// The dependencies and options of one read, which ``ObjectService`` passes to `BodyReader` and
/// `FragmentReader`.
struct ChunkReadContext: Sendable {
    let cluster: any ClusterStateClient
    let chunks: any ChunkClient
    let clocks: any Clocks
    let random: Randomness
    /// The nodes on which a request has just failed.
    let avoided: AvoidedNodes
    /// Abandons fetches that take much longer than usual.
    let stragglers: StragglerMonitor
    let counters: ErasureCounters
    let keys: KeyRing
    /// Looks up the parts of a completed upload, starting with the one that contains `offset`.
    let parts:
        @Sendable (_ upload: UploadID, _ offset: Int) async throws(ObjectStoreError) ->
            [ProtoPart]
    /// Records a chunk that has no good copy. Returns the error text if that fails.
    var recordDamage: (@Sendable (ProtoDamage, ChunkID) async -> String?)?
    /// Returns a cursor over the rest of a read, if the chunk that failed has been replaced by a
    /// conversion (a rewrite as copies or with another erasure code).
    var relocate: (@Sendable (_ failed: ChunkID, _ rest: Range<Int>) async -> ReadCursor?)?
    var encryption = BodyEncryption.standard
    /// Returns blocks whole and still encrypted. Blocks under a customer's key cannot be decrypted
    /// then, so only their node's checksums verify them.
    var keepsCiphertext = false
    /// How far beyond the current chunk the storage nodes read ahead; `nil` to send them no hints.
    var readAheadBytes: Int? = 0

    /// The nodes that recently failed or were slow.
    var avoidedNodes: Set<NodeID> {
        let now = clocks.monotonic
        let failed = avoided.current(now: now)
        let slow = stragglers.slowNodes.slow(now: now)
        return slow.isEmpty ? failed : failed.union(slow)
    }

    /// Starts a fetch whose bytes are collected in its reply.
    func fetch(
        _ chunk: ChunkID, slot: Int? = nil, blocks: Range<Int>, from node: NodeID
    ) -> PendingFetch {
        let deadline = MonotonicTime(
            milliseconds: clocks.monotonic.milliseconds + ObjectStoreLimits.fetchTimeout)
        return PendingFetch(
            ChunkFetchRequest(chunk: chunk, slot: slot, blocks: blocks, deadline: deadline),
            from: node, client: chunks)
    }

    /// Records the damage if `error` says that the chunk is damaged.
    ///
    /// - Returns: The error for the reader.
    func recordIfDamaged(
        _ damage: ProtoDamage, of chunk: ChunkID, _ error: ObjectStoreError
    ) async -> ObjectStoreError {
        guard case .damaged(let text) = error, let reason = await recordDamage?(damage, chunk)
        else { return error }
        return .damaged("\(text); the damage could not be recorded: \(reason)")
    }
}
