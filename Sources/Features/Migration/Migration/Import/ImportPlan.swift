import Core
import Foundation
import Messages

/// One change to one version. The steps of a plan are independent of each other.
struct ImportStep: Equatable, Sendable {
    /// With `update`, the metadata is compared first, and may turn out to be equal.
    let action: ProtoImportVersion.Action
    /// As the source lists it; for a removal, as it is stored.
    let listed: ProtoListedVersion
    let stored: ProtoListedVersion?
    let sequence: UInt64

    var moves: Bool { stored.map { $0.origin.sequence != sequence } ?? false }

    /// Whether it could undo a newer import if the source was listed before the stored version was
    /// read. The other steps check the source again before they commit.
    var reliesOnListing: Bool {
        guard let stored else { return false }
        switch action {
        case .marker: return true
        case .put: return listed.modifiedMs < stored.modifiedMs
        default: return moves
        }
    }
}

/// What makes a key's imported versions equal to the source's. Pure.
struct ImportPlan: Equatable, Sendable {
    /// Removals, then the rest from the newest version to the oldest.
    private(set) var steps: [ImportStep] = []

    /// - Parameter distrusts: Whether a version's metadata is compared although its listing shows
    ///   no change.
    init(_ history: KeyHistory, distrusts: (ProtoListedVersion) -> Bool) {
        let imported = history.local.filter(\.hasOrigin)
        let stored = Dictionary(imported.map { ($0.version, $0) }) { first, _ in first }
        let listedIDs = Set(history.source.lazy.map(\.version))
        for old in imported
        where !listedIDs.contains(old.version) && !history.overridden.contains(old.version) {
            steps.append(
                ImportStep(action: .remove, listed: old, stored: old, sequence: old.origin.sequence)
            )
        }
        let entries = history.source.reversed().map { listed in
            var entry = SequencePlan.Entry(modifiedMs: listed.modifiedMs)
            if let old = stored[listed.version], old.isSameWrite(as: listed) {
                (entry.stored, entry.isPinned) = (old.origin.sequence, old.origin.isEdited)
            }
            return entry
        }
        let sequences = SequencePlan.assign(entries, taken: Set(imported.map(\.origin.sequence)))
        for (listed, sequence) in zip(history.source, sequences.reversed())
        where !history.overridden.contains(listed.version) {
            let old = stored[listed.version]
            guard let action = Self.action(listed, over: old, at: sequence, distrusts) else {
                continue
            }
            steps.append(
                ImportStep(action: action, listed: listed, stored: old, sequence: sequence))
        }
    }

    private static func action(
        _ listed: ProtoListedVersion, over old: ProtoListedVersion?, at sequence: UInt64,
        _ distrusts: (ProtoListedVersion) -> Bool
    ) -> ProtoImportVersion.Action? {
        guard let old, old.isSameWrite(as: listed) else { return listed.isMarker ? .marker : .put }
        if !listed.isMarker,
            listed.origin.fingerprint != old.origin.fingerprint || distrusts(listed)
        {
            return .update
        }
        return sequence == old.origin.sequence ? nil : .move
    }
}
