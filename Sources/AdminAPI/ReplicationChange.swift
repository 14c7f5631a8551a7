/// The progress of raising the replication factor.
package struct ReplicationChange: Codable, Sendable, Equatable {
    package var target: Int
    /// `copying`, then `verifying`.
    package var phase: String
    /// Partitions that have `target` replica nodes.
    package var partitionsDone: Int
    package var partitionsTotal: Int
    /// What it waits for, each with its remedy.
    package var blockers: [String]

    package init(target: Int, partitionsDone: Int, partitionsTotal: Int, blockers: [String]) {
        self.target = target
        phase = partitionsDone < partitionsTotal ? "copying" : "verifying"
        self.partitionsDone = partitionsDone
        self.partitionsTotal = partitionsTotal
        self.blockers = blockers
    }

    package var lines: [String] {
        let progress =
            partitionsDone < partitionsTotal
            ? "\(partitionsDone) of \(partitionsTotal) partitions copied"
            : "all partitions copied; verifying that every chunk has its copies"
        return ["raising REPLICATION_FACTOR to \(target): \(progress)"]
            + blockers.map { "  waiting: \($0)" }
    }
}
