import Core
import Foundation
import NIOCore

/// Backups in a directory of this machine. Only the owner can read what it creates.
struct DirectoryTarget: BackupTarget {
    let path: String
    private let thread: DirectoryThread

    init(path: String, timeout: Duration = BackupLimits.fileCallTimeout) {
        self.path = path
        thread = DirectoryThread(path: path, timeout: timeout)
    }

    var location: BackupLocation { .directory(path) }

    func list(_ directory: String) async throws -> TargetListing {
        let path = location.path(of: directory)
        return try await thread.run { try Self.list(at: path) }
    }

    func read(_ name: String, _ range: Range<Int>) async throws -> [UInt8] {
        let path = location.path(of: name)
        return try await thread.run { try LocalFile.reading(path).read(range) }
    }

    func create(_ name: String, bytes: Int) async throws -> any TargetUpload {
        let path = location.path(of: name)
        return try await thread.run {
            let directory = Self.parent(of: path)
            try Self.createDirectory(directory)
            // Other programs on the same disk must not run out of space for a backup that fails.
            var status = statvfs()
            if statvfs(directory, &status) == 0, status.f_blocks > 0,
                Double(status.f_bavail) * Double(status.f_frsize) < Double(bytes)
            {
                throw BackupError.full(location: self.path)
            }
            return Upload(
                path: path, file: try LocalFile.creating(path, closingOn: thread), thread: thread)
        }
    }

    func write(_ name: String, _ bytes: [UInt8]) async throws {
        let path = location.path(of: name)
        try await thread.run {
            try Self.createDirectory(Self.parent(of: path))
            do throws(DurableFileError) {
                try DurableFile.replace(path, with: bytes)
            } catch {
                throw LocalFile.failure(self.path, code: error.code)
            }
        }
    }

    func remove(_ name: String) async throws {
        let path = location.path(of: name)
        try await thread.run { try LocalFile.remove(path) }
    }

    func removeDirectory(_ name: String) async throws {
        let path = location.path(of: name)
        try await thread.run {
            guard rmdir(path) == 0 || errno == ENOENT || errno == ENOTEMPTY else {
                throw LocalFile.failure(path)
            }
        }
    }

    func fileSystem() async throws -> FileSystem? {
        try await thread.run { [path] in FileSystem(nearest: path) }
    }

    private static func list(at path: String) throws(BackupError) -> TargetListing {
        var listing = TargetListing()
        guard let directory = opendir(path) else {
            if errno == ENOENT { return listing }
            throw LocalFile.failure(path)
        }
        defer { closedir(directory) }
        for _ in 0..<BackupLimits.entriesMax {
            errno = 0
            guard let entry = readdir(directory) else {
                if errno == 0 { return listing }
                throw LocalFile.failure(path)
            }
            let start = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
            let name = String(cString: start.assumingMemoryBound(to: CChar.self))
            var status = stat()
            if name.hasPrefix(".") { continue }
            if stat(path + "/" + name, &status) != 0 {
                if errno == ENOENT { continue }
                throw LocalFile.failure(path + "/" + name)
            }
            if status.st_mode & S_IFMT == S_IFDIR { listing.directories.append(name) }
            if status.st_mode & S_IFMT == S_IFREG { listing.files[name] = Int(status.st_size) }
        }
        throw .refused(location: path, reason: "it has over \(BackupLimits.entriesMax) entries")
    }

    private static func createDirectory(_ path: String) throws(BackupError) {
        var status = stat()
        if stat(path, &status) == 0 {
            if status.st_mode & S_IFMT == S_IFDIR { return }
            throw LocalFile.failure(path, code: ENOTDIR)
        }
        guard path != "/" else { throw LocalFile.failure(path) }
        try createDirectory(parent(of: path))
        guard mkdir(path, 0o700) == 0 || errno == EEXIST else { throw LocalFile.failure(path) }
        try LocalFile.syncDirectory(parent(of: path))
    }

    private static func parent(of path: String) -> String {
        "/" + path.split(separator: "/").dropLast().joined(separator: "/")
    }

    private struct Upload: TargetUpload {
        let path: String
        let file: LocalFile
        let thread: DirectoryThread

        func append(_ bytes: ByteBuffer) async throws {
            try await thread.run {
                try bytes.withUnsafeReadableBytes { try file.append($0) }
            }
        }

        func finish() async throws {
            try await thread.run {
                try file.sync()
                file.dropCachedPages()
                try LocalFile.syncDirectory(DirectoryTarget.parent(of: path))
            }
        }

        func abort() async throws { try await thread.run { try LocalFile.remove(path) } }
    }
}
