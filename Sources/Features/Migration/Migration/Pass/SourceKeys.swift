import AdminAPI
import Core
import Foundation
import Messages
import ObjectStore
import S3

/// The source's keys in byte order, with those that it hides from the bucket's listing, as far as
/// they can be found.
///
/// While MinIO has a key `a`, it lists what is under `a/b/` only for a prefix that starts with
/// that, and the key `a/b` never. No request shows whether there are such names. They are known
/// from what clients have read, and from what is stored here.
struct SourceKeys: Sendable {
    /// A key of the source, while later keys may be in the folder of its name.
    private struct Parent {
        let key: [UInt8]
        var isReported = false
    }

    private let source: any ObjectSource
    private let context: ImportContext
    private var listing: VersionStream
    /// Listings of hidden folders that have begun, and the prefixes of later ones, descending.
    private var folders: [VersionStream] = []
    private var prefixes: [[UInt8]] = []
    /// Hidden keys, descending.
    private var names: [ProtoVersionName]
    /// Each is a prefix of the next.
    private var parents: [Parent] = []
    private var hasParents: Bool
    private var storedFolder: [UInt8] = []
    private var last: [UInt8]

    init(_ objects: ObjectService, _ target: BucketImport, after: [UInt8]) {
        (source, last, hasParents) = (target.source, after, after.isEmpty)
        context = ImportContext(objects, target, lanes: TransferLanes(idle: 0)) { _ in }
        listing = VersionStream(target.source, after: after)
        names = target.hidden.filter { $0.key.last != .slash && after.precedes(Array($0.key)) }
            .sorted { $1.key.lexicographicallyPrecedes($0.key) }
        add(target.hidden.filter { $0.key.last == .slash }.map { Array($0.key) })
    }

    /// - Parameter stored: The next key here.
    /// - Returns: The next key of either side, which stays in the stream; `nil` at the end.
    mutating func peek(stored: [UInt8]?) async throws -> [UInt8]? {
        var first = Self.first(try await listing.peek(), stored)
        guard source.hidesKeys else { return first }
        if !hasParents { try await findParents() }
        if let stored, let folder = hiddenFolder(of: stored), folder != storedFolder {
            storedFolder = folder
            add([folder])
        }
        first = Self.first(first, names.last.map { Array($0.key) })
        var open: [VersionStream] = []
        while true {
            if folders.isEmpty, let prefix = prefixes.last, first?.precedes(prefix) != true {
                folders.append(VersionStream(source, prefix: prefixes.removeLast(), after: last))
            }
            guard var folder = folders.popLast() else { break }
            guard let key = try await folder.peek() else { continue }
            first = Self.first(first, key)
            open.append(folder)
        }
        folders = open
        return first
    }

    /// Removes the key that ``peek(stored:)`` has returned.
    mutating func take(_ key: [UInt8], stored: VersionStream.Group?) async throws -> KeyHistory {
        // A cursor in such a listing would skip keys.
        guard last.isEmpty || last.precedes(key) else {
            let texts = [key, last].map { String(decoding: $0, as: UTF8.self).debugDescription }
            throw SourceError.unavailable(
                "the source's listing is out of order: \(texts[0]) follows \(texts[1])")
        }
        last = key
        var group = try await listing.take(key)
        guard source.hidesKeys else { return KeyHistory(key: key, source: group, local: stored) }
        for index in folders.indices {
            let found = try await folders[index].take(key)
            if group.versions.isEmpty { group = found }
        }
        var ids: [Data] = []
        while names.last?.key.elementsEqual(key) == true { ids.append(names.removeLast().version) }
        parents.removeAll { !key.starts(with: $0.key) || key[$0.key.count] > .slash }
        let parent = parents.lastIndex { key[$0.key.count] == .slash }
        if group.versions.isEmpty, parent != nil || !ids.isEmpty {
            group.versions = try await context.lookUpHidden(
                key, versions: ids, stored: stored?.versions ?? [])
        }
        var history = KeyHistory(key: key, source: group, local: stored)
        guard !group.versions.isEmpty else { return history }
        if let parent {
            let prefix = parents[parent].key + [.slash]
            if key == prefix { addProbes(of: prefix) }
            if !parents[parent].isReported {
                history.suspect = SuspectFolder(prefix: prefix, hasKeys: true)
                parents[parent].isReported = true
            }
        }
        guard key.last != .slash else { return history }
        parents.append(Parent(key: key))
        if history.suspect == nil, Self.looksLikeFolder(history) {
            history.suspect = SuspectFolder(prefix: key + [.slash], hasKeys: false)
        }
        return history
    }

