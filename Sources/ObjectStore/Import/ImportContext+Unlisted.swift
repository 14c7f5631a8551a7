import Core
import Foundation
import Messages

// A listing may omit versions, so only a HEAD shows that one is gone.
extension ImportContext {
    /// - Parameter version: `nil`: the current one.
    /// - Returns: The entry that a listing should have, with a time in whole seconds.
    func lookUp(_ key: ObjectKey, version: VersionID?) async throws -> ProtoListedVersion? {
        var listed = ProtoListedVersion()
        listed.key = key.data
        do {
            let head = try await retrying { try await source.head(key, version: version).head }
            (listed.version, listed.modifiedMs) = (version?.data ?? head.version, head.modifiedMs)
            (listed.size, listed.etag) = (head.size, head.etag)
        } catch SourceError.deleteMarker(let id, let modified) {
            guard id == version ?? id else { return nil }
            (listed.version, listed.modifiedMs) = (id.data, modified.milliseconds)
            listed.isMarker = true
        } catch SourceError.notFound {
            return nil
        }
        return listed
    }

    /// Those of `known` that the source has, but that `history` lacks on the source's side.
    func unlisted(
        _ known: [ProtoListedVersion], in history: KeyHistory
    ) async throws -> [ProtoListedVersion] {
        guard !known.isEmpty else { return [] }
        var seen = history.overridden.union(history.source.lazy.map(\.version))
        return try await lanes.map(known.filter { seen.insert($0.version).inserted }) {
            old -> ProtoListedVersion? in
            try await charge(0)
            let version = try VersionID(stored: old.version)
            guard let found = try await lookUp(ObjectKey(stored: old.key), version: version) else {
                return nil
            }
            // The known time is more precise, and a delete marker's response may have none.
            var precise = found
            if found.isMarker || found.modifiedMs / 1_000 == old.modifiedMs / 1_000 {
                precise.modifiedMs = old.modifiedMs
            }
            return precise.isSameWrite(as: old) ? precise : found
        }.compactMap { $0 }
    }
}
