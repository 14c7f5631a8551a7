/// Detects a disk that completes nothing. It counts heartbeats rather than time, so a pause of the
/// whole process is no stall. Pure.
struct DiskStall {
    static let heartbeatsMax: Int = 5

    private var last: [UInt64?] = []
    private var unchanged: [Int] = []

    /// - Parameter progress: Of each disk thread; `nil` for one without work.
    /// - Returns: The problem, for `status`.
    mutating func sample(_ progress: [UInt64?]) -> String? {
        unchanged = progress.indices.map { index in
            let isStuck =
                index < last.count && progress[index] != nil && progress[index] == last[index]
            return isStuck ? unchanged[index] + 1 : 0
        }
        last = progress
        guard unchanged.contains(where: { $0 >= Self.heartbeatsMax }) else { return nil }
        return "its disk is stalled, so requests use other nodes where they can: check the disk"
    }
}
