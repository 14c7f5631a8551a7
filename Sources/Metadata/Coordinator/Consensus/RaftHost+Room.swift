import Core
import Foundation
import Messages

/// Coordinators have the same catalogue on disks of about the same size, which fill up together.
/// Were they full, nobody could apply anything, not even a deletion. So clients add nothing while
/// fewer than a majority have room, but to ranges whose files have some within; all else goes on
/// (decision 30).
extension RaftHost {
    package var room: HostRoom.Left? { counters.value.room }

    /// Removes the files of transfers that have not resumed in time, or all if space is short.
    func expireKeptSnapshots() {
        if sender.kept.isEmpty, receiver.kept.isEmpty { return }
        let time: UInt64 = room?.isShort == true ? .max : clocks.monotonic.milliseconds
        // Refused: the next call finds the same work.
        _ = snapshotThread.offer { [sender, receiver] in
            sender.kept.expire(by: time)
            receiver.kept.expire(by: time)
        }
    }

    package func setCramped(_ freeBytes: [NodeID: UInt64]) { cramped.withLock { $0 = freeBytes } }

    /// The free bytes of coordinators below their reserve. Heartbeats take a second to report
    /// that, so a sole voter also uses its own measurement.
    private func shortDisks(of voters: [NodeID]) -> [NodeID: UInt64] {
        if voters.count == 1, let room, room.isShort { return [me: UInt64(room.freeBytes)] }
        return cramped.withLock { $0 }
    }

    /// Whether this node leads the group, and most of its voters have too little room for more
    /// objects.
    func isCramped(_ range: RangeID) -> Bool {
        guard let group = handles[range]?.state, group.isServing else { return false }
        let cramped = shortDisks(of: group.voters)
        guard !cramped.isEmpty else { return false }
        let roomy = group.voters.count { cramped[$0] == nil }
        return roomy * 2 <= group.voters.count
    }

    /// Whether new rows take the place of removed ones in the range's file, so that it does not
    /// grow while disks are short of room: else deleting would never help, as files don't shrink.
    /// What another range's file has within is of no use to this one, nor to the log: most voters
    /// must have half of the reserve besides. Blocks.
    func hasRoomWithin(_ range: RangeID) -> Bool {
        guard let voters = handles[range]?.state.voters, let room else { return false }
        let cramped = shortDisks(of: voters)
        let able = voters.count { (cramped[$0] ?? .max) >= UInt64(room.reservedBytes / 2) }
        guard able * 2 > voters.count else { return false }
        // A bucket takes next to nothing, and is of use if any range takes objects.
        return (range == .system ? ranges : [range]).contains { range in
            // One that can't be read now has nothing to offer.
            let reusable = (try? handles[range]?.store.reusableBytes) ?? 0
            return reusable >= RaftHostLimits.reusableBytesMin
        }
    }

    /// Whether a client's command brings something that stays. What ends an upload does not: its
    /// parts are there. Who can't be read is told so by the state machine.
    func addsObjects(_ command: Data, to range: RangeID) -> Bool {
        if range == .system {
            let kind = (try? ProtoSystemCommand(serializedBytes: command))?.kind
            if case .createBucket? = kind { return true }
            return false
        }
        switch (try? ProtoRangeCommand(serializedBytes: command))?.kind {
        case .putObject?, .createUpload?, .putPart?: return true
        case .importVersion(let command)?: return [.put, .marker].contains(command.action)
        case .storeReplica(let command)?: return command.version.action != .remove
        case .setConsumers(let command)?: return !command.document.isEmpty
        case .updateVersion(let update)?: return !update.tags.tags.isEmpty
        case .restoreBucket(let command)?: return !command.append.rows.isEmpty
        default: return false
        }
    }
}
