import CCore
import Core
import Foundation
import Synchronization

/// The ``ChunkDisk`` of a real node: a directory of the local file system, accessed by system
/// calls.
package struct FileDisk: ChunkDisk {
    private let directory: String
    package let isCopyOnWrite: Bool

    /// - Throws: ``DiskError`` if the directory does not exist and cannot be created.
    package init(directory: String) throws(DiskError) {
        self.directory = directory
        guard mkdir(directory, 0o700) == 0 || errno == EEXIST else {
            throw DiskError(errno, "mkdir", directory)
        }
        isCopyOnWrite = FileSystem(of: directory)?.isCopyOnWrite ?? false
    }

    package func list() throws(DiskError) -> [String] {
        do {
            return try FileManager.default.contentsOfDirectory(atPath: directory)
        } catch {
            throw .failed("\(error)")
        }
    }

    package func open(_ name: String) throws(DiskError) -> any ChunkFile {
        let descriptor = openWaiting(path(name), O_RDWR | O_CLOEXEC)
        guard descriptor >= 0 else { throw DiskError(errno, "open", path(name)) }
        return SystemChunkFile(descriptor, path: path(name))
    }

    package func create(_ name: String, bytes: Int) throws(DiskError) -> any ChunkFile {
        let descriptor = openWaiting(path(name), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw DiskError(errno, "open", path(name)) }
        let file = SystemChunkFile(descriptor, path: path(name))
        do throws(DiskError) {
            // btrfs frees no part of a preallocated extent until all of it is free.
            if isCopyOnWrite, SegmentHeader.number(ofFile: name) != nil {
                try file.truncate(to: bytes)
            } else if dst_preallocate(descriptor, Int64(bytes)) != 0 {
                throw DiskError(errno, "fallocate", path(name))
            }
            guard fsync(descriptor) == 0 else { throw DiskError(errno, "fsync", path(name)) }
            try syncDirectory()
        } catch {
            unlink(path(name))
            throw error
        }
        return file
    }

    package func remove(_ name: String) throws(DiskError) {
        guard unlink(path(name)) == 0 else { throw DiskError(errno, "unlink", path(name)) }
        try syncDirectory()
    }

    package func status(_ name: String) throws(DiskError) -> FileStatus? {
        try FileStatus(path: path(name))
    }

    package func freeBytes() throws(DiskError) -> Int {
        var status = statvfs()
        guard statvfs(directory, &status) == 0 else {
            throw DiskError(errno, "statvfs", directory)
        }
        return Int(clamping: UInt64(status.f_bavail) &* UInt64(status.f_frsize))
    }

    package func lacksInodes() -> Bool { FileSystem.lacksInodes(at: directory) }

    /// Reads a file into the page cache. It only saves time, so later reads report any error.
    /// SQLite must not have the file open, because closing it would release SQLite's locks.
    static func load(_ path: String, bytes: Int) {
        let descriptor = openWaiting(path, O_RDONLY | O_CLOEXEC)
        if descriptor >= 0 { _ = SystemChunkFile(descriptor, path: path).load(0..<bytes) }
    }

    private func syncDirectory() throws(DiskError) {
        do {
            try DurableFile.syncDirectory(directory)
        } catch {
            throw DiskError(error.code, error.call, error.path)
        }
    }

    private func path(_ name: String) -> String { directory + "/" + name }
}

/// A file of the machine's file system.
private final class SystemChunkFile: ChunkFile {
    private let descriptor: Int32
    private let path: String
    /// A second descriptor for direct I/O, opened on first use; -1 if the file system does not
    /// support it.
    private let direct = Mutex<Int32?>(nil)

    init(_ descriptor: Int32, path: String) {
        self.descriptor = descriptor
        self.path = path
    }

    deinit {
        close(descriptor)
        direct.withLock { if let direct = $0, direct >= 0 { close(direct) } }
    }

    func size() throws(DiskError) -> Int { try status().bytes }

    func identity() throws(DiskError) -> UInt64 { try status().identity }

    private func status() throws(DiskError) -> FileStatus {
        var status = stat()
        guard fstat(descriptor, &status) == 0 else { throw DiskError(errno, "fstat", path) }
        return FileStatus(status)
    }

