import Foundation
import Messages

// Which changes and versions a consumer takes. Pure.

extension ProtoChangeRule {
    func takes(_ kind: ProtoChangeKind) -> Bool { kinds & kind.bit != 0 }

    func covers(_ key: Data) -> Bool {
        (prefix.isEmpty || key.prefix(prefix.count) == prefix)
            && (suffix.isEmpty || key.suffix(suffix.count) == suffix)
    }

    /// Compares bytes: equality of strings depends on the binary's version of Unicode.
    func covers(_ present: [ProtoTag]) -> Bool {
        tags.allSatisfy { tag in
            present.contains {
                $0.key.utf8.elementsEqual(tag.key.utf8)
                    && $0.value.utf8.elementsEqual(tag.value.utf8)
            }
        }
    }
}

extension ProtoConsumerSpec {
    func notificationRule(for kind: ProtoChangeKind, key: Data) -> ProtoChangeRule? {
        rules.first { $0.takes(kind) && $0.covers(key) }
    }

    /// A version that replication has taken stays with it when its tags no longer match.
    func replicationRule(
        for kind: ProtoChangeKind, key: Data, tags: [ProtoTag], state: ProtoReplicationState
    ) -> ProtoChangeRule? {
        var rule = rules.first { $0.covers(key) && $0.covers(tags) }
        if rule == nil, state[id] != nil { rule = rules.first { $0.covers(key) } }
        guard let rule, rule.takes(kind) else { return nil }
        let isReplicaEdit = state.isReplica && ProtoChangeKind.edits.contains(kind)
        return isReplicaEdit && !rule.includesReplicaEdits ? nil : rule
    }
}

extension ProtoReplicationState {
    /// Assigning `nil` has no effect.
    subscript(consumer: UInt64) -> ProtoDestinationState? {
        get { destinations.first { $0.consumer == consumer } }
        set {
            guard var state = newValue else { return }
            state.consumer = consumer
            destinations.removeAll { $0.consumer == consumer }
            destinations.append(state)
        }
    }

    /// The sites compare these times, so an edit must count as later than the one that it replaces.
    mutating func stamp(_ kind: ProtoChangeKind, at time: Int64) {
        switch kind {
        case .putTags, .deleteTags: tagsMs = max(time, tagsMs &+ 1)
        case .putRetention: retentionMs = max(time, retentionMs &+ 1)
        case .putLegalHold: legalHoldMs = max(time, legalHoldMs &+ 1)
        default: break
        }
    }
}

extension ProtoReplicationScan {
    func hasPassed(_ version: StoredVersion) -> Bool {
        version.key == key
            ? version.sequence < nextSequence : version.key.lexicographicallyPrecedes(key)
    }
}
