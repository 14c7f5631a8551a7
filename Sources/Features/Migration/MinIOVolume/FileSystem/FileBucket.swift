import Core
import Foundation
import Migration

/// A bucket in file-system mode, for the duration of one request. Blocks.
///
/// An object is the file `BUCKET/KEY`, with its headers in `.minio.sys/buckets/BUCKET/KEY/fs.json`.
/// An empty directory is the object `KEY/`.
struct FileBucket {
    let name: String
    let drive: Drive
    let root: Directory

    /// The directories above a key's file, and its name, which is empty for a folder.
    static func path(of key: [UInt8]) -> (folders: [[UInt8]], name: [UInt8])? {
        let start = key.lastIndex(of: .slash).map { $0 + 1 } ?? 0
        guard !key.isEmpty, let folder = KeyDirectory(folder: Array(key[..<start])) else {
            return nil
        }
        return (folder.names, Array(key[start...]))
    }

    func file(_ key: [UInt8]) throws -> RegularFile? {
        try Self.path(of: key).flatMap { try root.descend($0.folders)?.file($0.name) }
    }

    func status(of key: [UInt8]) throws -> stat? {
        try Self.path(of: key).flatMap { try root.descend($0.folders)?.status(of: $0.name) }
    }

    /// The directory that corresponds to the bucket's below `.minio.sys`, whose own files have
    /// none.
    func metadataRoot() throws -> Directory? {
        guard name != Drive.systemName else { return nil }
        return try Drive.system(at: drive.path)?.descend([Array("buckets".utf8), Array(name.utf8)])
    }

    func version(of key: [UInt8]) throws -> StoredVersion? {
        guard let (folders, name) = Self.path(of: key), let directory = try root.descend(folders)
        else { return nil }
        if name.isEmpty {
            guard try directory.isEmpty() else { return nil }
            let modified = try directory.status().st_mtim.nanoseconds
            // A reclaim empties directories before it removes them.
            if let start = try drive.reclaimStart(), modified >= start { return nil }
            return try FileMetadata([]).version(key: key, size: 0, modified: modified, stamp: [])
        }
        guard let status = try directory.status(of: name) else { return nil }
        guard status.type != S_IFLNK else {
            throw VolumeFault("it is a symbolic link, which is not followed")
        }
        guard status.type == S_IFREG else { return nil }
        return try metadata(at: folders + [name]).version(
            key: key, size: Int(status.st_size), modified: status.st_mtim.nanoseconds,
            stamp: status.stamp)
    }

    private func metadata(at names: [[UInt8]]) throws -> FileMetadata {
        guard let file = try metadataRoot()?.descend(names)?.file(FileMetadata.name) else {
            return try FileMetadata([])
        }
        do {
            return try FileMetadata(file.cursor(at: 0, upTo: VolumeLimits.fileMetadataBytes).rest)
        } catch let fault as VolumeFault {
            throw VolumeFault(
                "\(file.path.printable) cannot be read (\(fault)); without that file, the object "
                    + "is taken as it is")
        }
    }
}
