import Core
import Foundation
import Messages

// The rules by which sites reach the same state, whatever the order in which changes arrive. Pure.

/// Assigns the sequences of a replicated bucket. They follow the clock, but exceed every sequence
/// that the bucket has seen.
enum HybridClock {
    private static let timeShift: Int64 = 19
    /// In the year 2179. Its sequence is still well below ``VersionID/replicaSequenceEnd``.
    private static let timeMax: Int64 = 3 << 41

    /// The random step makes a tie between two sites rare.
    static func next(after last: Int64, at clocks: CommandClocks, random: UInt64) -> Int64 {
        max(last, reading(at: clocks)) + 1 + Int64(random & 0x1FF)
    }

    static func reading(at clocks: CommandClocks) -> Int64 {
        let time = min(clocks.leader > 0 ? clocks.earlier : clocks.proposer, timeMax)
        return Int64(VersionID.importedSequenceEnd) + time << timeShift
    }
}

/// The order of a key's versions at every site. Greater is newer.
struct VersionRank: Comparable {
    /// As assigned where the version was written.
    let sequence: UInt64
    let modifiedMs: Int64
    let id: Data

    static func < (left: Self, right: Self) -> Bool {
        (left.sequence, left.modifiedMs) == (right.sequence, right.modifiedMs)
            ? left.id.lexicographicallyPrecedes(right.id)
            : (left.sequence, left.modifiedMs) < (right.sequence, right.modifiedMs)
    }
}

extension StoredVersion {
    var rank: VersionRank {
        VersionRank(
            sequence: sequence &- state.origin.displacement, modifiedMs: modifiedMs, id: id)
    }
}

/// Merges another site's tags, retention and legal hold into a stored version, each by itself.
struct ReplicaMerge {
    private(set) var head: ProtoObjectHead
    private(set) var tags: ProtoTagSet
    /// The values that have changed.
    private(set) var changes: [ProtoChangeKind] = []
    /// The retention was left as it is, because the change needs a bypass.
    private(set) var isRetentionRefused = false

    init(
        _ command: ProtoStoreReplica, into head: ProtoObjectHead, tags: ProtoTagSet,
        at clocks: CommandClocks
    ) {
        self.head = head
        self.tags = tags
        let new = command.version.head
        mergeTags(command.version.tags, time: new.replication.tagsMs)
        mergeHold(new.legalHold, time: new.replication.legalHoldMs)
        mergeRetention(
            new.retention, time: new.replication.retentionMs, at: clocks,
            bypassing: command.bypassesGovernance)
    }

    /// A value without a time is the one that the version was written with, and changes nothing.
    private static func wins(_ time: Int64, over stored: Int64, inTie: Bool) -> Bool {
        time > stored || (time == stored && time > 0 && inTie)
    }

    private mutating func mergeTags(_ new: ProtoTagSet, time: Int64) {
        let stored = encode(tags)
        let sent = encode(new)
        let isGreater = stored.lexicographicallyPrecedes(sent)
        guard Self.wins(time, over: head.replication.tagsMs, inTie: isGreater) else { return }
        (tags, head.tagCount, head.replication.tagsMs) = (new, UInt32(new.tags.count), time)
        if stored != sent { changes.append(new.tags.isEmpty ? .deleteTags : .putTags) }
    }

    private mutating func mergeHold(_ new: ProtoLegalHold, time: Int64) {
        guard Self.wins(time, over: head.replication.legalHoldMs, inTie: new == .on) else { return }
        if head.legalHold != new { changes.append(.putLegalHold) }
        (head.legalHold, head.replication.legalHoldMs) = (new, time)
    }

    /// No site can shorten a compliance retention, so the longest wins whatever its time.
    private mutating func mergeRetention(
        _ new: ProtoRetention, time: Int64, at clocks: CommandClocks, bypassing: Bool
    ) {
        guard time > 0 else { return }
        let old = head.retention
        let storedTime = head.replication.retentionMs
        func complianceEnd(_ retention: ProtoRetention) -> Int64 {
            LockRules.isInEffect(retention, at: clocks, bypassing: true) ? retention.untilMs : 0
        }
        let isLonger = (new.untilMs, new.mode.rawValue) > (old.untilMs, old.mode.rawValue)
        let wins =
            complianceEnd(new) == complianceEnd(old)
            ? Self.wins(time, over: storedTime, inTie: isLonger)
            : complianceEnd(new) > complianceEnd(old)
        if wins, new != old {
            isRetentionRefused = !LockRules.allows(
                new, after: old, at: clocks, bypassing: bypassing)
            if isRetentionRefused { return }
            if new.mode == .none { head.clearRetention() } else { head.retention = new }
            changes.append(.putRetention)
        }
        head.replication.retentionMs = max(time, storedTime)
    }
}
