/// How much of its file system a chunk store may use.
struct ChunkSpace: Hashable, Sendable {
    /// The configured limit; `nil` means all that the file system has.
    var capacityBytes: Int?
    /// Free space that chunks leave to other users of the file system.
    var keptFreeBytes = 0

    /// The capacity from which the segment size and the index's reserve are derived. Without a
    /// configured limit, it is the used plus the available space.
    func nominalBytes(used: Int, diskFree: Int) -> Int {
        capacityBytes ?? used + min(max(0, diskFree - keptFreeBytes), .max - used)
    }

    /// The free space that new segments may use, after the reserve for the index and tombstones.
    func allocatableBytes(used: Int, diskFree: Int) -> Int {
        let nominal = nominalBytes(used: used, diskFree: diskFree)
        return max(0, diskFree - keptFreeBytes - ChunkStoreLimits.reserveBytes(capacity: nominal))
    }
}
