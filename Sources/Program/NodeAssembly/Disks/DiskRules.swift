import Core

/// Decides whether a disk may be used, given the others of its process. Pure.
struct DiskRules: Sendable {
    let requiresMounts: Bool
    /// The root file system and, in a container, the host's file system that holds containers.
    let systemDevices: Set<UInt64>
    /// Without ``requiresMounts``: still requires a mount where the disks in use each have one.
    var followsOtherDisks = false

    private static let trialAdvice = "or set REQUIRE_MOUNTS=false for a trial on plain directories"

    /// An empty mount point looks like a blank disk, and differs only in its file system. A
    /// directory that has joined a cluster is evidently there, wherever it is.
    func mountProblem(of disk: DiskFacts, among others: [DiskFacts]) -> DiskProblem? {
        if let point = disk.missingMount, disk.identity?.cluster == nil {
            return DiskProblem(
                "it is not mounted, although /etc/fstab lists a disk at \(point): mount the disk, "
                    + "or remove its line")
        }
        let used = Set(others.filter { $0.identity?.cluster != nil }.map(\.device))
        let expectsMount = followsOtherDisks && !used.isEmpty && !used.contains(disk.device)
        guard requiresMounts || expectsMount, disk.identity?.cluster == nil else { return nil }
        let isOnSystem = systemDevices.contains(disk.device)
        guard isOnSystem || others.contains(where: { $0.outerDevices.contains(disk.device) }) else {
            return nil
        }
        let place = isOnSystem ? "the root file system" : "the file system of the mount points"
        return DiskProblem(
            "it is not mounted, and writes would fill \(place): mount the disk, \(Self.trialAdvice)"
        )
    }

    /// Why two entries cannot both be used.
    func conflict(_ first: DiskFacts, _ second: DiskFacts) -> DiskProblem? {
        let both = "\(first.path) and \(second.path)"
        if (first.device, first.inode) == (second.device, second.inode) {
            return DiskProblem("\(both) are the same directory: list each disk once in DATA_PATHS")
        }
        for (inner, outer) in [(first, second), (second, first)]
        where inner.realPath.hasPrefix(outer.realPath + "/") {
            return DiskProblem(
                "\(inner.path) is inside \(outer.path): mount the disks side by side")
        }
        if let node = first.identity?.node, node == second.identity?.node {
            return DiskProblem(
                "\(both) both hold node \(node), so one is a clone: erase the copy, or take it out "
                    + "of DATA_PATHS")
        }
        if let one = first.identity?.cluster, let other = second.identity?.cluster, one != other {
            return DiskProblem(
                "\(both) belong to different clusters, \(one) and \(other): take the foreign disk "
                    + "out of DATA_PATHS. It may hold the only copy of its cluster's data")
        }
        guard requiresMounts, first.failureDomain == second.failureDomain else { return nil }
        // Earlier releases took subvolumes and datasets for disks. Such a node keeps starting.
        let isInUse: Bool = first.identity != nil && second.identity != nil
        guard first.device == second.device || !isInUse else { return nil }
        return DiskProblem(
            "\(both) are on one file system, and would fail together: list one directory for each "
                + "disk or pool, \(Self.trialAdvice)")
    }

    /// - Parameter cluster: The one that this process is known to be in.
    func clusterProblem(of disk: DiskFacts, in cluster: ClusterID?) -> DiskProblem? {
        guard let cluster, let own = disk.identity?.cluster, own != cluster else { return nil }
        return DiskProblem(
            "\(disk.path) belongs to another cluster, \(own), not to \(cluster): take it out of "
                + "DATA_PATHS. It may hold the only copy of its cluster's data")
    }

    /// One line for each file system that several entries share.
    static func sharingNotes(_ disks: [DiskFacts]) -> [String] {
        Dictionary(grouping: disks, by: \.failureDomain).values.filter { $0.count > 1 }.map {
            let shared: String =
                Set($0.map(\.device)).count == 1
                ? "file system (REQUIRE_MOUNTS=false)" : "btrfs file system or ZFS pool"
            return "\($0.map(\.path).joined(separator: ", ")) share one \(shared): they count as "
                + "\($0.count) disks, but fail together and share their free space"
        }.sorted()
    }
}
