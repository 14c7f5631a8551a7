import Core

/// The interface to a directory of files. All disk I/O of the chunk store goes through it, except
/// that of the SQLite index. Calls block, and belong on disk threads. ``FileDisk`` uses system
/// calls; the simulated disk keeps bytes in memory, tears writes and loses unsynced data.
package protocol ChunkDisk: Sendable {
    /// The names of the files in the directory. Callers ignore names that they do not recognize.
    func list() throws(DiskError) -> [String]
    /// Opens an existing file.
    func open(_ name: String) throws(DiskError) -> any ChunkFile
    /// Creates a file of `bytes` zeros, preallocated where possible, and replaces any file of that
    /// name. Its name and size are durable when this returns.
    func create(_ name: String, bytes: Int) throws(DiskError) -> any ChunkFile
    /// Removes the file durably. Readers that have it open can continue.
    func remove(_ name: String) throws(DiskError)
    /// The status of the file that currently has this name; `nil` if there is none.
    func status(_ name: String) throws(DiskError) -> FileStatus?
    /// The free space of the file system.
    func freeBytes() throws(DiskError) -> Int
    /// Whether no file can be created, whatever the free bytes.
    func lacksInodes() -> Bool
    /// True on btrfs and ZFS. Segments are not preallocated there, and a hole frees space only once
    /// everything that was written together with it is freed.
    var isCopyOnWrite: Bool { get }
}

extension ChunkDisk {
    package func lacksInodes() -> Bool { false }
    package var isCopyOnWrite: Bool { false }
}

/// An open file, which is closed when its last reference is released.
package protocol ChunkFile: AnyObject, Sendable {
    func size() throws(DiskError) -> Int
    /// As in ``FileStatus/identity``.
    func identity() throws(DiskError) -> UInt64
    /// Writes the pieces one after another from `offset` on.
    func write(_ pieces: [UnsafeRawBufferPointer], at offset: Int) throws(DiskError)
    /// - Returns: The number of bytes read, which is short only at the end of the file.
    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) throws(DiskError) -> Int
    /// Reads only from the page cache. Returns `false`, with the buffer's content undefined, if the
    /// read would block.
    func readCached(into buffer: UnsafeMutableRawBufferPointer, at offset: Int) -> Bool
    /// Writes zeros over a range that already reads as zeros, which makes a later write there
    /// cheaper to sync.
    func prefill(_ range: Range<Int>) throws(DiskError)
    /// Brings a range into the page cache.
    ///
    /// - Returns: A descriptor to send it from, valid as long as this file; `nil` on any failure.
    func load(_ range: Range<Int>) -> Int32?
    /// Starts to read a range into the page cache, and does not wait for the disk.
    func readAhead(_ range: Range<Int>)
    /// Everything written is on stable storage when this returns.
    func sync() throws(DiskError)
    /// Writes whole pages from page-aligned memory, with direct I/O if the file system supports it.
    /// Later reads of those pages then come from the disk.
    func writePages(_ pages: UnsafeRawBufferPointer, at offset: Int) throws(DiskError)
    /// Frees the space of the range, which reads as zeros from then on.
    func punch(_ range: Range<Int>) throws(DiskError)
    func truncate(to bytes: Int) throws(DiskError)
    /// The first offset at or after `offset` that is not in a hole; `nil` if there is none.
    func nextData(from offset: Int) throws(DiskError) -> Int?
}

/// Why a disk operation failed.
package enum DiskError: Error, Equatable {
    /// No space left, or the quota is used up. Nothing else is wrong.
    case full
    case notFound(String)
    /// Any other error. After a failed write or sync, nothing more may be acknowledged.
    case failed(String)
}

extension DiskError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .full: "no free space"
        case .notFound(let path): "\(path) is missing"
        case .failed(let reason): reason
        }
    }
}

extension ChunkFile {
    package func prefill(_ range: Range<Int>) throws(DiskError) {}

    package func readAhead(_ range: Range<Int>) {}

    /// Only a file of the operating system has a descriptor.
    package func load(_ range: Range<Int>) -> Int32? { nil }

    /// Reads the range and writes it back, so that the next ``sync()`` covers it. After an earlier
    /// process's sync has failed, the kernel marks its pages clean: they read as if they were on
    /// disk, but no later sync writes them.
    func writeAgain(_ range: Range<Int>) throws(DiskError) {
        if Mutation.isOnForTest(.chunksNotConfirmed) { return }
        let step = ChunkStoreLimits.writeWindowBytes
        for start in stride(from: range.lowerBound, to: range.upperBound, by: step) {
            do throws(DiskError) {
                try write(try read(start..<min(start + step, range.upperBound)), at: start)
            } catch {
                // Only copy-on-write file systems need free space to overwrite, and they discard
                // the pages that they failed to write.
                guard error == .full else { throw error }
                return
            }
        }
    }

    func write(_ bytes: [UInt8], at offset: Int) throws(DiskError) {
        let result = bytes.withUnsafeBytes { raw in
            Result { () throws(DiskError) in try write([raw], at: offset) }
        }
        try result.get()
    }

    /// - Returns: The bytes of the range, cut short at the end of the file.
    func read(_ range: Range<Int>) throws(DiskError) -> [UInt8] {
        var failure: DiskError?
        let bytes = [UInt8](unsafeUninitializedCapacity: range.count) { buffer, count in
            do throws(DiskError) {
                count = try read(
                    into: UnsafeMutableRawBufferPointer(
                        start: buffer.baseAddress, count: range.count), at: range.lowerBound)
            } catch {
                failure = error
            }
        }
        if let failure { throw failure }
        return bytes
    }
}
