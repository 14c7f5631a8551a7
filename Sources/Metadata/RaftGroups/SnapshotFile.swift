import Core
import NIOCore
import RaftLog
import Synchronization

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// A snapshot that is being sent or received, as a file in `snapshots/`. All calls block, so they
/// belong on a snapshot thread.
///
/// An incoming file has a trailer after its `size` bytes, from which an interrupted transfer
/// resumes: the last synced offset (8 bytes) and the CRC-32C up to it (4 bytes), both big-endian.
package final class SnapshotFile: Sendable {
    private struct State {
        var offset = 0
        var sum = CRC32C()
    }

    private static let trailerBytes: Int = 12

    let path: String
    package let size: Int
    private let file: any LogFile
    private let state = Mutex(State())

    private init(path: String, size: Int, file: any LogFile) {
        self.path = path
        self.size = size
        self.file = file
    }

    /// Opens a complete snapshot for sending.
    package static func open(_ name: String, in directory: String) throws(DiskError) -> SnapshotFile
    {
        let file = try FileDisk(directory: directory).open(name)
        return SnapshotFile(path: directory + "/" + name, size: try file.size(), file: file)
    }

    /// Creates a file to receive into. Its space is preallocated, so a full disk fails at once.
    static func create(
        _ name: String, size: Int, in directory: String
    ) throws(DiskError) -> SnapshotFile {
        let path = directory + "/" + name
        remove(path)
        let file = try FileDisk(directory: directory).create(name, bytes: size + trailerBytes)
        return SnapshotFile(path: path, size: size, file: file)
    }

    /// Reopens a partly received file at the offset in its trailer. A corrupt trailer makes
    /// ``finish(checksum:)`` fail.
    ///
    /// - Returns: `nil` if there is no such file, or its trailer has no valid offset.
    static func resume(
        _ name: String, size: Int, in directory: String
    ) throws(DiskError) -> SnapshotFile? {
        guard access(directory + "/" + name, F_OK) == 0 else { return nil }
        let file = try FileDisk(directory: directory).open(name)
        var trailer = ByteBuffer(bytes: try file.read(size..<size + trailerBytes))
        guard let (offset, sum) = trailer.readMultipleIntegers(as: (Int, UInt32).self),
            (0...size).contains(offset)
        else { return nil }
        let resumed = SnapshotFile(path: directory + "/" + name, size: size, file: file)
        resumed.state.withLock { $0 = State(offset: offset, sum: CRC32C(after: sum)) }
        return resumed
    }

    /// The offset of the next bytes to read or append.
    var offset: Int { state.withLock { $0.offset } }

    /// Only for reading: it does not update the running checksum.
    func seek(to offset: Int) { state.withLock { $0.offset = offset } }

    package static func remove(_ path: String) { unlink(path) }

    /// CRC-32C of all bytes.
    func checksum() throws(DiskError) -> UInt32 {
        var sum = CRC32C()
        var offset = 0
        while offset < size {
            let end = min(offset + RaftHostLimits.snapshotPieceBytes, size)
            sum.update(try file.read(offset..<end))
            offset = end
        }
        return sum.value
    }

    /// The next bytes; `nil` at the end.
    package func next() throws(DiskError) -> ByteBuffer? {
        let start = state.withLock { $0.offset }
        guard start < size else { return nil }
        let end = min(start + RaftHostLimits.snapshotPieceBytes, size)
        let bytes = try file.read(start..<end)
        state.withLock { $0.offset = end }
        return ByteBuffer(bytes: bytes)
    }

    /// Appends `piece`. Every `resumption.stepBytes`, syncs the data and then updates the trailer,
    /// so that the trailer never covers bytes that a crash could lose.
    ///
    /// - Returns: `false` if the piece would exceed `size`.
    func append(_ piece: ByteBuffer) throws(DiskError) -> Bool {
        let bytes = Array(piece.readableBytesView)
        let start = state.withLock { $0.offset }
        guard start + bytes.count <= size else { return false }
        try file.write(bytes, at: start)
        let now: State = state.withLock { state in
            state.offset += bytes.count
            state.sum.update(bytes)
            return state
        }
        let step = RaftHostLimits.resumption.stepBytes
        guard now.offset / step > start / step else { return true }
        try file.sync()
        try file.write(now.offset.bigEndianBytes + now.sum.value.bigEndianBytes, at: size)
        return true
    }

    /// Removes the trailer and syncs the file.
    ///
    /// - Returns: Whether the file is complete and has this checksum.
    func finish(checksum: UInt32) throws(DiskError) -> Bool {
        try file.truncate(to: size)
        try file.sync()
        return state.withLock { $0.offset == size && $0.sum.value == checksum }
    }
}
