import Core
import Foundation
import Messages
import ObjectStore

/// Reads the copies of one key back, and compares them with a source that no longer changes.
struct CopyCheck: Sendable {
    enum Result: Equatable {
        case equal
        /// A client or a reclaim has changed the key meanwhile.
        case changed
        case differs(ObjectFailure)
    }

    let objects: ObjectService
    let target: BucketImport

    /// Leaves out the versions that have no copy.
    func run(_ history: KeyHistory) async throws -> Result {
        let slice = BucketSlice(clocks: objects.clocks)
        for pair in VersionPair.all(of: history) {
            guard let copy = pair.copy else { continue }
            let reason: String?
            do {
                reason = try await difference(of: pair, copy, slice)
            } catch {
                if case ObjectStoreError.slowDown = error { throw error }
                reason = try await BucketSlice.reason(for: error, at: target.source)
            }
            guard let reason else { continue }
            if try await hasChanged(pair, copy) { return .changed }
            return .differs(
                ObjectFailure(
                    key: pair.key, version: VersionID(bytes: pair.id),
                    reason: "its copy fails verification: \(reason)"))
        }
        return .equal
    }

    private func difference(
        of pair: VersionPair, _ copy: ProtoListedVersion, _ slice: BucketSlice
    ) async throws -> String? {
        let verifier = VersionVerifier(objects, target.bucket, source: target.source, slice: slice)
        // After the migration, nothing records that a client has edited tags or locks.
        if target.migration != 0, !pair.isOverridden {
            let comparison = try await slice.attempt { try await verifier.compare(pair, copy) }
            if let first = comparison.differences.first { return first.detail }
        } else if !copy.isMarker,
            ![0, pair.source?.origin.fingerprint].contains(copy.origin.fingerprint),
            try await lacksLock(pair, verifier)
        {
            return "MinIO has a legal hold or a retention on it that the copy lacks; set it here"
        }
        for offset in stride(from: 0, to: Int(copy.size), by: slice.stepBytes) {
            let range = offset..<min(Int(copy.size), offset + slice.stepBytes)
            let equal = try await slice.attempt {
                try await verifier.equalBytes(of: pair, etag: copy.etag, in: range)
            }
            if equal < range.count { return "the content differs at byte \(offset + equal)" }
        }
        return nil
    }

    /// For a copy that no longer follows the source, whose metadata has changed in a rollback.
    private func lacksLock(_ pair: VersionPair, _ verifier: VersionVerifier) async throws -> Bool {
        let (key, version) = try pair.name()
        let theirs = try await target.source.head(key, version: version).head
        let address = ObjectAddress(bucket: target.bucket, key: key, version: version)
        let ours = try await verifier.stored(address).0.head
        return ours.lacksLock(of: theirs, at: objects.clocks.wall)
    }

    private func hasChanged(_ pair: VersionPair, _ copy: ProtoListedVersion) async throws -> Bool {
        let stored = try await ImportService(objects).storedVersions(
            of: pair.key, in: target.bucket.id
        ).versions
        guard let now = stored.first(where: { $0.version == pair.id }), now.origin == copy.origin
        else { return true }
        let (key, version) = try pair.name()
        do {
            _ = try await target.source.head(key, version: version)
            return false
        } catch {
            return error == .notFound
        }
    }
}

extension ProtoObjectHead {
    /// Whether the other's legal hold or retention protects more than its own.
    func lacksLock(of other: Self, at now: WallTime) -> Bool {
        if other.legalHold == .on, legalHold != .on { return true }
        guard other.retention.untilMs > now.milliseconds else { return false }
        return other.retention.untilMs > retention.untilMs
            || other.retention.mode == .compliance && retention.mode != .compliance
    }
}

extension VersionPair {
    /// The source has written the version again, or changed its metadata, since it was copied.
    var isOutdatedCopy: Bool {
        guard let source, let local, local.hasOrigin, !local.isMarker, !source.isMarker else {
            return false
        }
        return source.modifiedMs > local.modifiedMs
            || local.isSameWrite(as: source)
                && ![0, source.origin.fingerprint].contains(local.origin.fingerprint)
    }

    /// The stored version, if it is the source's write.
    var copy: ProtoListedVersion? {
        guard var source, let local else { return nil }
        // A client's copy onto the same key keeps the content and the origin, with a new time.
        if local.hasOrigin, !local.isMarker {
            source.modifiedMs = max(source.modifiedMs, local.modifiedMs)
        }
        return local.isSameWrite(as: source) ? local : nil
    }
}
