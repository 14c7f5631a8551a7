/// The Raft log's only interface to the disk: synchronous operations on one directory, called on a
/// disk thread.
///
/// ``FileDisk`` makes system calls. ``SimulatedDisk`` keeps bytes in memory, tears writes, flips
/// bits and loses everything that was not synced.
package protocol LogDisk: Sendable {
    /// Names of the files in the directory, in no order.
    func list() throws(DiskError) -> [String]
    /// Creates a file of `bytes` zeros and preallocates its space. A power cut may lose the file
    /// until ``syncDirectory()`` is called.
    func create(_ name: String, bytes: Int) throws(DiskError) -> any LogFile
    func open(_ name: String) throws(DiskError) -> any LogFile
    func remove(_ name: String) throws(DiskError)
    /// Makes file creations and removals durable.
    func syncDirectory() throws(DiskError)
}

/// An open file, which is closed when the last reference is released.
package protocol LogFile: Sendable {
    var name: String { get }
    func size() throws(DiskError) -> Int
    /// - Returns: The bytes of the range, or fewer if the file ends first.
    func read(_ range: Range<Int>) throws(DiskError) -> [UInt8]
    /// Writes all bytes or throws.
    func write(_ bytes: [UInt8], at offset: Int) throws(DiskError)
    /// Makes bytes and size durable (fdatasync).
    func sync() throws(DiskError)
    func truncate(to bytes: Int) throws(DiskError)
}

extension DiskError {
    /// "No space left on device" or "disk quota exceeded".
    package var isFull: Bool { code == SystemCode.noSpace || code == SystemCode.quotaExceeded }
}
