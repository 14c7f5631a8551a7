/// The progress of changing the replication factor.
package struct ReplicationChange: Codable, Sendable, Equatable {
    package var target: Int
    /// `copying`, then `verifying`; or `lowering`.
    package var phase: String
    /// Partitions that have `target` replica nodes.
    package var partitionsDone: Int
    package var partitionsTotal: Int
    /// What it waits for, each with its remedy.
    package var blockers: [String]

    package init(
        target: Int, partitionsDone: Int, partitionsTotal: Int, blockers: [String],
        isLowering: Bool = false
    ) {
        self.target = target
        phase = isLowering ? "lowering" : partitionsDone < partitionsTotal ? "copying" : "verifying"
        self.partitionsDone = partitionsDone
        self.partitionsTotal = partitionsTotal
        self.blockers = blockers
    }

    package var isLowering: Bool { phase == "lowering" }

    package var lines: [String] {
        let (verb, done): (String, String) =
            isLowering ? ("lowering", "verified") : ("raising", "copied")
        let progress =
            partitionsDone < partitionsTotal
            ? "\(partitionsDone) of \(partitionsTotal) partitions \(done)"
            : "all partitions copied; verifying that every chunk has its copies"
        return ["\(verb) REPLICATION_FACTOR to \(target): \(progress)"]
            + blockers.map { "  waiting: \($0)" }
    }
}
