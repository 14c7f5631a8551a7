/// Detects a disk thread that has work but completes none of it. It counts heartbeats rather than
/// time, so that a pause of the whole process does not look like a stall.
struct DiskStall {
    static let heartbeatsMax: Int = 5

    private var last: [UInt64?] = []
    private var unchanged: [Int] = []

    var isStalled: Bool { unchanged.contains { $0 >= Self.heartbeatsMax } }

    /// - Parameter progress: Each disk thread's progress counter; `nil` for an idle thread.
    /// - Returns: The problem to show in `dstnode status`, if the disk is stalled.
    mutating func sample(_ progress: [UInt64?]) -> String? {
        unchanged = progress.indices.map { index in
            let isStuck =
                index < last.count && progress[index] != nil && progress[index] == last[index]
            return isStuck ? unchanged[index] + 1 : 0
        }
        last = progress
        guard isStalled else { return nil }
        return "its disk is stalled, so requests use other nodes where they can: check the disk"
    }
}
