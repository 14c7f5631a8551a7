import Core
import Foundation
import Messages
import ObjectStore
import S3

/// Presents the generations of Google Cloud Storage as S3's versions. Pure.
///
/// It lists a key's generations oldest first, and has no delete markers: a deleted key has only
/// noncurrent generations.
enum CloudStorage {
    /// Its `x-goog-` name is refused beside the `x-amz-` headers of a signature.
    static let listingHeader = ("x-amz-interop-list-objects-format", "enabled")
    static let markerPrefix = "deleted-"

    /// Newest first, with a delete marker on each key that has no current generation.
    ///
    /// - Parameter entries: With all generations of each key.
    static func history(of entries: [ListingEntry]) -> [ListingEntry] {
        func id(_ entry: ListingEntry) -> String {
            entry.version.flatMap { VersionID(bytes: $0.version) }?.description ?? ""
        }
        let sorted = entries.map { (entry: $0, generation: UInt64(id($0)) ?? 0) }.sorted {
            $0.entry.name == $1.entry.name
                ? $0.generation > $1.generation : $0.entry.name.precedes($1.entry.name)
        }
        var history: [ListingEntry] = []
        for (entry, generation) in sorted {
            if let newest = entry.version, !newest.isLatest, history.last?.name != entry.name,
                let id = VersionID(anyText: markerPrefix + String(generation))
            {
                var marker = ProtoListedVersion()
                (marker.key, marker.version) = (newest.key, id.data)
                (marker.isMarker, marker.isLatest) = (true, true)
                marker.modifiedMs = entry.deleted?.milliseconds ?? newest.modifiedMs
                history.append(ListingEntry(name: entry.name, version: marker))
            }
            history.append(entry)
        }
        return history
    }

    /// Objects have generations also in a bucket without versioning, where they are null versions.
    static func translated(_ headers: S3Headers, isVersioned: Bool) -> S3Headers {
        let prefix = "x-goog-"
        var fields = headers.filter { $0.name != "x-amz-version-id" }.map { ($0.name, $0.value) }
        for (name, value) in headers
        where name.hasPrefix(prefix + "meta-") || name == prefix + "storage-class" {
            let own = "x-amz-" + name.dropFirst(prefix.count)
            if !headers.has(own) { fields.append((own, value)) }
        }
        if isVersioned, let id = headers["x-goog-generation"] ?? headers["x-amz-version-id"] {
            fields.append(("x-amz-version-id", id))
        }
        return S3Headers(fields)
    }
}
