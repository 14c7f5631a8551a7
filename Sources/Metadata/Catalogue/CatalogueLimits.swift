import Core

/// Bounds of the catalogue's stores.
package enum CatalogueLimits {
    /// Timelines are times in milliseconds; revisions continue from them and must not overflow.
    package static let timelineMax: UInt64 = 1 << 52
    /// A repeated command is recognized for this long by the proposers' clocks; an older one is
    /// refused…
    package static let ledgerMilliseconds: Int64 = 10 * 60 * 1000
    /// …or for this many commands of the range, whichever is less.
    package static let ledgerCommandsMax = 1_000_000
    /// Commands between two prunings of the ledger.
    package static let ledgerBlock: Int64 = 256
    /// Proposers' clocks: 1970 to about the year 280,000.
    package static let timeMillisecondsMax: Int64 = 1 << 53

    /// Keys in one DeleteObjects, and entries in one response.
    package static let keysPerCommandMax = 1_000
    package static let entriesPerResponseMax = 1_000
    package static var partsWithBodiesPerAnswerMax: Int { ProcessOverrides.limit(100, tight: 1) }
    /// A response ends with the part that reaches this size: a hundred bodies of the most chunks
    /// would exceed a message, and the memory that their reader has reserved.
    package static let bodyBytesPerResponseMax = 64 << 10
    /// Chunks of one body: 640 for 5 GiB in whole chunks; a writer may have cut shorter ones.
    package static let chunksPerBodyMax = 8_192
    package static let missingCopiesMax = 64 * 1024
    /// Chunks in one row of the garbage queue, and in one batch of a removed upload (at least one
    /// part each).
    package static var chunksPerGarbageRowMax: Int { ProcessOverrides.limit(1_024, tight: 1) }
    /// Chunks in one response from the garbage queue, which has at least one row.
    package static let chunksPerGarbageResponseMax = 8_192
    /// S3: 2 KiB of user metadata, 8 KiB of headers; stored form.
    package static let headBytesMax = 32 << 10
    /// The key id, the encrypted key and the context of SSE-KMS, together.
    static let kmsBytesMax = 4 << 10
    /// As in S3.
    static let grantsPerObjectMax = 100
    static let tagsPerObjectMax = 10
    static let keptVersionsMax = 100
    static let retentionYearsMax = 100
    /// Key and value of a tag: S3's 128 and 256 characters, of up to four bytes.
    static let tagBytesMax = 4 * (128 + 256)
    /// How far a proposer's clock may be ahead of the leader's, in a bucket with object lock.
    package static let clockAheadMillisecondsMax: Int64 = 15 * 60 * 1000
    /// Rows that CountUsage may be asked to read, what each bucket adds to them, and the rows that
    /// SetQuota reads.
    static let usageRowsPerCommandMax = 10_000
    static let usageRowsPerBucket = 10
    static let usageRowsPerQuota = 2_000
    package static let uploadsPerRangeMax = 1_000_000
    /// Parts examined before a response about stale uploads ends. The current upload is always
    /// finished.
    package static var partsPerStaleAnswerMax: Int { ProcessOverrides.limit(10_000, tight: 1) }
    /// A serialized body up to this size is stored in the head's row. That covers most objects of
    /// one chunk.
    package static var bodyInHeadBytesMax: Int { ProcessOverrides.limit(256, tight: 16) }
    /// Keys, tags and inline bodies in one page of a walk.
    static let walkBytesPerResponseMax = 256 << 10
    /// Versions of a key that are searched for the completed upload that a repair concerns.
    static let versionsPerRepairMax = 100
    /// Rows of the undo history that one command drops.
    package static var historyRowsPerCommandMax: Int { ProcessOverrides.limit(1_000, tight: 2) }
    /// Keys or rows in one page of an undo's plan or listing. A plan ends with the step that
    /// reaches the size, so its steps fit one command.
    static var undoKeysPerPageMax: Int { ProcessOverrides.limit(1_000, tight: 2) }
    static let undoBytesPerPageMax: Int = 512 << 10
    /// With more delete markers above it, a version is restored by a copy.
    static let markersPerUndoStepMax: Int = 16
    static let undoRunsListedMax: Int = 10
    /// With the longest keys, they fill about a quarter of the largest command.
    package static let findingsPerCommandMax = 250
    /// Beyond these, a census counts what it finds, and a later one records it.
    package static let damagedPerRangeMax: Int64 = 100_000
    static let foundRepairsPerRangeMax: Int64 = 1_000_000

    /// Nodes the system range remembers, those that are removed or lost included.
    package static let nodeRowsMax = 2 * Limits.nodeCountMax
    /// A node that starts to follow the system range gets all of it in one message, which consists
    /// mostly of buckets, users and access keys.
    package static let bucketsMax = 50_000
    package static let bucketNameBytesMax = 63
    package static let accessKeysMax = 10_000
    package static let usersMax = 10_000
    /// Names that users have or had.
    package static let userNamesMax = 100_000
    /// One policy or other setting, and those of all buckets and keys together.
    package static let documentBytesMax = 256 << 10
    package static let allDocumentBytesMax = 256 << 20
    /// IAM entities, encoded: one, an account's, and the cluster's, which every gateway holds.
    package static let entityBytesMax = 256 << 10
    package static let accountEntityBytesMax = 8 << 20
    package static let allEntityBytesMax = 64 << 20
    /// What an entity counts at least, for the memory that it takes when decoded.
    static let entityBytesMin = 512
    package static let entitiesPerCommandMax = 1_000
    package static let entityDeletionsMax = 4_096
    static let revocationsMax: Int64 = 100_000
    /// A page of changes ends with the entity that reaches this size.
    static let entityPageBytes = 1 << 20
    /// A lifecycle configuration may be larger than other documents, to hold 1,000 rules.
    package static let lifecycleBytesMax = 768 << 10
    /// The serialized key ring, which is part of the whole state that a watch may carry.
    package static let keyRingBytesMax = 192 << 10
    package static let joinTokensMax = 1000
    /// Join tokens are listed for this long after they have expired.
    static let joinTokenKeptMilliseconds: Int64 = 30 * 86_400_000
    /// Records of backups, and how many of them may be of failed ones.
    package static let backupsMax = 1_000
    package static let failedBackupsMax = 5
    /// More than the records, because a pin outlives its record for a moment.
    static let garbagePinsMax = 2 * backupsMax
    static let backupIDBytesMax = 64
    /// A backup's target, or the reason why it failed.
    static let backupTextBytesMax = 1_024
    package static let rangesMax = 1_024
    package static let textBytesMax = 255
    /// Deletions kept for the change feed. A follower that is further behind gets the whole state.
    package static var deletionsMax: Int { ProcessOverrides.limit(4_096, tight: 2) }

    /// Page caches, filled as needed. A reader's is emptied by every commit, so it stays small.
    package static let writerCacheKiB = 32 << 10
    package static let readerCacheKiB = 4 << 10
    package static let readersMax = 4
    /// Beyond this many pages, `apply` itself checkpoints the write-ahead log, in case no other
    /// caller has.
    package static var writeAheadPagesMax: Int { ProcessOverrides.limit(32 << 10, tight: 64) }
    /// From this size, a file's write-ahead log is checkpointed concurrently with `apply`, each
    /// time that it has grown by so many pages.
    static var backgroundCheckpoints: (fileBytes: Int, pages: Int) {
        ProcessOverrides.limit((64 << 20, 8 << 10), tight: (0, 16))
    }
    /// Checkpoint passes that run concurrently with `apply`, before the final one that blocks it.
    static let checkpointPassesMax: Int = 4
    /// What a write-ahead log shrinks to after a long read has made it grow.
    static let writeAheadBytesKept: Int = 256 << 20
    /// Larger files are not read through at open; only their small tables are.
    package static let checkAtOpenBytesMax = 256 << 20
    /// A snapshot is synced as it is written: flushing gigabytes at once would hold up the syncs of
    /// the Raft log on the same disk for seconds.
    package static let snapshotUnsyncedBytesMax: Int = 8 << 20

    package static func check() {
        precondition(
            Limits.partBytesMax / Limits.chunkBytesMax <= chunksPerBodyMax,
            "the chunks of the largest part must fit in one body")
        precondition(
            Limits.inlineBytesMax > bodyInHeadBytesMax,
            "the limit on a body in the head's row must be below the inline object limit")
        precondition(
            ledgerCommandsMax > Int(ledgerBlock) * 2,
            "the ledger must hold more than two pruning intervals of commands")
        precondition(
            chunksPerGarbageRowMax <= chunksPerGarbageResponseMax,
            "a garbage queue row must fit in one response")
        precondition(
            nodeRowsMax >= Limits.nodeCountMax,
            "the node row limit must be at least the cluster's node limit")
    }
}
