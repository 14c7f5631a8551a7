/// How much of its file system a chunk store may use.
struct ChunkSpace: Hashable, Sendable {
    /// `nil`: whatever the file system has.
    var capacityBytes: Int?
    /// Free space that chunks leave to other users of the file system.
    var keptFreeBytes = 0

    /// The capacity that sizes segments and the index's reserve.
    func nominalBytes(used: Int, diskFree: Int) -> Int {
        capacityBytes ?? used + min(max(0, diskFree - keptFreeBytes), .max - used)
    }

    /// What new segments may take.
    func allocatableBytes(used: Int, diskFree: Int) -> Int {
        let nominal = nominalBytes(used: used, diskFree: diskFree)
        return max(0, diskFree - keptFreeBytes - ChunkStoreLimits.reserveBytes(capacity: nominal))
    }
}
