import Foundation

/// What the file system reports about a file, without reading it.
package struct FileStatus: Equatable, Sendable {
    /// Tells a file from another that took its name, while the first is open.
    package let identity: UInt64
    package let bytes: Int
    /// Differs after the content has changed.
    package let version: Int
    /// What it takes on the disk; 0 if that is unknown.
    package var allocatedBytes: Int = 0

    package init(identity: UInt64, bytes: Int, version: Int) {
        self.identity = identity
        self.bytes = bytes
        self.version = version
    }

    /// Blocks.
    ///
    /// - Returns: `nil` if there is no such file.
    package init?(path: String) throws(DiskError) {
        var status = stat()
        guard stat(path, &status) == 0 else {
            if errno == ENOENT || errno == ENOTDIR { return nil }
            throw DiskError(errno, "stat", path)
        }
        self.init(status)
    }

    init(_ status: stat) {
        #if canImport(Darwin)
            let changed = status.st_ctimespec
        #else
            let changed = status.st_ctim
        #endif
        self.init(
            identity: UInt64(status.st_ino), bytes: Int(status.st_size),
            version: changed.tv_sec &* 1_000_000_000 &+ changed.tv_nsec)
        allocatedBytes = Int(status.st_blocks) * 512
    }
}
