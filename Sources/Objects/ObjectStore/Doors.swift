import Core
import Messages
import NIOCore
import Placement

// The narrow doors to the outside. Implemented over Wire by the gateway, in memory by tests.

/// Commands to and linearizable questions of the catalogue. The door finds the range and its leader
/// and repeats a command under its id until the deadline.
package protocol CatalogueDoor: Sendable {
    func propose(
        _ command: ProtoRangeCommand, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueDoorError) -> ProtoRangeResult
    func query(
        _ query: ProtoRangeQuery, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueDoorError) -> ProtoRangeAnswer
    func propose(
        system command: ProtoSystemCommand, deadline: MonotonicTime
    ) async throws(CatalogueDoorError) -> ProtoSystemResult
    func query(
        system query: ProtoSystemQuery, deadline: MonotonicTime
    ) async throws(CatalogueDoorError) -> ProtoSystemAnswer
}

package enum CatalogueDoorError: Error, Hashable, Sendable {
    /// Nothing was done, and will not be: no leader, no connection, overloaded. Try later.
    case unavailable(String)
    /// The command may have been applied, or may be yet.
    case uncertain(String)
}

/// What the gateway knows of the cluster by the watch.
package protocol ClusterDoor: Sendable {
    /// The latest state; cheap, asked for once or twice an operation.
    var snapshot: ClusterSnapshot { get }
    /// The bucket as last heard of. The range itself has the last word.
    func bucket(named name: String) -> BucketInfo?
}

