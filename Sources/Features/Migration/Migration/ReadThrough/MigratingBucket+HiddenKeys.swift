import Core
import Foundation
import Messages
import ObjectStore

// No listing of the bucket leads a pass to a hidden key. So before a client gets one, its name is
// recorded.
extension MigratingBucket {
    private static let slash = UInt8(ascii: "/")

    /// - Parameter version: Empty for the current one.
    func rememberIfHidden(_ key: Data, version: Data) async throws(ObjectStoreError) {
        let names = try await hiddenNames(on: Array(key)).names
        try await remember(
            names.map { name in
                .with { ($0.key, $0.version) = (name, name == key ? version : Data()) }
            })
    }

    /// For a page of a listing with this prefix.
    func rememberIfHidden(_ page: SourcePage, prefix: Data) async throws(ObjectStoreError) {
        let listed = page.versions.map { Array($0.key) } + page.commonPrefixes
        let folder = Array(prefix)
        guard !listed.isEmpty, let end = folder.lastIndex(of: Self.slash) else { return }
        let found = try await hiddenNames(on: Array(folder[...end]))
        var names = found.names
        for name in listed where found.endsBelowKey && name.count > end + 1 {
            let last: Int = name[(end + 1)...].firstIndex(of: Self.slash) ?? name.count - 1
            names.append(Data(name[...last]))
        }
        try await remember(Set(names).map { name in .with { $0.key = name } })
    }

    /// Of a key that the source does not list, with the versions that a pass would find.
    ///
    /// - Returns: `nil` if the source does not have the key.
    func hiddenHistory(of key: Data) async throws(ObjectStoreError) -> MergedHistory? {
        guard key.contains(Self.slash), try await source().hidesKeys else { return nil }
        let names = try await ImportService(service).importDirectory?.hiddenNames(in: bucket) ?? []
        let ids: [Data] = names.filter { $0.key == key }.map(\.version)
        let limit: Int = ObjectStoreLimits.pageEntriesMax
        let stored = try await storedVersions(of: key, limit: limit)
        let found = try await HiddenKey.versions(of: Array(key), named: ids, stored: stored) {
            (key, id) throws(ObjectStoreError) -> ProtoListedVersion? in
            try await require { source throws(SourceError) -> ProtoListedVersion? in
                try await source.lookUp(key, version: id)
            }
        }
        if found.isEmpty { return nil }
        let overridden = try await overridden(among: found.map(\.name))
        let local = try await storedVersions(of: key, limit: limit)
        var history = MergedHistory(
            source: found, local: local.filter { !$0.hasOrigin || $0.origin.isEdited },
            overridden: overridden)
        history.isPartial = true
        return history
    }

    /// For each folder on the path that is also a key, the key or folder directly below it.
    private func hiddenNames(
        on path: [UInt8]
    ) async throws(ObjectStoreError) -> (names: [Data], endsBelowKey: Bool) {
        let ends = path.indices.filter { path[$0] == Self.slash }
        guard !ends.isEmpty, try await source().hidesKeys else { return ([], false) }
        return try await require { source throws(SourceError) -> ([Data], Bool) in
            var names = [Data]()
            var isBelowKey = false
            for end in ends {
                let isKey = try await source.hasKey(Array(path[..<end]))
                if isBelowKey { names.append(Data(path[..<(isKey ? end : end + 1)])) }
                isBelowKey = isKey
            }
            if isBelowKey, path.last != Self.slash { names.append(Data(path)) }
            return (names, isBelowKey)
        }
    }

    private func remember(_ names: [ProtoVersionName]) async throws(ObjectStoreError) {
        if names.isEmpty { return }
        try await ImportService(service).importDirectory?.remember(
            hidden: names, in: bucket, migration: migration)
    }
}
