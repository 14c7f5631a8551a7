import Core
import Foundation
import Messages
import ObjectStore

// A listing may omit versions, so only a HEAD shows that one is gone.
extension ObjectSource {
    /// - Parameter version: `nil`: the current one.
    /// - Returns: The entry that a listing should have, with a time in whole seconds.
    func lookUp(
        _ key: ObjectKey, version: VersionID?
    ) async throws(SourceError) -> ProtoListedVersion? {
        var listed = ProtoListedVersion()
        listed.key = key.data
        do {
            let head = try await head(key, version: version).head
            (listed.version, listed.modifiedMs) = (version?.data ?? head.version, head.modifiedMs)
            (listed.size, listed.etag) = (head.size, head.etag)
        } catch {
            if error == .notFound { return nil }
            guard case .deleteMarker(let id, let modified) = error else { throw error }
            guard id == version ?? id else { return nil }
            (listed.version, listed.modifiedMs) = (id.data, modified.milliseconds)
            listed.isMarker = true
        }
        return listed
    }
}

/// A key that the source serves, but leaves out of every listing.
enum HiddenKey {
    /// What a listing would show: the current version, and those with known ids. A version that
    /// cannot be read is left out. Stored ones of the same second keep their order.
    static func versions<Failure: Error>(
        of name: [UInt8], named: [Data], stored: [ProtoListedVersion],
        lookUp: (ObjectKey, VersionID?) async throws(Failure) -> ProtoListedVersion?
    ) async throws(Failure) -> [ProtoListedVersion] {
        guard let key = try? ObjectKey(name) else { return [] }
        let imported = stored.filter(\.hasOrigin)
        let ids = (imported.map(\.version) + named.filter { !$0.isEmpty })
            .compactMap { VersionID(bytes: $0) }
        var (found, seen) = ([ProtoListedVersion](), Set<Data>())
        for id in [VersionID?.none] + ids.map(Optional.some) {
            if let id, seen.contains(id.data) { continue }
            do {
                let listed = try await lookUp(key, id)
                if id == nil, listed == nil { return [] }
                guard var entry = listed, seen.insert(entry.version).inserted else { continue }
                if let old = imported.first(where: { $0.version == entry.version }) {
                    entry = entry.withPreciseTime(of: old)
                }
                found.append(entry)
            } catch {
                if ImportFault.of(error) == nil { throw error }
            }
        }
        return found.prefix(1) + found.dropFirst().sorted { $0.modifiedMs > $1.modifiedMs }
    }
}

extension ImportContext {
    func lookUp(_ key: ObjectKey, version: VersionID?) async throws -> ProtoListedVersion? {
        try await retrying { try await source.lookUp(key, version: version) }
    }

    package func lookUpHidden(
        _ name: [UInt8], versions: [Data], stored: [ProtoListedVersion]
    ) async throws -> [ProtoListedVersion] {
        try await HiddenKey.versions(of: name, named: versions, stored: stored) { key, id in
            try await lookUp(key, version: id)
        }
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
            return found.withPreciseTime(of: old)
        }.compactMap { $0 }
    }
}

extension ProtoListedVersion {
    /// The known time is more precise than a HEAD's, and a delete marker's response may have none.
    fileprivate func withPreciseTime(of old: Self) -> Self {
        var precise = self
        if isMarker || modifiedMs / 1_000 == old.modifiedMs / 1_000 {
            precise.modifiedMs = old.modifiedMs
        }
        return precise.isSameWrite(as: old) ? precise : self
    }
}
