import Core

/// Sizes, counts and timeouts of backups.
package enum BackupLimits {
    /// Plaintext bytes of one authenticated block. Part of format 1.
    package static let blockBytes = 256 << 10
    static let encryptedBlockBytes = blockBytes + BlockCipher.tagBytes
    /// Blocks that one read of a target returns.
    static let blocksPerRead = 16
    /// Written bytes of a local file that are handed to the disk together.
    static let writebackBytes = 4 << 20
    static let manifestBytesMax = 1 << 20
    /// Of one range's snapshot, as between coordinators.
    static let snapshotBytesMax = 1 << 40
    /// The unit in which an incremental backup compares snapshots. Part of the format.
    static let pageBytes: Int = 4096
    /// Of one range. The manifest lists them all.
    static let layersMax: Int = 48
    /// Names in one directory of a target.
    static let entriesMax = 100_000
    static let locationBytesMax = 900

    /// Of one range.
    static let chunksMax = 1 << 32
    static let packsMax = Int(packDirectories) * entriesMax / 2
    /// The directories that a range's packs are spread over. Part of the format.
    static let packDirectories: UInt64 = 64
    /// A pack ends with the chunk that reaches either.
    static let packBytes = 64 << 20
    static let packChunksMax = 1_024
    /// Of one request for chunks.
    package static let batchBytes = Limits.chunkBytesMax
    package static let batchChunksMax = 256
    static let entriesPerRead = 32_768
    /// Unreadable chunks that a backup may omit.
    static let omittedMax = 10_000
    /// At most 40 KiB each.
    static let cachedIndexesMax = 1_024
    /// Concurrent operations on a target: small ones, reads of a batch, and listings.
    static let requestsAtOnce = 8
    static let readsAtOnce = 4
    static let listingsAtOnce = 4
    /// Packs that are retired before a pruner looks for claims again.
    static let prunedPerRound = 256
    static let reportedDamageMax = 20
    static let candidatesShownMax: Int = 10
    /// What the schedule reads back of each backup: blocks of the catalogue, and chunks of so many
    /// packs, up to a count and a size for each. Together at most 64 MiB, and one further chunk
    /// for each pack.
    static let sampleBlocks: Int = 128
    static let samplePacks: Int = 8
    static let sampleChunksPerPack: Int = 32
    static let sampleBytesPerPack: Int = 4 << 20
    /// The lowest rate limit, in bytes per second.
    package static let rateMin = 64 << 10

    /// For each step that ends a backup.
    static let cleanUpTimeout = Duration.seconds(15)
    static let requestTimeout = Duration.seconds(50)
    static let requestAttemptsMax = 4
    /// Doubles after each attempt.
    static let backoff = Backoff(from: .milliseconds(400), to: .milliseconds(1_600))

    /// For one operation on a directory target.
    static let fileCallTimeout = Duration.seconds(30)
    /// The same after a cancellation: a healthy target finishes, so its files can be removed.
    static let cancelledFileCallTimeout = Duration.seconds(2)
}
