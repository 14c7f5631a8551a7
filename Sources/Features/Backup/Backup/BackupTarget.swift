import Core
import NIOCore

/// Where backups are kept: one directory for each, named by its ``BackupID``, and one for packs.
///
/// Names are relative to the location. Every method throws ``BackupError`` or `CancellationError`.
package protocol BackupTarget: Sendable {
    var location: BackupLocation { get }

    /// - Parameter directory: Empty for the location itself. A missing directory is empty.
    func list(_ directory: String) async throws -> TargetListing

    /// - Returns: Fewer bytes than asked for only at the end of the file.
    func read(_ name: String, _ range: Range<Int>) async throws -> [UInt8]

    /// Begins a new file of `bytes` bytes, and its directory.
    func create(_ name: String, bytes: Int) async throws -> any TargetUpload

    /// Writes a small file atomically and durably, and creates its directory.
    func write(_ name: String, _ bytes: [UInt8]) async throws

    /// A missing file is no error.
    func remove(_ name: String) async throws

    /// Removes a directory if it is empty.
    func removeDirectory(_ name: String) async throws

    /// Where a directory is, or would be created; `nil` for an object store.
    func fileSystem() async throws -> FileSystem?
}

package struct TargetListing: Equatable, Sendable {
    /// Sizes by name.
    package var files: [String: Int] = [:]
    package var directories: [String] = []
}

/// A file that is being written. One call at a time.
package protocol TargetUpload: Sendable {
    func append(_ bytes: ByteBuffer) async throws
    /// The file is durable when this returns.
    func finish() async throws
    /// Discards what was written.
    func abort() async throws
}

extension BackupTarget {
    package func fileSystem() async throws -> FileSystem? { nil }

    func readExactly(_ name: String, _ range: Range<Int>) async throws -> [UInt8] {
        try Task.checkCancellation()
        let bytes = try await read(name, range)
        guard bytes.count == range.count else {
            throw BackupError.truncated(
                file: location.path(of: name),
                detail: "ends after \(range.lowerBound + bytes.count) bytes")
        }
        return bytes
    }

    /// Where an `s3://` target stores a file; `nil` for other targets.
    package func s3Object(named name: String) -> (bucket: String, key: String)? {
        guard case .s3 = location, let s3 = self as? S3Target else { return nil }
        return (s3.bucket, s3.key(of: name))
    }

    /// Whether a backup, finished or not, has files of a complete one.
    package func hasData(of id: BackupID) async throws -> Bool {
        try await list("\(id)").files.keys.contains(where: BackupData.isOwn)
    }

    /// Removes the manifest first, so that an interrupted removal leaves no backup that looks
    /// complete. Files that no backup would contain stay, and so do packs: see ``PackPruner``.
    ///
    /// - Returns: Whether there were any files.
    @discardableResult
    package func removeBackup(_ id: BackupID) async throws -> Bool {
        let names = try await list("\(id)").files.keys
        let extras: [String] = [BackupOrder.fileName, StoredBackup.damageMark].flatMap {
            [$0, $0 + ".new"]
        }
        let own =
            names.filter { $0 == ManifestFile.name || $0 == ManifestFile.name + ".new" }
            + names.filter {
                $0.hasSuffix(BackupManifest.File.suffix) || BackupData.isOwn($0)
                    || extras.contains($0)
            }
        for name in own { try await remove("\(id)/\(name)") }
        try await removeDirectory("\(id)")
        return !own.isEmpty
    }
}
