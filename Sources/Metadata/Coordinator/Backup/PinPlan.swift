import Core
import Messages
import Placement

/// Decides when the system leader ends the lease or the pin of a backup. Pure.
struct PinPlan {
    /// A lease that is not renewed for this long ends. Writers renew every 10 s.
    static let leaseMilliseconds: UInt64 = 60_000
    /// After a release for space: time for garbage collection before the next one.
    static let releasePauseMilliseconds: UInt64 = 60_000
    private static let freePercentMin: UInt64 = 5
    /// Two nodes measure one file system at different moments.
    private static let sameDiskToleranceBytes: UInt64 = 16 << 20

    struct Disk {
        var usedBytes: UInt64
        var freeBytes: UInt64
    }

    private var lease: (id: String, renewals: UInt64, since: MonotonicTime)?
    private var lastRelease: MonotonicTime?

    /// Measures by this node's monotonic clock, so that no wrong wall clock blocks or ends backups.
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

    /// Whether too few storage nodes have space for all copies of new chunks, or all together have
    /// little. One full node among many is for rebalancing to solve.
    static func isNearlyFull(_ disks: [Disk], replicationFactor: Int) -> Bool {
        func isShort(_ used: UInt64, _ free: UInt64) -> Bool {
            free
                < max(
                    (used + free) / 100 * freePercentMin, 2 * UInt64(PlacementLimits.refusalBytes))
        }
        // A node that has not reported yet has neither.
        let disks = disks.filter { $0.usedBytes > 0 || $0.freeBytes > 0 }
        guard !disks.isEmpty else { return false }
        let roomy = disks.count { !isShort($0.usedBytes, $0.freeBytes) }
        return roomy < min(replicationFactor, disks.count)
            || isShort(disks.reduce(0) { $0 + $1.usedBytes }, disks.reduce(0) { $0 + $1.freeBytes })
    }

    /// Whether the coordinators refuse writes for lack of space, and deleting chunks would end
    /// that. Releasing a pin gains nothing for a coordinator with a disk of its own.
    ///
    /// Nodes that report the same free space are taken to share a disk. Unlike a device number,
    /// that also holds for containers and for the datasets of one pool.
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

    /// - Parameter heldBytes: By backup. An older pin holds all that a newer one does.
    /// - Returns: The oldest pins, as few as free any space.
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
