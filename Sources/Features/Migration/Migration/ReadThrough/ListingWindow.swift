import Core
import Foundation
import Messages
import ObjectStore

/// The part of a listing that is read next.
struct ListingSpan {
    var prefix: Data
    var delimiter = Data()
    /// Exclusive: a key or a common prefix.
    var after = Data()
    /// Inclusive.
    var last: Data?
    /// Entries from each side.
    var limit = ReadThroughLimits.windowEntriesMin

    mutating func advance(past end: Data) {
        after = end
        limit = min(limit * ReadThroughLimits.windowGrowth, ObjectStoreLimits.pageEntriesMax)
    }

    /// Whether the key is an entry of its own.
    func lists(_ key: Data) -> Bool {
        key.starts(with: prefix)
            && (delimiter.isEmpty || key.dropFirst(prefix.count).range(of: delimiter) == nil)
    }
}

/// A stretch of a listing for which both the source's entries and the changed keys are known. Pure.
struct ListingWindow {
    struct Entry {
        let name: Data
        var isPrefix = false
        /// A client has changed a key under this common prefix.
        var hasChangedKeys = false
        var source: [ProtoListedVersion] = []
        var change: ProtoChangedKey?
        /// What clients see of a key; `nil` while that takes more queries.
        var history: MergedHistory?
    }

    /// In byte order.
    var entries: [Entry]
    /// The last name that it covers; `nil` if it reaches the end of the listing.
    private(set) var end: Data?

    /// - Parameter sourceEnd: The last name of which `source` has everything; `nil`: all.
    init(_ span: ListingSpan, source: SourcePage, sourceEnd: Data?, changes: ProtoChangedKeyList) {
        var byName: [Data: Entry] = [:]
        // No request could name an invalid key. The pass reports it.
        for version in source.versions where (try? ObjectKey(version.key)) != nil {
            byName[version.key, default: Entry(name: version.key)].source.append(version)
        }
        for change in changes.keys {
            byName[change.key, default: Entry(name: change.key)].change = change
        }
        for name in source.commonPrefixes.map({ Data($0) }) {
            byName[name] = Entry(name: name, isPrefix: true)
        }
        for name in changes.commonPrefixes {
            byName[name] = Entry(name: name, isPrefix: true, hasChangedKeys: true)
        }
        entries = byName.values.filter { span.after.precedes($0.name) }
            .sorted { $0.name.precedes($1.name) }
        for end in [sourceEnd, changes.isTruncated ? changes.nextAfter : nil, span.last] {
            cut(after: end)
        }
    }

    mutating func cut(after name: Data?) {
        guard let name, end.map(name.precedes) ?? true else { return }
        end = name
        entries.removeAll { name.precedes($0.name) }
    }

    /// For a listing without versions: decides each key whose current version does not depend on
    /// which of the source's versions are overridden.
    mutating func decideCurrentVersions(isVersioned: Bool) {
        for (index, entry) in entries.enumerated() {
            let change = entry.change ?? ProtoChangedKey()
            let current = change.current
            if change.hasCurrent, !current.hasOrigin || current.origin.isEdited && !isVersioned {
                entries[index].history = MergedHistory(local: [current])
            } else if change.overridesAll {
                entries[index].history = MergedHistory()
            } else if !change.hasOverrides_p {
                entries[index].history = MergedHistory(source: entry.source)
            }
        }
    }
}

extension ListingWindow.Entry {
    /// Without versions: the current one, unless it is a delete marker.
    func listed(withVersions: Bool) -> [ProtoListedVersion] {
        let versions = history?.versions ?? []
        return withVersions ? versions : versions.prefix(1).filter { !$0.isMarker }
    }
}

extension SourcePage {
    /// Of a page that continues, the last name of which it has everything.
    func lastCompleteName(withVersions: Bool) -> Data? {
        let open = versions.last?.key
        let key = withVersions ? versions.last { $0.key != open }?.key : open
        return [key, commonPrefixes.last.map { Data($0) }].compactMap { $0 }.max { $0.precedes($1) }
    }
}

extension Data {
    /// In byte order.
    func precedes(_ other: Data) -> Bool {
        withUnsafeBytes { left in other.withUnsafeBytes { left.lexicographicallyPrecedes($0) } }
    }
}