/// One state of the cluster map and of the nodes' health. Copying costs a few references.
package struct ClusterSnapshot: PartitionMap, Sendable {
    package struct Health: Hashable, Sendable {
        package enum State: Int, Sendable, Comparable {
            case up, suspect, down
            package static func < (left: Self, right: Self) -> Bool {
                left.rawValue < right.rawValue
            }
        }
        package var state: State
        /// Takes new chunks: a member, not draining, stopping, read-only or full.
        package var acceptsWrites: Bool
        package var isSameZone: Bool
        /// Runs in this gateway's process.
        package var isLocal = false
        /// Was removed from the cluster: whatever it had does not come back.
        package var hasLeft: Bool
        /// Would accept writes if it had free space.
        package var isFull: Bool
        /// ``DiskUse/acceptsConversion``.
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
    /// ``PartitionID/count`` of them, by number; none before the map exists.
    package var partitions: [PartitionPlace]
    package var codedPartitions: [ErasureProfile: [PartitionPlace]] = [:]
    /// For large chunks; `nil`: copies.
    package var erasureProfile: ErasureProfile?
    /// The buckets that override it.
    package var bucketProfiles: [BucketID: ErasureProfile?] = [:]
    package var health: [NodeID: Health]
    /// The catalogue went on from an older state, and so did the map: partitions may have moved
    /// since, to nodes that it does not name for them.
    package var wasRestored = false
    /// Whether every storage node accepts a checksum after a chunk: since feature version 3.
    package var acceptsChecksums = false
    /// Whether the ranges know quotas: since feature version 3.
    package var hasQuotas = false
    /// Whether the ranges know versions, object lock and tags: since feature version 3. While this
    /// is `false`, another gateway may already use them.
    package var hasVersions = false
    /// Since feature version 5.
    package var hasStorageClasses = false
    /// Whether ``StripeLayout/smallChunkBytes`` are erasure-coded: since feature version 5.
    package var codesSmallChunks = false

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

/// Chunks on storage nodes. Callback forms, so that a small object costs no task: callbacks come on
/// any thread, never within the call itself, exactly once.
package protocol ChunkDoor: Sendable {
    /// Begins to write one chunk to one node; the sealed bytes follow on the stream.
    ///
    /// - Parameter onReply: the node's answer, or why there is none.
    func write(
        _ request: ChunkWriteRequest, to node: NodeID,
        onReply: @escaping @Sendable (ChunkWriteReply) -> Void
    ) -> any ChunkWriteStream

    /// Reads sealed blocks from one node into memory: at most ``ObjectStoreLimits/fetchBlocksMax``.
    ///
    /// - Parameter onDone: what came, also when it failed half-way.
    func fetch(
        _ request: ChunkFetchRequest, from node: NodeID,
        onDone: @escaping @Sendable (ChunkFetchReply) -> Void
    ) -> any ChunkFetch

    /// Deletes chunks that no object names, at most ``ObjectStoreLimits/discardedMax``, on these
    /// nodes: best effort, in the background, bounded.
    func discard(_ chunks: [ChunkID], on nodes: [NodeID])

    /// This node's copy is missing or corrupt: have it replaced from `sources`, and log it. Best
    /// effort, in the background, bounded.
    func report(badCopyOf chunk: ChunkID, on node: NodeID, goodSources sources: [NodeID])

    /// To the nodes for which it has been measured.
    var roundTripMilliseconds: [NodeID: Int] { get }
}

extension ChunkDoor {
    package var roundTripMilliseconds: [NodeID: Int] { [:] }
}

package struct ChunkWriteRequest: Sendable {
    package let chunk: ChunkID
    package let sealedBytes: Int
    package let owner: [UInt8]
    package let epoch: Epoch
    /// For the whole of it, a slow client's sending included.
    package let deadline: MonotonicTime
    /// The chunk's CRC-32C follows its bytes on the stream.
    package let isChecksummed: Bool
    /// Of an erasure-coded chunk. The length and the checksum are then the fragment's.
    package let fragment: FragmentInfo?

    package init(
        chunk: ChunkID, sealedBytes: Int, owner: [UInt8], epoch: Epoch, deadline: MonotonicTime,
        isChecksummed: Bool = false, fragment: FragmentInfo? = nil
    ) {
        self.fragment = fragment
        self.isChecksummed = isChecksummed
        self.chunk = chunk
        self.sealedBytes = sealedBytes
        self.owner = owner
        self.epoch = epoch
        self.deadline = deadline
    }
}

package enum ChunkWriteReply: Hashable, Sendable {
    /// On stable storage.
    case acked
    /// The node will not have it: full, stale epoch, stopping, a failed disk.
    case refused(ProtoChunkStatus)
    /// No answer: the node may or may not have it.
    case lost(String)
    /// The writer cancelled the stream, which says nothing about the node's health.
    case cancelled
}

/// The bytes of one chunk on their way to one node. Any thread; one writer.
package protocol ChunkWriteStream: Sendable {
    /// Queues sealed bytes without waiting.
    /// - Returns: `false` when enough is queued: stop until ``onWritable(_:)`` calls.
    func enqueue(_ bytes: ByteBuffer, end: Bool) -> Bool
    /// Calls `body` once, when there is room again or the stream is over.
    func onWritable(_ body: @escaping @Sendable () -> Void)
    /// Gives up; the node forgets what it has. No effect once it is over.
    func cancel()
}

package struct ChunkFetchRequest: Sendable {
    package let chunk: ChunkID
    /// Of an erasure-coded chunk: the fragment that is wanted. `blocks` are then the fragment's.
    package let slot: Int?
    package let blocks: Range<Int>
    package let deadline: MonotonicTime
    /// A door may pass all bytes to this as they arrive, in order and before it replies, instead of
    /// collecting them in ``ChunkFetchReply/pieces``. It must not block or retain them.
    package let receiver: (@Sendable (ByteBuffer) -> Void)?
    /// The receiver checks each block's tag, so the node may skip its checksums and TLS.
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
    /// Sealed bytes from the first block on, in order, in pieces of any size.
    package let pieces: [ByteBuffer]
    /// `nil`: all blocks came.
    package let failure: ChunkFetchFailure?
    /// The node skipped its checksums, or bytes travelled outside TLS.
    package let isUnchecked: Bool
    package init(pieces: [ByteBuffer], failure: ChunkFetchFailure?, isUnchecked: Bool = false) {
        self.isUnchecked = isUnchecked
        self.pieces = pieces
        self.failure = failure
    }

    /// Of an incomplete fetch: whether the node and its copy may be good, so that it is to be
    /// repeated without ``ChunkFetchRequest/verifiesTags``.
    func isInconclusive(hasWrongBlock: Bool) -> Bool {
        isUnchecked && (hasWrongBlock || failure == nil)
    }
}

package enum ChunkFetchFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// The node has no such chunk. It should: another copy is read, and this reported.
    case notFound
    /// The node says that its copy is corrupt. The same.
    case corrupt
    /// The node has a tombstone: the object is gone since it was looked up. Nothing is reported.
    case deleted
    /// The node has this fragment of the chunk, instead of the one that was asked for.
    case otherSlot(Int)
    /// No (complete) answer in time. Another copy is read.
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

/// A fetch under way.
package protocol ChunkFetch: Sendable {
    /// Its answer is no longer wanted. ``ChunkDoor/fetch(_:from:onDone:)`` still calls back.
    func cancel()
}
