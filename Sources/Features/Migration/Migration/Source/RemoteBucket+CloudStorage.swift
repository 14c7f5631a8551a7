import Core
import Messages
import ObjectStore
import S3

/// The versions of a bucket in Google Cloud Storage; see ``CloudStorage``.
extension RemoteBucket {
    /// What S3 would respond, except that it may have more entries than the query's limit.
    func cloudStorageVersions(_ query: ListingQuery) async throws(SourceError) -> ListingDocument {
        var rest: [ListingEntry] = []
        if let marker = query.versionMarker {
            let own = ListingQuery(
                withVersions: true, prefix: query.marker, limit: S3Limits.pageMax)
            let history = try await wholeKeys(own).entries.filter { $0.name == query.marker }
            let id = VersionID(anyText: marker)?.data
            guard let index = history.firstIndex(where: { $0.version?.version == id }) else {
                throw .historyChanged
            }
            rest = Array(history[(index + 1)...])
        }
        var following = query
        following.versionMarker = nil
        var document = try await wholeKeys(following)
        document.entries = rest + document.entries
        return document
    }

    /// What a read of a delete marker gets, which only a listing shows.
    ///
    /// - Parameter version: `nil`: the current one.
    func cloudStorageMarker(
        of key: ObjectKey, version: VersionID?
    ) async throws(SourceError) -> SourceError {
        guard version?.description.hasPrefix(CloudStorage.markerPrefix) != false,
            let entry = try await listed(key, version: version), entry.isMarker,
            let id = VersionID(bytes: entry.version)
        else { return .notFound }
        return .deleteMarker(id, modified: WallTime(milliseconds: entry.modifiedMs))
    }

    /// A key's newest generation comes last, so this reads on until two keys are complete. The
    /// second shows ``OrderedListing`` where the first ends.
    private func wholeKeys(_ first: ListingQuery) async throws(SourceError) -> ListingDocument {
        var (query, entries) = (first, [ListingEntry]())
        for _ in 0..<SourceLimits.lookupPages {
            let page = try await fetch(query)
            entries += page.entries
            let last = page.isTruncated ? entries.map(\.name).max { $0.precedes($1) } : nil
            let whole = CloudStorage.history(
                of: entries.filter { $0.version == nil || $0.name != last })
            if whole.first?.name != whole.last?.name || !page.isTruncated {
                return ListingDocument(
                    hasVersions: true, entries: whole, isTruncated: page.isTruncated,
                    nextMarker: page.isTruncated ? whole.last?.name : nil)
            }
            guard let marker = page.nextMarker,
                marker != query.marker || page.nextVersionMarker != query.versionMarker
            else { throw .listingStuck }
            (query.marker, query.versionMarker) = (marker, page.nextVersionMarker)
            query.limit = S3Limits.pageMax
        }
        throw .refused("a key of the source has over \(SourceLimits.lookupPages) pages of versions")
    }
}
