import AdminAPI
import ClusterView
import Core
import Foundation
import Placement

/// What each layout of the erasure policy costs, and what it survives by the cluster map. Pure.
struct ErasurePolicyNotes {
    /// An object's small chunks are replicated, so it survives only what both pools do.
    private struct Pools: PartitionMap {
        let partitions: [PartitionPlace]
        let codedPartitions: [ErasureProfile: [PartitionPlace]]
    }

    let state: ClusterState

    var lines: [String] {
        let active = state.activeProfiles
        let copies = state.replicationFactor
        var lines = active.sorted().map { profile in
            let cost = String(format: "%.2f", Double(profile.width) / Double(profile.dataCount))
            return "\(profile) stores \(cost) bytes per byte\(survival(of: profile))"
        }
        lines.append(
            "replication stores \(Self.count(copies, "byte")) per byte\(survival(of: nil))")
        for profile in state.codedPartitions.keys.sorted() where !active.contains(profile) {
            lines.append(
                "\(profile) needs its \(profile.width) disks until its last chunks are deleted: "
                    + "GARBAGE_GRACE, backup pins and open multipart uploads keep them, and so "
                    + "does the undo history, for its whole window or until `dstnode undo purge`")
        }
        return lines
    }

    private func survival(of profile: ErasureProfile?) -> String {
        let pools = Pools(
            partitions: state.partitions,
            codedPartitions: state.codedPartitions.filter { $0.key == profile })
        let members = state.nodes(of: .storage).filter { $0.isMember || $0.membership == .draining }
        guard !state.pool(of: profile).isEmpty,
            let domains = FailureTolerance(of: pools, live: Set(members.map(\.id))).domains(
                in: state)
        else { return "; its partitions are not assigned yet" }
        guard domains.disks >= 0 else { return "; too many disks are lost, see `dstnode status`" }
        return " and, when healthy, survives the loss of \(Self.count(domains.disks, "disk")), "
            + "\(Self.count(domains.machines, "machine")) or \(Self.count(domains.zones, "zone"))"
    }

    private static func count(_ number: Int, _ noun: String) -> String {
        "\(number) \(noun)\(number == 1 ? "" : "s")"
    }
}
