import Core
import Messages
import NIOCore
import Placement

// The interfaces through which `ObjectService` reaches the catalogue, the cluster state and the
// storage nodes. The gateway implements them over RPC, and tests implement them in memory.

/// Sends commands and linearizable queries to the catalogue, the cluster's metadata. It consists of
/// ranges, each a Raft group: a call with `bucket` goes to the range with that bucket's objects,
/// and one with `system` to the range with the nodes, buckets and keys. An implementation finds the
/// range and its leader, and retries a command under the same id until the deadline.
package protocol CatalogueClient: Sendable {
    func propose(
        _ command: ProtoRangeCommand, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResult
    func query(
        _ query: ProtoRangeQuery, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResponse
    func propose(
        system command: ProtoSystemCommand, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResult
    func query(
        system query: ProtoSystemQuery, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResponse
}

package enum CatalogueClientError: Error, Hashable, Sendable {
    /// The command was not applied and never will be: no leader, no connection, or overload. It is
    /// safe to retry.
    case unavailable(SlowDownCause)
    /// The command may have been applied, or may still be applied later.
    case uncertain(String)
}

/// The gateway's cached view of the cluster, kept current by the watch (a long poll of the system
/// range).
package protocol ClusterStateClient: Sendable {
    /// The latest state. Must be cheap: each operation reads it once or twice.
    var snapshot: ClusterSnapshot { get }
    /// The cached bucket, which may be stale. The bucket's range is authoritative.
    func bucket(named name: String) -> BucketInfo?
}

/// The cluster map and the nodes' health at one moment. Cheap to copy. The map assigns each
/// partition (a group of chunks) to storage nodes, and its version is the epoch.
package struct ClusterSnapshot: PartitionMap, Sendable {
    package struct Health: Hashable, Sendable {
        package enum State: Int, Sendable, Comparable {
            case up, suspect, down
            package static func < (left: Self, right: Self) -> Bool {
                left.rawValue < right.rawValue
            }
        }
        package var state: State
        /// The node accepts new chunks: it is a member, and is not draining, stopping, read-only or
        /// full.
        package var acceptsWrites: Bool
        package var isSameZone: Bool
        /// Runs in this gateway's process.
        package var isLocal = false
        /// The node was removed from the cluster permanently, so its copies will not return.
        package var hasLeft: Bool
        /// Would accept writes if it had free space.
        package var isFull: Bool
        /// The node has enough free space to receive chunks from a conversion, the background job
        /// that rewrites stored chunks as copies or with another erasure code
        /// (``DiskUse/acceptsConversion``).
        package var acceptsConversion: Bool = true
        package init(
            state: State, acceptsWrites: Bool, isSameZone: Bool = false, hasLeft: Bool = false,
            isFull: Bool = false
        ) {
            self.state = state
            self.acceptsWrites = acceptsWrites
            self.isSameZone = isSameZone
            self.hasLeft = hasLeft
            self.isFull = isFull
        }
    }
    package var epoch: Epoch
    package var replicationFactor: Int
    /// The placement of replicated chunks: ``PartitionID/count`` entries, indexed by partition
    /// number. Empty before the map exists.
    package var partitions: [PartitionPlace]
    /// The placement of erasure-coded chunks, for each profile (an erasure code, K+M).
    package var codedPartitions: [ErasureProfile: [PartitionPlace]] = [:]
    /// The cluster's default profile for large chunks; `nil` means full copies.
    package var erasureProfile: ErasureProfile?
    /// Per-bucket overrides of ``erasureProfile``.
    package var bucketProfiles: [BucketID: ErasureProfile?] = [:]
    package var health: [NodeID: Health]
    /// The catalogue, including the map, was restored from an older state. Partitions may have
    /// moved after that state, so their chunks can be on nodes that the map does not list.
    package var wasRestored = false
    /// The undo history has chunks to give up, so full storage nodes will soon have space again.
    package var canEvictChunks = false
    /// By name, without the built-in user.
    package var users: [String: ProtoUser] = [:]

    package init(
        epoch: Epoch, replicationFactor: Int, partitions: [PartitionPlace],
        health: [NodeID: Health]
    ) {
        precondition(partitions.isEmpty || partitions.count == PartitionID.count)
        self.epoch = epoch
        self.replicationFactor = replicationFactor
        self.partitions = partitions
        self.health = health
    }

    /// How the bucket's large chunks should be stored; `nil`: as copies.
    package func erasureProfile(of bucket: BucketID) -> ErasureProfile? {
        bucketProfiles[bucket] ?? erasureProfile
    }
}

/// Reads, writes and deletes chunks on storage nodes.
///
/// It uses callbacks so that a small object needs no extra task. Each callback is called exactly
/// once, on any thread, and never from within the call that registers it.
package protocol ChunkClient: Sendable {
    /// Starts writing one chunk to one node. The encrypted bytes follow on the returned stream.
    ///
    /// - Parameter onReply: Receives the node's response, or the reason why there is none.
    func write(
        _ request: ChunkWriteRequest, to node: NodeID,
        onReply: @escaping @Sendable (ChunkWriteReply) -> Void
    ) -> any ChunkWriteStream

    /// Reads at most ``ObjectStoreLimits/fetchBlocksMax`` encrypted blocks from one node.
    ///
    /// - Parameter onDone: Receives the bytes that arrived, even if the fetch failed partway.
    func fetch(
        _ request: ChunkFetchRequest, from node: NodeID,
        onDone: @escaping @Sendable (ChunkFetchReply) -> Void
    ) -> any ChunkFetch

    /// Asks the node to load blocks of its copy or fragment from its disk, because fetches of them
    /// will follow. It is only a hint, and has no response.
    func readAhead(_ blocks: Range<Int>, of chunk: ChunkID, on node: NodeID)

    /// Deletes at most ``ObjectStoreLimits/discardedMax`` unreferenced chunks on these nodes. Best
    /// effort: the work runs in the background and is bounded.
    func discard(_ chunks: [ChunkID], on nodes: [NodeID])

    /// Logs that the node's copy is missing or corrupt, and requests its repair from `sources`.
    /// Best effort: the work runs in the background and is bounded.
    func report(badCopyOf chunk: ChunkID, on node: NodeID, goodSources sources: [NodeID])

    /// The round-trip time to each node for which it has been measured.
    var roundTripMilliseconds: [NodeID: Int] { get }
}

extension ChunkClient {
    package var roundTripMilliseconds: [NodeID: Int] { [:] }
    package func readAhead(_ blocks: Range<Int>, of chunk: ChunkID, on node: NodeID) {}
}

package struct ChunkWriteRequest: Sendable {
    package let chunk: ChunkID
    package let encryptedBytes: Int
    /// The chunk's encrypted ``OwnerRecord``.
    package let owner: [UInt8]
    /// The version of the cluster map by which the writer chose the node.
    package let epoch: Epoch
    /// Covers the whole write, including the time that a slow client takes to send the bytes.
    package let deadline: MonotonicTime
    /// Set for an erasure-coded chunk. The length and the checksum are then the fragment's.
    package let fragment: FragmentInfo?

    package init(
        chunk: ChunkID, encryptedBytes: Int, owner: [UInt8], epoch: Epoch, deadline: MonotonicTime,
        fragment: FragmentInfo? = nil
    ) {
        self.fragment = fragment
        self.chunk = chunk
        self.encryptedBytes = encryptedBytes
        self.owner = owner
        self.epoch = epoch
        self.deadline = deadline
    }
}

package enum ChunkWriteReply: Hashable, Sendable {
    /// The chunk is on stable storage.
    case acked
    /// The node did not store the chunk: it is full or stopping, its disk failed, or the epoch is
    /// stale.
    case refused(ProtoChunkStatus)
    /// No response arrived, so the node may or may not have the chunk.
    case lost(String)
    /// The writer cancelled the stream, which says nothing about the node's health.
    case cancelled
}

/// Streams the bytes of one chunk to one node. Thread-safe, but there must be only one writer.
package protocol ChunkWriteStream: Sendable {
    /// Queues encrypted bytes without waiting.
    ///
    /// - Returns: `false` if the queue is full; the caller then waits for ``onWritable(_:)``.
    func enqueue(_ bytes: ByteBuffer, end: Bool) -> Bool
    /// Calls `body` once, when the queue has space again or the stream has ended.
    func onWritable(_ body: @escaping @Sendable () -> Void)
    /// Aborts the write, and the node drops the partial chunk. No effect after the stream has
    /// ended.
    func cancel()
}

package struct ChunkFetchRequest: Sendable {
    package let chunk: ChunkID
    /// For an erasure-coded chunk, the fragment to read. `blocks` then counts within that fragment.
    package let slot: Int?
    package let blocks: Range<Int>
    package let deadline: MonotonicTime
    /// An implementation may pass all bytes to this closure as they arrive, in order and before it
    /// replies, instead of collecting them in ``ChunkFetchReply/pieces``. The closure must not
    /// block or retain them.
    package let receiver: (@Sendable (ByteBuffer) -> Void)?
    /// The reader verifies each block's AES-GCM tag itself. For a large fetch, the node may then
    /// skip its own checksums and, if `DIRECT_READS` is set, send the blocks (which are stored
    /// encrypted) on a separate connection without TLS. The request itself always uses TLS.
    package let verifiesTags: Bool

    package init(
        chunk: ChunkID, slot: Int? = nil, blocks: Range<Int>, deadline: MonotonicTime,
        verifiesTags: Bool = false, receiver: (@Sendable (ByteBuffer) -> Void)? = nil
    ) {
        self.verifiesTags = verifiesTags
        self.receiver = receiver
        self.chunk = chunk
        self.slot = slot
        self.blocks = blocks
        self.deadline = deadline
    }
}

package struct ChunkFetchReply: Sendable {
    /// Encrypted bytes from the first block on, in order, in pieces of any size.
    package let pieces: [ByteBuffer]
    /// `nil` if no failure was reported.
    package let failure: ChunkFetchFailure?
    /// The node skipped its checksums or sent the bytes without TLS, as
    /// ``ChunkFetchRequest/verifiesTags`` allows.
    package let isUnchecked: Bool
    package init(pieces: [ByteBuffer], failure: ChunkFetchFailure?, isUnchecked: Bool = false) {
        self.isUnchecked = isUnchecked
        self.pieces = pieces
        self.failure = failure
    }

    /// Whether an incomplete fetch may have been spoiled in transit, so that it proves nothing
    /// about the node or its copy. It is then repeated without ``ChunkFetchRequest/verifiesTags``.
    ///
    /// - Parameter hasWrongBlock: A received block failed the reader's check of its GCM tag.
    func isInconclusive(hasWrongBlock: Bool) -> Bool {
        isUnchecked && (hasWrongBlock || failure == nil)
    }
}

package enum ChunkFetchFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The node does not have the chunk. The reader tries another copy and requests a repair.
    case notFound
    /// The node's copy is corrupt. The reader tries another copy and requests a repair.
    case corrupt
    /// The node has a tombstone: the object was deleted after the lookup. No repair is requested.
    case deleted
    /// The node has the fragment of this slot instead of the requested one.
    case otherSlot(Int)
    /// No complete response arrived in time. The reader tries another copy.
    case unreachable(String)

    package var description: String {
        switch self {
        case .notFound: "no copy"
        case .corrupt: "corrupt"
        case .deleted: "deleted"
        case .otherSlot(let slot): "holds fragment \(slot)"
        case .unreachable(let reason): "unreachable (\(reason))"
        }
    }
}

/// A handle to a fetch in flight.
package protocol ChunkFetch: Sendable {
    /// Cancels the fetch. ``ChunkClient/fetch(_:from:onDone:)`` still calls its callback.
    func cancel()
}
