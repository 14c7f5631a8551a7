import Core
import Foundation

/// An open file on this machine, closed with its last reference. All calls block.
final class LocalFile: Sendable {
    /// Runs the blocking calls on the files that a restore extracts.
    static let thread = DiskThread(name: "backup-files", jobCountMax: 64)

    private let path: String
    private let descriptor: Int32
    private let closer: DirectoryThread?

    private init(_ path: String, flags: Int32, closer: DirectoryThread? = nil) throws(BackupError) {
        let descriptor = open(path, flags | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Self.failure(path) }
        self.path = path
        self.descriptor = descriptor
        self.closer = closer
    }

    deinit {
        let descriptor = descriptor
        if closer?.offer({ close(descriptor) }) != true { close(descriptor) }
    }

    static func reading(_ path: String) throws(BackupError) -> LocalFile {
        try LocalFile(path, flags: O_RDONLY)
    }

    /// Fails if the file exists.
    ///
    /// - Parameter thread: Closing flushes a file on a network file system, so it can hang too.
    static func creating(_ path: String, closingOn thread: DirectoryThread? = nil)
        throws(BackupError) -> LocalFile
    {
        try LocalFile(path, flags: O_WRONLY | O_CREAT | O_EXCL, closer: thread)
    }

    static func failure(_ path: String, code: Int32 = errno) -> BackupError {
        [ENOSPC, EDQUOT, EFBIG].contains(code)
            ? .full(location: path)
            : .refused(location: path, reason: String(cString: strerror(code)).lowercased())
    }

    static func remove(_ path: String) throws(BackupError) {
        guard unlink(path) == 0 || errno == ENOENT else { throw failure(path) }
    }

    static func syncDirectory(_ path: String) throws(BackupError) {
        do { try DurableFile.syncDirectory(path) } catch { throw failure(path, code: error.code) }
    }

    func read(_ range: Range<Int>) throws -> [UInt8] {
        try [UInt8](unsafeUninitializedCapacity: range.count) { buffer, count in
            while count < range.count, let base = buffer.baseAddress {
                let offset = off_t(range.lowerBound + count)
                let result = pread(descriptor, base + count, range.count - count, offset)
                if result == 0 { return }
                if result < 0, errno != EINTR { throw Self.failure(path) }
                count += max(0, result)
            }
        }
    }

    func append(_ bytes: UnsafeRawBufferPointer) throws(BackupError) {
        var count = 0
        while count < bytes.count, let base = bytes.baseAddress {
            let result = write(descriptor, base + count, bytes.count - count)
            if result < 0, errno != EINTR { throw Self.failure(path) }
            count += max(0, result)
        }
        startWriteback(after: count)
    }

    func overwrite(_ bytes: UnsafeRawBufferPointer, at offset: Int) throws(BackupError) {
        var count = 0
        while count < bytes.count, let base = bytes.baseAddress {
            let result = pwrite(
                descriptor, base + count, bytes.count - count, off_t(offset + count))
            if result < 0, errno != EINTR { throw Self.failure(path) }
            count += max(0, result)
        }
    }

    /// CRC-32C of all bytes.
    func checksum() throws -> UInt32 {
        var (sum, offset): (CRC32C, Int) = (CRC32C(), 0)
        while case let bytes = try read(offset..<offset + BackupLimits.blockBytes), !bytes.isEmpty {
            sum.update(bytes)
            offset += bytes.count
        }
        return sum.value
    }

    /// Lets the disk work while the next bytes are produced, so that the final sync is short and
    /// does not stall other writers. Only a hint: ``sync()`` reports errors.
    private func startWriteback(after count: Int) {
        #if os(Linux)
            let step = BackupLimits.writebackBytes
            let end = Int(lseek(descriptor, 0, SEEK_CUR))
            let (first, last) = ((end - count) / step * step, end / step * step)
            guard first >= 0, last > first else { return }
            _ = posix_fadvise(descriptor, off_t(first), off_t(last - first), POSIX_FADV_DONTNEED)
        #endif
    }

    /// After a sync, makes the next read come from the disk or the server.
    func dropCachedPages() {
        #if os(Linux)
            _ = posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
        #endif
    }

    func sync() throws(BackupError) {
        guard fsync(descriptor) == 0 else { throw Self.failure(path) }
    }
}