    func write(_ pieces: [UnsafeRawBufferPointer], at offset: Int) throws(DiskError) {
        var vectors = pieces.filter { !$0.isEmpty }.map {
            iovec(
                iov_base: UnsafeMutableRawPointer(mutating: $0.baseAddress), iov_len: $0.count)
        }
        var offset = offset
        var first = 0
        while first < vectors.count {
            let count = vectors.withUnsafeBufferPointer {
                pwritev(
                    descriptor, $0.baseAddress! + first, Int32(vectors.count - first),
                    off_t(offset))
            }
            if count < 0 {
                if errno == EINTR { continue }
                throw DiskError(errno, "pwrite", path)
            }
            offset += count
            // The write may have been partial: skip what was written and continue.
            var done = count
            while first < vectors.count, done >= vectors[first].iov_len {
                done -= vectors[first].iov_len
                first += 1
            }
            if done > 0 {
                vectors[first].iov_base += done
                vectors[first].iov_len -= done
            }
        }
    }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(DiskError) -> Int {
        var done = 0
        while done < buffer.count {
            let count = pread(
                descriptor, buffer.baseAddress! + done, buffer.count - done, off_t(offset + done))
            if count < 0 {
                if errno == EINTR { continue }
                throw DiskError(errno, "pread", path)
            }
            if count == 0 { break }
            done += count
        }
        return done
    }

    func readCached(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) -> Bool {
        dst_read_cached(descriptor, buffer.baseAddress, buffer.count, Int64(offset))
            == buffer.count
    }

    func prefill(_ range: Range<Int>) throws(DiskError) {
        try write([UInt8](repeating: 0, count: range.count), at: range.lowerBound)
    }

    func load(_ range: Range<Int>) -> Int32? {
        dst_load_pages(descriptor, Int64(range.lowerBound), range.count) ? descriptor : nil
    }

    func readAhead(_ range: Range<Int>) {
        #if os(Linux)
            // Linux cuts each call down to the device's read-ahead size, which is 128 KiB by
            // default. The block layer joins the pieces again. A later read reports any error.
            let step = 128 << 10
            for start in stride(from: range.lowerBound, to: range.upperBound, by: step) {
                let count = min(step, range.upperBound - start)
                _ = posix_fadvise(descriptor, off_t(start), off_t(count), POSIX_FADV_WILLNEED)
            }
        #endif
    }

    func sync() throws(DiskError) {
        // Never retried: the kernel reports a failed writeback only once.
        guard dst_sync_data(descriptor) == 0 else {
            throw .failed("fdatasync \(path): \(String(cString: strerror(errno)))")
        }
    }

    func writePages(_ pages: UnsafeRawBufferPointer, at offset: Int) throws(DiskError) {
        Invariant.check(Int(bitPattern: pages.baseAddress) % ChunkStoreLimits.alignment == 0)
        Invariant.check(pages.count % ChunkStoreLimits.alignment == 0)
        let done = try writeDirect(pages, at: offset)
        if done == pages.count { return }
        // Direct I/O is unsupported or stopped part way, so write the rest through the page cache.
        try write([pages.part(done..<pages.count)], at: offset + done)
        dst_start_writeback(descriptor, Int64(offset + done), Int64(pages.count - done))
    }

    /// Writes with direct I/O, bypassing the page cache.
    ///
    /// - Returns: The number of bytes written, which is short if direct I/O is not possible.
    private func writeDirect(
        _ pages: UnsafeRawBufferPointer, at offset: Int
    ) throws(DiskError) -> Int {
        guard let direct = directDescriptor() else { return 0 }
        var done = 0
        while done < pages.count {
            let rest = pages.part(done..<pages.count)
            let count = pwrite(direct, rest.baseAddress, rest.count, off_t(offset + done))
            if count < 0 {
                if errno == EINTR { continue }
                // The device's sectors are larger than the store's pages.
                if errno == EINVAL { return done }
                throw DiskError(errno, "pwrite", path)
            }
            done += count
            if count % ChunkStoreLimits.alignment != 0 { break }
        }
        return done
    }

    private func directDescriptor() -> Int32? {
        direct.withLock { direct in
            if let direct { return direct >= 0 ? direct : nil }
            let opened = dst_open_direct(path)
            direct = opened
            return opened >= 0 ? opened : nil
        }
    }

    func punch(_ range: Range<Int>) throws(DiskError) {
        guard dst_punch_hole(descriptor, Int64(range.lowerBound), Int64(range.count)) == 0 else {
            throw DiskError(errno, "punch", path)
        }
    }

    func truncate(to bytes: Int) throws(DiskError) {
        guard ftruncate(descriptor, off_t(bytes)) == 0 else {
            throw DiskError(errno, "ftruncate", path)
        }
    }

    func nextData(from offset: Int) throws(DiskError) -> Int? {
        let result = dst_next_data(descriptor, Int64(offset))
        if result >= 0 { return Int(result) }
        if errno == ENXIO { return nil }
        // A file system without holes: everything is data.
        if errno == EINVAL || errno == EOPNOTSUPP { return offset < (try size()) ? offset : nil }
        throw DiskError(errno, "lseek", path)
    }
}

extension DiskError {
    init(_ code: Int32, _ call: String, _ path: String) {
        self =
            switch code {
            case ENOSPC, EDQUOT: .full
            case ENOENT: .notFound(path)
            default: .failed("\(call) \(path): \(String(cString: strerror(code)))")
            }
    }
}
