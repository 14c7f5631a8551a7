import Core

/// The limits and timeouts of the object operations. ``check()`` asserts how they relate. Times are
/// in milliseconds. A `tight` value applies only in simulation runs, to exercise the limit.
package enum ObjectStoreLimits {
    /// The most blocks that one fetch reads into memory, normally and while memory is scarce.
    package static var fetchBlocksMax: Int {
        ProcessOverrides.limit(16, tight: fetchBlocksLowMemory)
    }
    package static let fetchBlocksLowMemory = 4
    /// The blocks that are encrypted and sent as one piece.
    package static var sendBlocksMax: Int { ProcessOverrides.limit(4, tight: 1) }
    /// How much of an erasure-coded chunk is encoded before its fragments are sent.
    static var stripeBatchBytes: Int { 3 * sendBlocksMax * Limits.encryptedBlockBytes }
    /// The most chunks of one upload that are being sent or wait for their acknowledgements.
    static let chunksInFlightMax = 6
    /// How far beyond the current chunk the storage nodes read ahead of a download, at most, and as
    /// a multiple of what the client has taken so far. A client that leaves early thus wastes
    /// little.
    static let readAheadBytesMax = 2 * Limits.chunkBytesMax
    static let readAheadFactor = 4
    /// The send buffers that one upload keeps for reuse.
    package static var sendBuffersMax: Int { ProcessOverrides.limit(4, tight: 1) }
    /// The encrypted bytes of a chunk that are buffered for a retry in another partition. This
    /// exceeds a stream's window and queue, which can fill before a moving partition refuses the
    /// write.
    package static let retryBufferBytesMax = 2 << 20
    /// Each fragment has its own window, so more is sent before a refusal arrives.
    static func retryBufferBytesMax(for profile: ErasureProfile?) -> Int {
        profile == nil ? retryBufferBytesMax : 2 * retryBufferBytesMax
    }
    /// The most sets of K fragments that a read tries when reconstructed blocks fail verification.
    static let fragmentSetsMax = 32
    /// The most nodes that are probed at once for the fragment that they hold.
    static let surveyNodesMax = 32
    /// The most partitions that one chunk is sent to before the client gets SlowDown.
    package static let chunkAttemptsMax = 4
    /// The rounds over all copies of a chunk before a read fails, and the pause between them.
    package static let readRoundsMax = 3
    package static let readRoundPause: UInt64 = 200
    /// The random partitions that a write tries before it scans all of them.
    package static let partitionDrawsMax = 64
    /// The most attempts of a read-then-commit operation on an object that keeps changing.
    package static let conflictAttemptsMax = 8
    /// The most restarts of a read because a migration's source has replaced the object.
    static let readRestartsMax = 7
    /// The most keys in one DeleteObjects, and entries in one page of a listing.
    package static let pageEntriesMax = 1000
    /// The longest ETag. An MD5 in hex with a part count needs 38 bytes.
    package static let etagBytesMax = 64
    static let websiteRedirectBytesMax = 2 << 10
    /// From this size on, the quota and object lock are also checked before a body is read: one
    /// more catalogue read is then small beside the transfer.
    package static let earlyQuotaBytesMin = Limits.partBytesMin
    /// The most measurements of an account's usage for one write, while other writes compete for
    /// the rest of its quota, and the pause between them.
    static let quotaAttemptsMax = 200
    static let quotaPause: UInt64 = 25
    /// How often, and with what pause, a refused write polls for a full node's next heartbeat.
    static let fullReportPollsMax = 30
    static let fullReportPause = Duration.milliseconds(100)
    /// Pauses of that length for which a write waits while the undo history gives up space.
    static let evictionPollsMax = 200
    /// A command of an undo ends with the step that reaches this size.
    static let undoCommandBytes = 512 << 10
    /// An undo aborts the hidden upload of an earlier run that began this long ago.
    static let undoUploadMilliseconds: Int64 = 60 * 60 * 1000
    /// The most concurrent queries of one usage measurement.
    static let usageQueriesMax = 16
    /// The size of one delete command's targets, so that the command fits a log entry of 1 MiB.
    static let deleteTargetsBytesMax = (1 << 20) - (4 << 10)
    /// The parts that the completion of an upload reads in one query.
    static var partsPerPage: Int { ProcessOverrides.limit(pageEntriesMax, tight: 2) }
    /// The parts that a reader looks up in one query.
    package static var readPartsMax: Int { ProcessOverrides.limit(100, tight: 1) }
    /// The most chunks in one discard request to a node.
    package static var discardedMax: Int { ProcessOverrides.limit(1000, tight: 1) }
    package static let bucketPageMax = 10_000
    /// The uploads that DeleteBucket aborts before it tries again to fence the bucket (close it for
    /// writes), and its total time limit. After that the client must retry, because many clients
    /// time out after a minute.
    static var uploadsPerFence: Int { ProcessOverrides.limit(100, tight: 5) }
    static let bucketFenceTimeout: UInt64 = 20_000

    /// How long a write waits for stragglers: the nodes that have not replied when a write quorum
    /// has.
    package static let writeGrace: UInt64 = 2_000
    /// The shorter wait for a straggler that acknowledges no other write either: this long, or
    /// ``hedgeFactor`` times what the quorum took. ``stalledWait`` applies instead if the node has
    /// stalled: a recent write went on without it, and it has acknowledged none since.
    static let stragglerWait: UInt64 = 250
    static let stalledWait: UInt64 = 25
    /// The wait for such a node when its flow-control window is closed. It is longer, because that
    /// copy is then cancelled.
    static let windowWait: UInt64 = 1_000
    /// The most committed chunks whose stragglers may finish their grace period in the background.
    /// Further ones are cancelled, because their send queues are outside the memory budget.
    static let lingeringWritesMax = 16
    /// How long it is remembered that a node was late.
    static let slowHistory: UInt64 = 15_000
    /// Replaces ``avoidanceDuration`` for a node that stays slow: each retry of it delays a few
    /// requests.
    static let longAvoidanceDuration: UInt64 = 10_000
    /// A copy is abandoned if its window stays closed this long while a quorum makes progress.
    package static let writeStallTimeout: UInt64 = 3_000
    /// The same timeout when too few copies make progress for a quorum.
    package static let quorumStallTimeout: UInt64 = 30_000
    /// The timeout from the last byte to the acknowledgement.
    package static let writeAckTimeout: UInt64 = 10_000
    /// The timeout for a whole chunk, including a slow client's sending. With the shortest chunks,
    /// it allows 1.2 KB/s.
    package static let chunkWriteTimeout: UInt64 = 15 * 60_000
    /// The target duration of one chunk. A slow client's chunks are shortened to meet it, down to
    /// ``chunkBytesMin``.
    package static let chunkWriteTarget: UInt64 = 60_000
    package static let chunkBytesMin = 1 << 20
    /// The timeout of one fetch from one node.
    package static let fetchTimeout: UInt64 = 4_000
    /// A fetch counts as slow once it has taken both `hedgeMin` and `hedgeFactor` times as long as
    /// comparable fetches. A fragment fetch with nothing to compare to gets `hedgeFactor` times
    /// `hedgeMin`.
    static let hedgeMin: UInt64 = 150
    static let hedgeFactor: UInt64 = 4
    /// How long a read searches nodes other than the replica nodes. The last fetch may add
    /// ``fetchTimeout``.
    package static let copySearchTimeout: UInt64 = 6_000
    /// The timeout of one catalogue command or query, including retries.
    package static let catalogueTimeout: UInt64 = 10_000
    /// How long other nodes are preferred to one whose request has failed.
    package static let avoidanceDuration: UInt64 = 3_000
    /// How often transfers in flight are checked for stragglers.
    static let stragglerCheckInterval: UInt64 = 50
    /// How often requests that wait for memory are checked.
    package static let memoryCheckInterval: UInt64 = 100
    /// The same period while no memory is in use. It is too short for a new request to reach its
    /// timeout.
    static let idleMemoryCheckInterval = memoryWaitTimeout / 5

    /// The default memory budget of a gateway.
    package static let memoryBytesMax = 192 << 20
    /// The budget divided by this is reserved for small requests.
    package static let smallRequestDivisor = 8
    /// The largest reservation that counts as small: that of a 128 KiB body.
    package static let smallStreamBytesMax = 256 << 10
    /// The most requests in each of the two memory queues. Each one's client may already have sent
    /// about 100 KiB. Further requests get SlowDown at once, and queued ones after
    /// ``memoryWaitTimeout``.
    package static var memoryWaitersMax: Int { ProcessOverrides.limit(128, tight: 1) }
    package static let memoryWaitTimeout: UInt64 = 5_000
    /// The memory reserved for one upload. The module page derives these sizes under "Memory".
    package static let putStreamBytes = 3 << 20
    /// The extra memory for an erasure-coded upload, which buffers more for a retry and has a send
    /// queue for each fragment.
    static func putStreamExtraBytes(for profile: ErasureProfile?) -> Int {
        profile.map { $0.width * (512 << 10) } ?? 0
    }
    /// Includes the buffer that reads one chunk ahead, which grows to the next power of two.
    static let putStreamBytesUnknownLength = putStreamBytes + 2 * chunkBytesMin
    package static let getStreamBytes = 3 << 20
    package static let getStreamBytesLowMemory = 1 << 20
    package static let smallStreamBytesMin = 64 << 10

    package static func check() {
        precondition(fetchBlocksLowMemory >= 1 && fetchBlocksLowMemory <= fetchBlocksMax)
        precondition(
            Limits.chunkBytesMax % (fetchBlocksMax * Limits.blockBytes) == 0,
            "the chunk size limit must be a multiple of the fetch size")
        precondition(
            Limits.chunkBytesMax % (sendBlocksMax * Limits.blockBytes) == 0,
            "the chunk size limit must be a multiple of the send piece size")
        precondition(
            sendBlocksMax * Limits.encryptedBlockBytes <= retryBufferBytesMax,
            "the first piece of a chunk must fit in the retry buffer")
        precondition(
            chunkBytesMin >= sendBlocksMax * Limits.blockBytes
                && Limits.chunkBytesMax % chunkBytesMin == 0,
            "the minimum chunk size must hold one piece and divide the maximum chunk size")
        precondition(
            chunkWriteTarget * 10 <= chunkWriteTimeout,
            "the chunk write timeout must be at least ten times the target duration")
        precondition(
            readRoundsMax >= 2,
            "a read needs two rounds, to try replica nodes before and after other nodes")
        precondition(
            fetchTimeout < copySearchTimeout,
            "the fetch timeout must be shorter than the copy search timeout")
        precondition(
            OwnerRecord.bytesMax <= Limits.ownerRecordBytesMax,
            "the longest owner record must fit the limit of storage nodes of every release")
        precondition(writeGrace < writeStallTimeout && writeStallTimeout < writeAckTimeout)
        precondition(stragglerWait < writeGrace && windowWait < writeStallTimeout)
        precondition(memoryBytesMax >= 32 * max(putStreamBytes, getStreamBytes))
        precondition(smallStreamBytesMin <= smallStreamBytesMax)
        precondition(
            smallStreamBytesMax < getStreamBytesLowMemory,
            "a streaming GET must reserve more memory than a small request")
    }
}
