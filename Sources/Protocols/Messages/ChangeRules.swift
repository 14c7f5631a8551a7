import Foundation

// Which changes and versions a rule selects. Pure. The catalogue applies commands by these, so a
// change here needs a feature version.

extension ProtoChangeRule {
    package func includesKind(_ kind: ProtoChangeKind) -> Bool { kinds & kind.bit != 0 }

    package func covers(_ key: Data) -> Bool {
        (prefix.isEmpty || key.prefix(prefix.count) == prefix)
            && (suffix.isEmpty || key.suffix(suffix.count) == suffix)
    }

    /// Compares bytes: equality of strings depends on the binary's version of Unicode.
    package func covers(_ present: [ProtoTag]) -> Bool {
        tags.allSatisfy { tag in
            present.contains {
                $0.key.utf8.elementsEqual(tag.key.utf8)
                    && $0.value.utf8.elementsEqual(tag.value.utf8)
            }
        }
    }

    /// Whether the destination should have a version that this rule selects. Under a rule for both
    /// directions, that includes the replicas from other sites.
    package func expects(_ state: ProtoReplicationState, at consumer: UInt64) -> Bool {
        state[consumer] != nil || (state.isReplica ? includesReplicaEdits : includesExisting)
    }
}

extension ProtoConsumerSpec {
    /// The rule that applies to a version. Once replication has selected a version, it stays
    /// selected even if its tags no longer match.
    package func decidingRule(
        key: Data, tags: [ProtoTag], state: ProtoReplicationState
    ) -> ProtoChangeRule? {
        if let rule = rules.first(where: { $0.covers(key) && $0.covers(tags) }) { return rule }
        return state[id]?.wasSelected == true ? rules.first { $0.covers(key) } : nil
    }

    package func replicationRule(
        for kind: ProtoChangeKind, key: Data, tags: [ProtoTag], state: ProtoReplicationState
    ) -> ProtoChangeRule? {
        guard let rule = decidingRule(key: key, tags: tags, state: state), rule.includesKind(kind)
        else { return nil }
        let isReplicaEdit = state.isReplica && ProtoChangeKind.edits.contains(kind)
        return isReplicaEdit && !rule.includesReplicaEdits ? nil : rule
    }
}

extension ProtoDestinationState {
    /// `false` for a version that only a rule which was off has selected.
    package var wasSelected: Bool { status != .skipped || isStored }
}

extension ProtoReplicationState {
    /// Assigning `nil` has no effect.
    package subscript(consumer: UInt64) -> ProtoDestinationState? {
        get { destinations.first { $0.consumer == consumer } }
        set {
            guard var state = newValue else { return }
            state.consumer = consumer
            destinations.removeAll { $0.consumer == consumer }
            destinations.append(state)
        }
    }
}
