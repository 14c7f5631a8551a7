import Core

/// One of MinIO's drives, as it was found at start-up.
struct Drive: Sendable {
    static let systemName = ".minio.sys"

    let path: String
    let format: DriveFormat
    /// MinIO had not finished filling this replacement, so what it lacks may still exist.
    let isHealing: Bool
    /// MinIO has finished that, although some objects failed.
    let isIncomplete: Bool
    let indexes = MetadataIndexes()
    private let formatBytes: ArraySlice<UInt8>

    /// - Returns: `nil` without a `format.json`.
    init?(at path: String) throws {
        guard let system = try Self.system(at: path), let bytes = try Self.format(in: system) else {
            return nil
        }
        (self.path, formatBytes, format) = (path, bytes, try DriveFormat(bytes, drive: path))
        let tracker = try system.child(Array("buckets".utf8))?.file(HealingTracker.name).map {
            HealingTracker(try $0.cursor(at: 0, upTo: VolumeLimits.systemFileBytes).rest)
        }
        isHealing = tracker?.isFinished == false
        isIncomplete = tracker?.hasFailures == true
    }

    static func system(at path: String) throws -> Directory? {
        try Directory.root(path)?.child(Array(systemName.utf8))
    }

    private static func format(in system: Directory) throws -> ArraySlice<UInt8>? {
        try system.file(Array("format.json".utf8))?.cursor(at: 0, upTo: VolumeLimits.formatBytes)
            .rest
    }

    /// When a reclaim first changed the drive, in nanoseconds since 1970.
    func reclaimStart() throws -> Int? {
        guard let file = try Self.system(at: path)?.file(Array("format.json".utf8)),
            try file.cursor(at: 0, upTo: VolumeLimits.formatBytes).rest
                .firstRange(of: VolumeLayout.reclaimedPrefix.utf8) != nil
        else { return nil }
        return file.status.st_mtim.nanoseconds
    }

    /// - Throws: Unless the drive is still there.
    func open() throws -> Directory {
        guard let root = try Directory.root(path),
            let bytes = try root.child(Array(Self.systemName.utf8)).flatMap(Self.format),
            bytes == formatBytes || (try? DriveFormat(bytes, drive: path)) == format
        else { throw VolumeFault("\(path.printable) has been unmounted, emptied or replaced") }
        return root
    }
}

/// The drives that share the shards of an object.
struct ErasureSet: Sendable {
    /// With the missing drives.
    let width: Int
    let drives: [Drive]

    /// MinIO acknowledges writes and deletions on a majority, which any such number overlaps.
    var quorum: Int { (width + 1) / 2 }
}
