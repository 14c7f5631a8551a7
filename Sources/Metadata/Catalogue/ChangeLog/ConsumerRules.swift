import Foundation
import Messages

// Decides which changes and versions a consumer receives. Pure.

extension ProtoConsumerSpec {
    func notificationRule(for kind: ProtoChangeKind, key: Data) -> ProtoChangeRule? {
        rules.first { $0.includesKind(kind) && $0.covers(key) }
    }
}

extension ProtoReplicationState {
    /// The sites compare these times, so an edit must count as later than the one that it replaces.
    mutating func stamp(_ kind: ProtoChangeKind, at time: Int64) {
        switch kind {
        case .putTags, .deleteTags: tagsMs = max(time, tagsMs &+ 1)
        case .putRetention: retentionMs = max(time, retentionMs &+ 1)
        case .putLegalHold: legalHoldMs = max(time, legalHoldMs &+ 1)
        default: break
        }
    }

    /// The bits of the values that have not changed since then.
    func edits(until time: Int64) -> UInt32 {
        let times: [(kind: ProtoChangeKind, time: Int64)] = [
            (.putTags, tagsMs), (.putRetention, retentionMs), (.putLegalHold, legalHoldMs),
        ]
        return times.filter { $0.time <= time }.map(\.kind).bits
    }

    /// A peer's change to one of this site's own versions is owed to its other destinations.
    var forwardsPeerChanges: Bool { !isReplica && destinations.count > 1 }
}

// A store without edit times takes whatever it is sent. After a restore, sending an acknowledged
// value again would undo a later one there, such as a legal hold.
extension ProtoDestinationState {
    private var acknowledgedEdits: UInt32 {
        let all: [ProtoChangeKind] = [.putTags, .putRetention, .putLegalHold]
        return status == .completed ? all.bits : deliveredEdits
    }

    /// Call it before the status changes, here and below.
    mutating func noteEdit(_ kind: ProtoChangeKind) {
        let edit: ProtoChangeKind = kind == .deleteTags ? .putTags : kind
        deliveredEdits = acknowledgedEdits & ~edit.bit
        restoredEdits &= ~edit.bit
    }

    /// - Parameter restored: The values that a resync may not force on the destination.
    mutating func noteResync(restored: UInt32) {
        deliveredEdits = acknowledgedEdits & restored
        restoredEdits = restored
    }
}

extension ProtoReplicationScan {
    var hasBegun: Bool { !key.isEmpty || isPastVersions }

    func hasPassed(_ version: StoredVersion) -> Bool {
        if isPastVersions { return true }
        return version.key == key
            ? version.sequence < nextSequence : version.key.lexicographicallyPrecedes(key)
    }
}

extension ProtoChangeRule {
    /// A rule for both directions that replicates no deletions still reports them.
    var followsDeletions: Bool { includesKind(.delete) || includesReplicaEdits }

    /// Its prefix and tags, serialized.
    var filter: [UInt8] {
        encode(ProtoChangeRule.with { ($0.prefix, $0.tags) = (prefix, tags) })
    }
}

extension ProtoReplicationHistory {
    private static let rulesBytesMax = 8 << 10

    /// The former rules of each destination, as a consumer would have them.
    var specs: [ProtoConsumerSpec] {
        destinations.map { former in .with { ($0.id, $0.rules) = (former.consumer, former.rules) } }
    }

    /// Keeps the rules of a destination whose filter is no longer in use.
    mutating func replace(_ old: [ProtoChangeRule], by new: [ProtoChangeRule], of id: UInt64) {
        var entry = destinations.first { $0.consumer == id } ?? .with { $0.consumer = id }
        var filters = Set(new.map(\.filter))
        entry.rules = (old + entry.rules).filter { filters.insert($0.filter).inserted }
        for index in entry.rules.indices { entry.rules[index].id = "" }
        if encode(entry).count > Self.rulesBytesMax {
            // A rule that is too broad only marks more changes; a later rule still decides what is
            // sent.
            var all = ProtoChangeRule()
            all.kinds = entry.rules.reduce(0) { $0 | $1.kinds }
            all.includesReplicaEdits = entry.rules.contains { $0.includesReplicaEdits }
            entry.rules = [all]
        }
        destinations.removeAll { $0.consumer == id }
        if !entry.rules.isEmpty || entry.lostDeletions > 0 { destinations.insert(entry, at: 0) }
        destinations = Array(destinations.prefix(ChangeLogLimits.consumersMax))
    }
}
