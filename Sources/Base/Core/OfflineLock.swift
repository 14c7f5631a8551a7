import Foundation

/// Keeps nodes out of a data directory while an offline command works on it. Unlike
/// ``DataDirectory``, it creates no identity and can leave the directory as it found it.
package final class OfflineLock: Sendable {
    private let path: String
    private let file: FileHandleOwner
    private let isDirectoryNew: Bool
    private let isFileNew: Bool

    /// Creates the directory if it is missing.
    ///
    /// - Throws: ``DataDirectoryError/locked(path:)`` if a node runs on it.
    package init(path: String) throws(DataDirectoryError) {
        let lockPath = path + "/" + DataDirectory.lockName
        self.path = path
        isDirectoryNew = !FileManager.default.fileExists(atPath: path)
        isFileNew = !FileManager.default.fileExists(atPath: lockPath)
        try DataDirectory.makeDirectory(path)
        file = FileHandleOwner(open(lockPath, O_RDWR | O_CREAT | O_CLOEXEC, 0o600))
        guard file.isOpen, flock(file.descriptor, LOCK_EX | LOCK_NB) == 0 else {
            if errno == EWOULDBLOCK { throw .locked(path: path) }
            throw DataDirectory.translate(
                SystemFile.Failure(operation: "lock", code: errno), path: path)
        }
        // The service must be able to lock a file that a killed run of root left.
        var status = stat()
        if isFileNew, geteuid() == 0, stat(path, &status) == 0 {
            _ = fchown(file.descriptor, status.st_uid, status.st_gid)
        }
    }

    /// Removes what taking the lock created; the directory only if it is empty.
    package func release() {
        if isFileNew { unlink(path + "/" + DataDirectory.lockName) }
        if isDirectoryNew { rmdir(path) }
        flock(file.descriptor, LOCK_UN)
    }
}
