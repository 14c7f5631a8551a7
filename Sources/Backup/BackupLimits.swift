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
    /// Names in one directory of a target.
    static let entriesMax = 100_000
    static let locationBytesMax = 900

    static let requestTimeout = Duration.seconds(50)
    static let requestAttemptsMax = 4
    /// Doubles after each attempt.
    static let retryPause = Duration.milliseconds(400)

    /// For one operation on a directory target.
    static let fileCallTimeout = Duration.seconds(30)
    /// The same after a cancellation: a healthy target finishes, so its files can be removed.
    static let cancelledFileCallTimeout = Duration.seconds(2)
}