    /// Some tools mark a folder with an empty object of its name, and replicating the deletion of a
    /// folder's name leaves a delete marker without a version.
    private static func looksLikeFolder(_ history: KeyHistory) -> Bool {
        func isLetter(_ byte: UInt8) -> Bool { byte >= 0x80 || (0x61...0x7A).contains(byte | 0x20) }
        let name: ArraySlice<UInt8> = history.key.split(separator: UInt8.slash).last ?? []
        let versions = history.source.filter { !$0.isMarker }
        let isLoneMarker = versions.isEmpty && history.local.allSatisfy { $0.isMarker }
        guard isLoneMarker || versions.contains(where: { $0.size == 0 }), name.count >= 3
        else { return false }
        if name.contains(UInt8(ascii: "=")) { return !name.contains(UInt8(ascii: ".")) }
        return name.first.map(isLetter) == true
            && name.allSatisfy { isLetter($0) || "-_ ".utf8.contains($0) }
    }

    private static func first(_ left: [UInt8]?, _ right: [UInt8]?) -> [UInt8]? {
        guard let left, let right else { return left ?? right }
        return right.precedes(left) ? right : left
    }

    private mutating func add(_ added: [[UInt8]]) {
        let ahead = Set(prefixes + added).filter { [last] in last.precedes($0.prefixEnd) }
        prefixes = ahead.sorted { $1.precedes($0) }
    }

    /// With a folder object `a/` beside `a`, MinIO lists a prefix such as `a/b`. Names that start
    /// with `x`, as its own file `xl.meta` does, or with a dot remain hidden.
    private mutating func addProbes(of folder: [UInt8]) {
        let initials: [UInt8] = (0x21...0x7E).filter { !"x./\\".utf8.contains($0) }
        add(initials.map { folder + [$0] })
    }

    /// The folder directly below the nearest parent that hides the key.
    private func hiddenFolder(of key: [UInt8]) -> [UInt8]? {
        guard let parent = parents.last(where: { key.starts(with: $0.key + [.slash]) }),
            let end = key[(parent.key.count + 1)...].firstIndex(of: .slash)
        else { return nil }
        return Array(key[...end])
    }

    /// Restores the state that a walk from the beginning would have at the cursor.
    private mutating func findParents() async throws {
        let cursor = last
        for end in 1...cursor.count where end == cursor.count || cursor[end] <= .slash {
            let key = Array(cursor[..<end])
            guard key.last != .slash, try await source.hasKey(key) else { continue }
            parents.append(Parent(key: key))
            let folder = key + [.slash]
            if cursor.starts(with: folder), try await source.hasKey(folder) {
                addProbes(of: folder)
            }
        }
        hasParents = true
    }
}

extension SuspectFolder {
    /// With the remedy.
    var reason: String {
        let cause = hasKeys ? "Only some of its keys may have been found" : "It may be a folder"
        return "\(cause), and MinIO hides a folder's keys while an object has the folder's name. "
            + "Rename that object and delete its versions at the source, or list each subfolder "
            + "through this cluster. `dstnode migrate finish --accept-hidden-keys` ends without "
            + "the keys that were not found."
    }

    var name: String { String(decoding: prefix, as: UTF8.self).excerpt() }

    func omission(in bucket: String) -> MigrationOmission {
        MigrationOmission(bucket: bucket, subject: "keys under \(name)", reason: reason)
    }
}
