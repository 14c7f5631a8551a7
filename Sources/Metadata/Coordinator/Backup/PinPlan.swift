import Core
import Messages
import Placement

/// Decides for `PinController` when a backup's lease or garbage pin ends. Pure.
///
/// The lease shows that the gateway writing the backup is alive. The pin stops garbage collection
/// from deleting chunks that the backup references, and so costs disk space.
struct PinPlan {
    /// A lease expires if it is not renewed for this long. Writers renew it every 10 s.
    static let leaseMilliseconds: UInt64 = 60_000
    /// The pause between two releases for lack of space, in which garbage collection can free some.
    static let releasePauseMilliseconds: UInt64 = 60_000
    private static let freePercentMin: UInt64 = 5
    /// Two nodes measure a shared file system at different moments, so their results may differ.
    private static let sameDiskToleranceBytes: UInt64 = 16 << 20

    struct Disk {
        var usedBytes: UInt64
        var freeBytes: UInt64
    }

    /// The running backup's renewal count, and when this node first saw that count.
    private var lease: (id: String, renewals: UInt64, since: MonotonicTime)?
    private var lastRelease: MonotonicTime?

    /// Uses this node's monotonic clock, so that a wrong wall clock can neither block nor end
    /// backups.
    ///
    /// - Returns: The running backup, if its lease has expired.
    mutating func abandoned(in records: [ProtoBackupRecord], at now: MonotonicTime) -> String? {
        guard let running = records.first(where: { $0.state == .running }) else { return nil }
        guard let lease, lease.id == running.id, lease.renewals == running.renewals else {
            lease = (running.id, running.renewals, now)
            return nil
        }
        return now.milliseconds - lease.since.milliseconds >= Self.leaseMilliseconds
            ? running.id : nil
    }

    static func expired(in records: [ProtoBackupRecord], at now: WallTime) -> [String] {
        records.filter {
            $0.state == .complete && $0.pin == .held && $0.pinExpiresMs <= now.milliseconds
        }.map(\.id)
    }

    /// Whether too few storage nodes have free space for all copies of a new chunk, or the total
    /// free space is low. A single full node among many is left to rebalancing.
    static func isNearlyFull(_ disks: [Disk], replicationFactor: Int) -> Bool {
        func isShort(_ used: UInt64, _ free: UInt64) -> Bool {
            free
                < max(
                    (used + free) / 100 * freePercentMin, 2 * UInt64(PlacementLimits.refusalBytes))
        }
        // Both values are 0 for a node that has not reported yet.
        let disks = disks.filter { $0.usedBytes > 0 || $0.freeBytes > 0 }
        guard !disks.isEmpty else { return false }
        let withSpace = disks.count { !isShort($0.usedBytes, $0.freeBytes) }
        return withSpace < min(replicationFactor, disks.count)
            || isShort(disks.reduce(0) { $0 + $1.usedBytes }, disks.reduce(0) { $0 + $1.freeBytes })
    }

    /// Whether the coordinators refuse writes for lack of space, and deleting chunks would end
    /// that. Releasing a pin gains nothing for a coordinator with a disk of its own.
    ///
    /// Nodes that report the same free space are assumed to share a disk. Unlike a comparison of
    /// device numbers, this also works for containers and for the datasets of one storage pool.
    ///
    /// - Parameters:
    ///   - shortVoters: The free bytes of each voter that is below its reserve.
    ///   - storageNodes: The free bytes of each storage node's file system.
    static func isSharedDiskFull(
        voterCount: Int, shortVoters: [UInt64], storageNodes: [UInt64]
    ) -> Bool {
        let sharing = shortVoters.count { free in
            storageNodes.contains { max($0, free) - min($0, free) <= sameDiskToleranceBytes }
        }
        let withSpace = voterCount - shortVoters.count
        return withSpace * 2 <= voterCount && (withSpace + sharing) * 2 > voterCount
    }

    /// Chooses pins to release because the cluster is nearly full.
    ///
    /// - Parameter heldBytes: The garbage that each backup's pin retains, by backup id. An older
    ///   pin retains everything that a newer one does.
    /// - Returns: The fewest oldest pins whose release frees any space.
    mutating func releasedForSpace(
        in records: [ProtoBackupRecord], heldBytes: [String: UInt64], at now: MonotonicTime
    ) -> [String] {
        if let lastRelease,
            now.milliseconds - lastRelease.milliseconds < Self.releasePauseMilliseconds
        {
            return []
        }
        let pinned = records.filter { $0.state == .complete && $0.pin == .held }.map(\.id)
        guard let most = pinned.compactMap({ heldBytes[$0] }).max(), most > 0 else { return [] }
        lastRelease = now
        return pinned.filter { heldBytes[$0] == most }
    }
}
