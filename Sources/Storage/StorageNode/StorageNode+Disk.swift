import ClusterView
import Core

/// A storage node as one of several disks in a process (decision 50).
extension StorageNode {
    /// Its place in that process.
    package struct Disk: Sendable {
        /// Returns why the node may not send heartbeats yet, or `nil`.
        package typealias Admission =
            @Sendable (_ featureVersion: Int, _ isRegistered: Bool) -> String?

        let machine: String
        let path: String
        /// Each disk has its own buffers, so that a hung one cannot hold those of the others. They
        /// shrink to a quarter as the disks get more.
        let memoryDivisor: Int
        let repairRate: RepairBudget.Rate
        let admission: Admission
        let notes: @Sendable () -> [String]

        /// - Parameter notes: For `dstnode status`.
        package init(
            machine: String, path: String, diskCount: Int, repairRate: RepairBudget.Rate,
            admission: @escaping Admission, notes: @escaping @Sendable () -> [String]
        ) {
            self.machine = machine
            self.path = path
            memoryDivisor = min(4, max(1, (diskCount + 2) / 3))
            self.repairRate = repairRate
            self.admission = admission
            self.notes = notes
        }
    }

    private static let admissionPause = Duration.milliseconds(100)

    /// Before the first contact, the version that this disk saw last: a removed node gets no state,
    /// and learns of its removal only from a heartbeat.
    var activeFeatureVersion: Int {
        let state = follower.state
        return state.cluster == nil
            ? Int(follower.mark?.value.featureVersion ?? 0) : state.featureVersion
    }

    var admissionObstacle: String? {
        base.disk?.admission(activeFeatureVersion, follower.state.nodes[configuration.node] != nil)
    }

    func waitForAdmission() async throws {
        while admissionObstacle != nil { try await base.clocks.tick(every: Self.admissionPause) }
    }
}

extension StorageNode.Foundation {
    /// By the number of disks, or by the memory limit if that allows less.
    var memoryDivisor: Int { max(disk?.memoryDivisor ?? 1, ProcessMemory.current.storageDivisor) }
}
