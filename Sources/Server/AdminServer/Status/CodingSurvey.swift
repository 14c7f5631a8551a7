import AdminAPI
import ClusterView
import Core
import Placement

/// The erasure profiles in use, and whether writes can use them now. Pure.
struct CodingSurvey {
    private let state: ClusterState
    /// The storage nodes that can take a fragment.
    private let writable: Set<NodeID>

    init(_ state: ClusterState) {
        self.state = state
        writable = Set(
            state.nodes(of: .storage).filter { node in
                guard node.membership != .left, let disk = state.liveness[node.id] else {
                    return false
                }
                return disk.state == .up && !disk.refusesWrites
            }.map(\.id))
    }

    /// Sets `erasure` and adds its notes.
    func describe(in report: inout ClusterReport) {
        let active = state.activeProfiles.sorted()
        guard !active.isEmpty || !state.codedPartitions.isEmpty else { return }
        var erasure = ClusterReport.Erasure(profile: state.erasureProfile?.description ?? "off")
        for bucket in state.bucketsByName.values where bucket.hasErasureProfile {
            let name = state.erasureProfile(of: bucket)?.description ?? "off"
            erasure.bucketOverrides[name, default: 0] += 1
        }
        erasure.pools = state.codedPartitions.keys.sorted().map(\.description)
        var notes: [String] = []
        for profile in active {
            guard let reason = fallbackReason(of: profile) else { continue }
            erasure.fallbackProfiles.append(profile.description)
            notes.append(
                "new \(profile) chunks are stored as copies and converted later: \(reason)")
        }
        let up = state.nodes(of: .storage).count { state.liveness[$0.id]?.state == .up }
        for profile in state.codedPartitions.keys.sorted() where up < profile.width {
            notes.append(
                "\(profile) has no spare disk to rebuild fragments on, even after REPAIR_DELAY: "
                    + "start or add \(profile.width - up)")
        }
        if let current = state.erasureProfile, state.pendingErasureSetting == nil,
            let wider = state.topology.auto, wider.width > current.width
        {
            erasure.widerProfile = wider.description
            notes.append(
                "a wider erasure profile fits: \(wider) has \(Self.overhead(wider)) % overhead, "
                    + "\(current) has \(Self.overhead(current)) %. To convert, run `dstnode "
                    + "erasure set \(wider)`; a drain then needs \(wider.width) other disks")
        }
        let copies = state.targetReplicationFactor
        if let strongest = active.last(where: { $0.parityCount >= copies }) {
            notes.append(
                "\(strongest) survives \(strongest.parityCount) lost disks, but small chunks have "
                    + "REPLICATION_FACTOR=\(copies) and survive \(copies - 1)")
        }
        report.erasure = erasure
        if !notes.isEmpty { report.notes = (report.notes ?? []) + notes }
    }

    private static func overhead(_ profile: ErasureProfile) -> Int {
        (100 * profile.parityCount + profile.dataCount / 2) / profile.dataCount
    }

    /// - Returns: `nil` if some partition takes coded writes.
    private func fallbackReason(of profile: ErasureProfile) -> String? {
        if writable.count < profile.width {
            return "they need \(profile.width) disks that are up and have free space, and there "
                + "are \(writable.count)"
        }
        let pool = state.pool(of: profile).filter { !$0.nodes.isEmpty }
        if pool.isEmpty { return "their partitions are not assigned yet" }
        return pool.contains { $0.next.isEmpty && $0.nodes.allSatisfy(writable.contains) }
            ? nil : "each of their partitions is moving, or has a disk that is down or full"
    }
}
