import Foundation

/// The result of `stat`. The chunk store uses it to detect files that were changed from outside.
package struct FileStatus: Equatable, Sendable {
    /// The inode number. While a file is open, no file that replaces it can have the same one.
    package let identity: UInt64
    package let bytes: Int
    /// The change time (ctime) in nanoseconds, which differs after the content has changed.
    package let version: Int
    /// The space that the file occupies on disk; 0 if unknown.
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
