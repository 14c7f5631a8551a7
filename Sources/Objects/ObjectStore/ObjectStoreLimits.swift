import Core

/// Limits of the operations on objects, and how they relate. Times in milliseconds.
package enum ObjectStoreLimits {
    /// Sealed blocks that one fetch brings into memory: at most, and while memory is scarce.
    package static var fetchBlocksMax: Int { ProcessDoors.limit(16, tight: fetchBlocksLean) }
    package static let fetchBlocksLean = 4
    /// Sealed blocks that are filled, sealed and sent as one piece.
    package static var sendBlocksMax: Int { ProcessDoors.limit(4, tight: 1) }
    /// Of an erasure-coded chunk: so much is encoded before its fragments are sent.
    static var stripeBatchBytes: Int { 3 * sendBlocksMax * Limits.sealedBlockBytes }
    /// Pieces of one upload that are kept for reuse.
    package static var sendBuffersMax: Int { ProcessDoors.limit(4, tight: 1) }
    /// Sealed bytes of a chunk kept so that it can be sent again to another partition. More than
    /// a stream's window and queue, which can fill before a moving partition refuses the write.
    package static let keptBytesMax = 2 << 20
    /// Fragments have a window each, so more is sent before a refusal arrives.
    static func keptBytesMax(for profile: ErasureProfile?) -> Int {
        profile == nil ? keptBytesMax : 2 * keptBytesMax
    }
    /// Sets of K fragments that a read tries when what it reconstructs fails verification.
    static let fragmentSetsMax = 32
    /// Nodes that are asked at once which fragment of a chunk they have.
    static let surveyNodesMax = 32
    /// Partitions that one chunk is sent to before the client is told to slow down.
    package static let chunkAttemptsMax = 4
    /// Rounds over all copies of a chunk before a read gives up, and the pause between them.
    package static let readRoundsMax = 3
    package static let readRoundPause: UInt64 = 200
    /// Random partitions looked at before all are.
    package static let partitionDrawsMax = 64
    /// Times that new metadata is tried for an object that changes meanwhile.
    package static let headAttemptsMax = 8
    /// Times that a read starts again because a migration's source has replaced its object.
    static let reopeningsMax = 7
    /// Keys in one DeleteObjects; entries in one page of a list.
    package static let pageEntriesMax = 1000
    /// An MD5 in hex and a part count need 38.
    package static let etagBytesMax = 64
    static let websiteRedirectBytesMax = 2 << 10
    /// From this size on, the quota and object lock are also checked before a body is read: one
    /// more catalogue read is then small beside the transfer.
    package static let earlyQuotaBytesMin = Limits.partBytesMin
    /// Measurements of an account's usage for one write, while other writes compete for the rest
    /// of its quota, and the pause between them.
    static let quotaAttemptsMax = 200
    static let quotaPause: UInt64 = 25
    /// How often, and with what pause, a refused write looks for a full node's next heartbeat.
    static let fullReportPollsMax = 30
    static let fullReportPause = Duration.milliseconds(100)
    /// Queries of one measurement that are in flight at once.
    static let usageQueriesMax = 16
    /// The targets of one delete command. With the rest of it, they fit a log entry of 1 MiB.
    static let deleteTargetsBytesMax = (1 << 20) - (4 << 10)
    /// Conditional deletes of one request that are in flight at once, before feature version 3.
    static let deletesInFlightMax = 128
    /// Parts that a completion looks at in one go.
    static var partsPerPage: Int { ProcessDoors.limit(pageEntriesMax, tight: 2) }
    /// Parts in one look-up of a multipart body.
    package static var readPartsMax: Int { ProcessDoors.limit(100, tight: 1) }
    /// Chunks that one node is told to forget in one message.
    package static var discardedMax: Int { ProcessDoors.limit(1000, tight: 1) }
    package static let bucketPageMax = 10_000
    /// Uploads that the deletion of a bucket aborts before it tries again, and how long it goes on:
    /// where that is not enough, the client asks again. Many give up after a minute.
    static var uploadsPerFence: Int { ProcessDoors.limit(100, tight: 5) }
    static let fence: UInt64 = 20_000

    /// What the stragglers get once a write quorum has acknowledged.
    package static let writeGrace: UInt64 = 2_000
    /// A client waits less for a node that acknowledges no write at all: this long, or
    /// ``hedgeFactor`` times what the quorum took; and less still if the node has stalled recently.
    static let stragglerWait: UInt64 = 250
    static let stalledWait: UInt64 = 25
    /// The same for such a node's closed window. It is longer, because that copy is cancelled.
    static let windowWait: UInt64 = 1_000
    /// Committed chunks whose stragglers may use up their grace; those of others are cancelled.
    /// Their send queues are outside the memory budget.
    static let lingeringWritesMax = 16
    /// How long it is remembered that a node was late.
    static let slowHistory: UInt64 = 15_000
    /// Replaces ``avoidance`` for a node that stays slow: each retry of it delays a few requests.
    static let longAvoidance: UInt64 = 10_000
    /// A copy whose window stays closed so long while a quorum goes on is given up.
    package static let writeStall: UInt64 = 3_000
    /// No progress on any copy.
    package static let writeStallAll: UInt64 = 30_000
    /// From the last byte to the acknowledgement.
    package static let writeAnswer: UInt64 = 10_000
    /// One chunk in all, a slow client's sending included: 1.2 KB/s in the shortest chunks.
    package static let chunkWrite: UInt64 = 15 * 60_000
    /// What a chunk should take: of a slow client's body, shorter ones are made, down to this.
    package static let chunkWriteWanted: UInt64 = 60_000
    package static let chunkBytesMin = 1 << 20
    /// One fetch from one copy.
    package static let fetch: UInt64 = 4_000
    /// A fetch is slow after this long, and after so many times what the fetches beside it took. A
    /// fetch of a fragment that has none beside it gets that multiple of the minimum.
    static let hedgeMin: UInt64 = 150
    static let hedgeFactor: UInt64 = 4
    /// Nodes that are no holders are asked for a copy so long; the last one may add ``fetch``.
    package static let copySearch: UInt64 = 6_000
    /// One command or question, retries by the door included.
    package static let catalogue: UInt64 = 10_000
    /// A node that failed to answer is left aside so long, where there are others.
    package static let avoidance: UInt64 = 3_000
    /// How often transfers in flight are checked for stragglers.
    static let stragglerWatch: UInt64 = 50
    /// How often requests that wait for memory are checked.
    package static let watch: UInt64 = 100
    /// The same while nothing is in flight: too short for a new operation to reach any timeout.
    static let idleWatch = memoryWait / 5

    /// Bytes that all operations of one gateway may hold at once, unless it is told otherwise.
    package static let memoryBytesMax = 192 << 20
    /// One part in so many of them is for small requests alone.
    package static let smallShare = 8
    /// What a small request counts at most: one for 128 KiB.
    package static let smallStreamBytesMax = 256 << 10
    /// Requests that wait for memory, at most, in each of the two lines: their clients may have
    /// sent some 100 KiB already. More are refused by SlowDown at once, and these after so long.
    package static var memoryWaitersMax: Int { ProcessDoors.limit(128, tight: 1) }
    package static let memoryWait: UInt64 = 5_000
    /// What one stream is counted as: see the module's page.
    package static let putStreamBytes = 3 << 20
    /// More for an erasure-coded stream: it keeps more, and each fragment has its own send queue.
    static func putStreamExtraBytes(for profile: ErasureProfile?) -> Int {
        profile.map { $0.width * (512 << 10) } ?? 0
    }
    /// With the buffer that reads a chunk ahead, which grows to the next power of two.
    static let putStreamBytesUnknownLength = putStreamBytes + 2 * chunkBytesMin
    package static let getStreamBytes = 3 << 20
    package static let getStreamBytesLean = 1 << 20
    package static let smallStreamBytesMin = 64 << 10

    package static func check() {
        precondition(fetchBlocksLean >= 1 && fetchBlocksLean <= fetchBlocksMax)
        precondition(
            Limits.chunkBytesMax % (fetchBlocksMax * Limits.blockBytes) == 0,
            "fetches divide a chunk")
        precondition(
            Limits.chunkBytesMax % (sendBlocksMax * Limits.blockBytes) == 0,
            "pieces divide a chunk")
        precondition(
            sendBlocksMax * Limits.sealedBlockBytes <= keptBytesMax,
            "the first piece of a chunk can be sent again")
        precondition(
            chunkBytesMin >= sendBlocksMax * Limits.blockBytes
                && Limits.chunkBytesMax % chunkBytesMin == 0, "a chunk holds its first piece")
        precondition(chunkWriteWanted * 10 <= chunkWrite, "a client may slow down meanwhile")
        precondition(readRoundsMax >= 2, "holders are asked before all other nodes, and after")
        precondition(fetch < copySearch, "one silent node does not end a search")
        precondition(
            OwnerRecord.bytesMax <= Limits.ownerRecordBytesMax,
            "storage nodes of every release accept the longest owner record")
        precondition(writeGrace < writeStall && writeStall < writeAnswer)
        precondition(stragglerWait < writeGrace && windowWait < writeStall)
        precondition(memoryBytesMax >= 32 * max(putStreamBytes, getStreamBytes))
        precondition(smallStreamBytesMin <= smallStreamBytesMax)
        precondition(smallStreamBytesMax < getStreamBytesLean, "no stream is small")
    }
}
