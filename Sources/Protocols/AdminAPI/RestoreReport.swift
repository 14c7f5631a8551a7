package struct RestoreRoutes: Sendable {
    /// The largest chunk, or 64 smaller ones with their keys.
    private static let bytesMax: Int = 9 << 20

    package let cluster = AdminRoute<ProtobufBody, ProtobufBody>(
        "POST /restore/cluster", .administer, "Restore accounts, targets and bucket names",
        .optionalBody, bodyBytesMax: bytesMax)
    package let bucket = AdminRoute<ProtobufBody, ProtobufBody>(
        "POST /restore/bucket", .administer, "Open, fill, finish or discard a restored bucket",
        bodyBytesMax: bytesMax)
    package let chunks = AdminRoute<ProtobufBody, ProtobufBody>(
        "POST /restore/chunks", .administer, "Store the chunks of a restored bucket",
        bodyBytesMax: bytesMax)
}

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
