/// What `dstnode backup restore --json` prints.
package struct RestoreReport: Codable, Sendable {
    package var backup: String
    /// The buckets that this run has completed. The counts below cover them.
    package var buckets: [String] = []
    /// With noncurrent versions and delete markers.
    package var versions: UInt64 = 0
    package var bytes: UInt64 = 0
    /// Those of them that an earlier run had restored.
    package var resumedBytes: UInt64 = 0
    /// Chunks, data keys and buckets that this run could not read from the backup.
    package var damaged = 0
    package var notes: [String] = []

    package init(backup: String) { self.backup = backup }
}

/// All take POST, with the Protocol Buffers of `restore_api.proto`.
extension AdminPaths {
    package static let restoreCluster = root + "/restore/cluster"
    package static let restoreBucket = root + "/restore/bucket"
    package static let restoreChunks = root + "/restore/chunks"
    package static let restore = [restoreCluster, restoreBucket, restoreChunks]
}
