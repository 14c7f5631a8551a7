import Core
import Foundation
import Messages

/// Admission control for nearly full coordinator disks (decision 30).
///
/// All coordinators hold the same catalogue on disks of about the same size, so they fill up
/// together. On full disks nothing could be applied, not even a deletion. Unless a majority of the
/// voters is above its reserve of free space, clients may therefore add data only to ranges whose
/// files have reusable pages. All other commands continue.
extension RaftHost {
    package var diskSpace: HostDiskSpace.Reading? { counters.value.diskSpace }

    /// Deletes the files of snapshot transfers that have not resumed in time, or all of them if
    /// space is low.
    func expireKeptSnapshots() {
        if sender.kept.isEmpty, receiver.kept.isEmpty { return }
        let time: UInt64 = diskSpace?.isBelowReserve == true ? .max : clocks.monotonic.milliseconds
        // If the thread refuses the job, the next call retries.
        _ = snapshotThread.offer { [sender, receiver] in
            sender.kept.expire(by: time)
            receiver.kept.expire(by: time)
        }
    }

    package func setLowSpaceNodes(_ freeBytes: [NodeID: UInt64]) {
        lowSpaceNodes.withLock { $0 = freeBytes }
    }

    /// The free bytes of each coordinator that is below its reserve. Heartbeats take a second to
    /// report that, so a sole voter also uses its own measurement.
    private func lowSpaceDisks(of voters: [NodeID]) -> [NodeID: UInt64] {
        if voters.count == 1, let diskSpace, diskSpace.isBelowReserve {
            return [me: UInt64(diskSpace.freeBytes)]
        }
        return lowSpaceNodes.withLock { $0 }
    }

    /// Whether this node leads the group, and at least half of its voters are below their reserve.
    func isLowOnSpace(_ range: RangeID) -> Bool {
        guard let group = handles[range]?.state, group.isServing else { return false }
        let lowSpace = lowSpaceDisks(of: group.voters)
        guard !lowSpace.isEmpty else { return false }
        let withSpace = group.voters.count { lowSpace[$0] == nil }
        return withSpace * 2 <= group.voters.count
    }

    /// Whether new rows can reuse free pages in the range's file, so that it does not grow. Files
    /// do not shrink, so without this exception deleting objects would never allow new writes.
    ///
    /// Free pages in one file are of no use to another range or to the log, so a majority of the
    /// voters must also have half of the reserve free. Blocks.
    func hasReusableSpace(_ range: RangeID) -> Bool {
        guard let voters = handles[range]?.state.voters, let diskSpace else { return false }
        let lowSpace = lowSpaceDisks(of: voters)
        let withHalfReserve = voters.count {
            (lowSpace[$0] ?? .max) >= UInt64(diskSpace.reservedBytes / 2)
        }
        guard withHalfReserve * 2 > voters.count else { return false }
        // A new bucket takes almost no space, and is useful if any range accepts objects.
        return (range == .system ? ranges : [range]).contains { range in
            // A store that cannot be read counts as having no reusable space.
            let reusable = (try? handles[range]?.store.reusableBytes) ?? 0
            return reusable >= RaftHostLimits.reusableBytesMin
        }
    }

    /// Whether a client's command adds lasting data. Completing an upload does not, because its
    /// parts are already stored. An undecodable command passes, and the state machine rejects it.
    func addsData(_ command: Data, to range: RangeID) -> Bool {
        if range == .system {
            let kind = (try? ProtoSystemCommand(serializedBytes: command))?.kind
            if case .createBucket? = kind { return true }
            return false
        }
        switch (try? ProtoRangeCommand(serializedBytes: command))?.kind {
        case .putObject?, .createUpload?, .putPart?, .commitCopy?: return true
        case .importVersion(let command)?: return [.put, .marker].contains(command.action)
        case .storeReplica(let command)?: return command.version.action != .remove
        case .setConsumers(let command)?: return !command.document.isEmpty
        case .updateVersion(let update)?: return !update.tags.tags.isEmpty
        case .restoreBucket(let command)?: return !command.append.rows.isEmpty
        default: return false
        }
    }
}
