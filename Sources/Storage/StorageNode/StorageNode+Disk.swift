import ClusterView
import Core
import Messages
import Wire

/// Support for processes with several disks (`DATA_PATHS`), in which each disk is a storage node of
/// its own (decision 50).
extension StorageNode {
    /// The identity of one disk within its process, and what it shares with the other disks.
    package struct Disk: Sendable {
        /// Returns why the node may not send heartbeats yet, or `nil`.
        package typealias Admission = @Sendable () -> String?

        /// Identifies the process, so that the cluster can tell which disks fail together.
        let machine: String
        let path: String
        let diskCount: Int
        /// Divides this node's buffer limits. Each disk has its own buffers, so that a hung disk
        /// cannot exhaust those of the others. They shrink with the number of disks, down to a
        /// quarter.
        let memoryDivisor: Int
        let repairRate: RepairBudget.Rate
        let admission: Admission
        let notes: @Sendable () -> [String]
        /// The process's disks that are out of service, if this disk reports them.
        package var outages: @Sendable () -> [ProtoNodeProblem] = { [] }
        /// The connections of a disk in service, through which all disks of the process list other
        /// nodes' chunks. Otherwise each pair of disks in the cluster would need a connection.
        package var sharedPool: @Sendable () -> WirePool? = { nil }
        /// Whether enough other disks of the process keep the catalogue's latest position.
        package var savesMarkLazily: @Sendable () -> Bool = { false }

        /// - Parameter notes: Returns remarks to show in `dstnode status`.
        package init(
            machine: String, path: String, diskCount: Int, repairRate: RepairBudget.Rate,
            admission: @escaping Admission, notes: @escaping @Sendable () -> [String]
        ) {
            self.machine = machine
            self.path = path
            self.diskCount = diskCount
            memoryDivisor = min(4, max(1, (diskCount + 2) / 3))
            self.repairRate = repairRate
            self.admission = admission
            self.notes = notes
        }
    }

    private static let admissionPause = Duration.milliseconds(100)

    /// Why this disk may not send heartbeats yet; `nil` if it may.
    var admissionBlocker: String? { dependencies.disk?.admission() }

    func waitForAdmission() async throws {
        while admissionBlocker != nil {
            try await dependencies.clocks.tick(every: Self.admissionPause)
        }
    }
}

extension StorageNode.Dependencies {
    /// Divides the buffer limits: by the number of disks or by the process's memory limit,
    /// whichever allows less.
    var memoryDivisor: Int { max(disk?.memoryDivisor ?? 1, ProcessMemory.current.storageDivisor) }
}
