import Core
import Delivery
import Foundation
import Messages
import ObjectStore

/// Finds out whether a destination is still the one that a consumer's replicas were sent to. If it
/// is not, the catalogue begins a scan that checks every one of them.
///
/// A dstorage names its bucket and its timeline. Other stores have no identity, and a disk that was
/// rolled back keeps its own, so the destination must also have some recent replicas.
struct IdentityCheck {
    enum Occasion {
        case idle, delivery, wait
    }

    /// A replica that the destination has acknowledged.
    private struct Witness {
        let key: ObjectKey
        let id: VersionID
    }

    let source: SourceBucket
    let facts: DestinationFacts
    let destination: any ReplicationDestination
    /// Of this cluster. It rises when the catalogue is recovered from a backup.
    let timeline: UInt64

    func run(on occasion: Occasion) async throws {
        // Acknowledgements are not announced, so the caller's copy may be old.
        let address = source.consumer.address
        let all = try await source.log.consumers(of: address.bucketID)
        guard let progress = all.first(where: { $0.spec.id == address.id })?.progress,
            !progress.isClosed
        else { return }
        let stored = progress.binding
        var binding = stored
        (binding.place, binding.timeline) = (facts.identity, max(stored.timeline, timeline))
        binding.placeTimeline = facts.timeline ?? stored.placeTimeline
        var isLost = Self.isReplaced(stored, by: binding)
        // At a dstorage destination each such probe is a write.
        if !isLost, facts.store != .dstorage || occasion != .idle {
            let found = try await examine(progress, on: occasion)
            isLost = found.isLost
            if let witness = found.present, occasion != .delivery || !stored.hasAnchor {
                binding.anchor = .with {
                    ($0.key, $0.version) = (witness.key.data, witness.id.data)
                }
            }
        }
        guard isLost || binding != stored else { return }
        try await source.log.bind(address, to: binding, rechecks: isLost)
    }

    /// What was not known before is no change.
    static func isReplaced(_ old: ProtoDestinationBinding, by new: ProtoDestinationBinding) -> Bool
    {
        guard !old.place.isEmpty else { return false }
        return old.place != new.place || old.timeline != new.timeline
            || (!old.placeTimeline.isEmpty && old.placeTimeline != new.placeTimeline)
    }

    /// The latest replica shows a rollback. The anchor is older than the last check, so it shows a
    /// new bucket that has got the latest one since. Both count only while they are current here,
    /// because lifecycle rules there may remove noncurrent versions.
    private func examine(_ progress: ProtoConsumerProgress, on occasion: Occasion) async throws
        -> (isLost: Bool, present: Witness?)
    {
        // A dstorage has an identity, and its anchor may be old enough to have expired.
        var names = [progress.latest]
        if progress.binding.anchor != progress.latest { names.append(progress.binding.anchor) }
        var present: Witness?
        for name in names where !name.key.isEmpty && (present == nil || facts.store != .dstorage) {
            let key = try ObjectKey(name.key)
            let current = try await source.page(prefix: key.bytes, after: nil, limit: 1).versions
            guard let listed = current.first, listed.object.key == key,
                listed.version.data == name.version
            else { continue }
            let witness = Witness(key: key, id: listed.version)
            switch try await presence(of: witness) {
            case .absent: return (true, nil)
            case .present: present = present ?? witness
            case .excused: break
            }
        }
        // A resync in progress has yet to replace what the sample would miss.
        guard present == nil, !progress.scan.isResync else { return (false, present) }
        return try await sample(includingNoncurrent: occasion == .wait)
    }

    /// One replica that is there is enough, because some of these may have expired.
    private func sample(includingNoncurrent: Bool) async throws -> (isLost: Bool, present: Witness?)
    {
        let prefixes = try await source.rules().enabled.map { Array($0.prefix) }
        var missing = 0
        for prefix in Set(prefixes).sorted(by: { $0.lexicographicallyPrecedes($1) })
            .prefix(ReplicationLimits.witnesses)
        {
            let page = try await source.page(
                prefix: prefix, after: nil, limit: ReplicationLimits.sampled)
            let versions = page.versions.filter { !$0.isDeleteMarker }
            let current = versions.filter(\.isLatest)
            for listed in current.isEmpty && includingNoncurrent ? versions : current
            where missing < ReplicationLimits.witnesses {
                let witness = Witness(key: listed.object.key, id: listed.version)
                switch try await presence(of: witness) {
                case .present: return (false, witness)
                case .absent: missing += 1
                case .excused: break
                }
            }
        }
        return (missing > 0, nil)
    }

    private func presence(of witness: Witness) async throws -> ReplicaPresence {
        guard let item = try await source.item(witness.id, of: witness.key),
            source.state(of: item).isStored
        else { return .excused }
        var record = ProtoChangeRecord()
        (record.etag, record.size) = (item.head.etag, item.head.size)
        record.remoteVersion = source.state(of: item).remoteVersion
        let presence = try await destination.presence(
            of: witness.id, of: witness.key, record: record)
        // Its deletion here may have been replicated meanwhile.
        if presence == .absent, try await source.item(witness.id, of: witness.key) == nil {
            return .excused
        }
        return presence
    }
}
