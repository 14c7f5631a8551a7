import Core
import Foundation
import Messages
import ObjectStore

// A version that becomes current here by a delete is still noncurrent at the source, whose
// lifecycle rules may expire it. So it is copied first, and the delete detaches it from the source.
extension MigratingBucket {
    private static let unknownVersions: String =
        "The source of this bucket's migration does not list this key, so the version that would "
        + "become current is unknown. Read that version by its id first, or delete this one at the "
        + "source or after the migration."

    /// - Returns: The source's version that deleting these makes current. It is stored by then,
    ///   unless it cannot be copied at all.
    func uncover(_ key: Data, deleting ids: Set<Data>) async throws(ObjectStoreError) -> Data? {
        let uncovered = try await unlessEnded { () throws(ObjectStoreError) -> Data? in
            let stored = try await storedVersions(of: key, limit: ids.count + 1)
            let kept = stored.first { !ids.contains($0.version) }
            if kept?.hasOrigin == false { return nil }
            let versions = try await self.versions(of: key, stored: stored, deleting: ids)
            guard let current = versions.first, ids.contains(current.version),
                let next = versions.first(where: { !ids.contains($0.version) }), next.hasOrigin,
                !next.isMarker
            else { return nil }
            if kept?.isSameWrite(as: next) != true || kept?.version != next.version {
                try await copy(key, next.version)
            }
            return next.version
        }
        return uncovered.flatMap { $0 }
    }

    /// As clients see them. While the source is down, the stored ones serve if they are enough.
    private func versions(
        of key: Data, stored: [ProtoListedVersion], deleting ids: Set<Data>
    ) async throws(ObjectStoreError) -> [ProtoListedVersion] {
        let deleted = stored.filter { ids.contains($0.version) }
        let hasNext = deleted.count < stored.count
        let canDoWithout =
            deleted.count == ids.count
            && (hasNext || !deleted.contains { $0.isMarker && $0.hasOrigin })
        var lookup = self
        lookup.need = canDoWithout ? .optional : .required
        let history: MergedHistory
        do {
            history = try await lookup.history(of: key)
        } catch {
            guard canDoWithout, error.isSourceFailure, error != .migrationEnded else { throw error }
            return stored
        }
        let versions: [ProtoListedVersion] = history.versions
        if history.isPartial, !versions.isEmpty, versions.allSatisfy({ ids.contains($0.version) }) {
            throw .invalidRequest(Self.unknownVersions)
        }
        return versions
    }

    func storedVersions(
        of key: Data, limit: Int
    ) async throws(ObjectStoreError) -> [ProtoListedVersion] {
        var query = ProtoListVersions()
        (query.bucket, query.prefix, query.limit) = (bucket.id.rawValue, key, UInt32(limit))
        let listed = try await service.checkedQuery(.listVersions(query), bucket: bucket.id)
            .versions
        return listed.versions.filter { $0.key == key }
    }

    private func copy(_ key: Data, _ version: Data) async throws(ObjectStoreError) {
        let from = BucketImport(bucket: bucket, migration: migration, source: try await source())
        do {
            try await ImportService(service).importNow(
                ObjectKey(stored: key), version: try VersionID(stored: version), from: from)
        } catch .damaged {
            // Passes report it as a failure, and the newer version must remain deletable.
        }
    }
}
