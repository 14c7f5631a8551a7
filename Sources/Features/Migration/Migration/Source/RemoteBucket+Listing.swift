import Core
import Foundation
import Messages
import ObjectStore
import S3

extension RemoteBucket {
    func list(_ request: SourceListRequest) async throws(SourceError) -> SourcePage {
        try await identifyProduct()
        let scope = ListingScope(request)
        let cursor = try ListingCursor(request.start, in: scope)
        guard !scope.ends(before: cursor.position) else { return SourcePage() }
        if connection.product == .seaweedFS {
            return try await walk(scope, after: cursor.position)
        }
        let isMinIO = connection.product == .minIO
        var listing = OrderedListing(
            scope: scope, cursor: cursor, isMinIO: isMinIO,
            usesTags: isMinIO ? try await tagsMarkers() : false)
        let isCloudStorage = connection.product == .cloudStorage
        let isPlain =
            isCloudStorage || lacks(.listVersions) ? try await !settings().mayHaveVersions : false
        if isCloudStorage, scope.withVersions, !isPlain {
            return try listing.page(of: try await cloudStorageVersions(listing.query))
        }
        if scope.withVersions, cursor.token == nil, !isPlain,
            let document = try await versions(listing.query)
        {
            return try await page(of: listing, from: document)
        }
        listing.scope.withVersions = false
        return try await page(of: listing, from: try await fetch(listing.query))
    }

    private func walk(_ scope: ListingScope, after position: [UInt8]) async throws(SourceError)
        -> SourcePage
    {
        let isVersioned = try await mayHaveVersions()
        var walk = DirectoryWalk(scope, after: position, isVersioned: isVersioned, fetch: fetch)
        var page = try await walk.page()
        guard isVersioned else { return page }
        // SeaweedFS derives a null version's listed ETag from its internal chunks.
        for (index, entry) in page.versions.enumerated()
        where entry.version.isEmpty && entry.size > 0 {
            var request = SourceRequest(method: .head, bucket: name, key: Array(entry.key))
            request.add("versionId", "null")
            // If it has just been deleted, reading it will say so.
            if case .success(let etag?) = try await connection.send(
                request, receive: { $0.headers["etag"] })
            {
                page.versions[index].etag = ETag.withoutQuotes(etag)
            }
        }
        if !scope.withVersions {
            for index in page.versions.indices { page.versions[index].version = Data() }
        }
        return page
    }

    private func page(of listing: OrderedListing, from document: ListingDocument)
        async throws(SourceError) -> SourcePage
    {
        var document = document
        if let query = listing.replacement(for: document) { document = try await fetch(query) }
        let page = try listing.page(of: document)
        return listing.isMinIO ? try await withETags(page) : page
    }

    /// Old releases of MinIO list no ETag for empty directories, and none at all with
    /// `--no-compat`.
    private func withETags(_ listed: SourcePage) async throws(SourceError) -> SourcePage {
        var page = listed
        for (index, entry) in listed.versions.enumerated()
        where entry.etag.isEmpty && !entry.isMarker {
            var request = SourceRequest(method: .head, bucket: name, key: Array(entry.key))
            if let id = VersionID(bytes: entry.version), !id.isNull {
                request.add("versionId", id.description)
            }
            // If it has just been deleted, reading it will say so.
            if case .success(let headers) = try await connection.send(request, receive: \.headers) {
                page.versions[index].etag = try SourceObject(minIOHeaders: headers).head.etag
            }
            page.versions[index].modifiedMs = max(0, entry.modifiedMs)
        }
        return page
    }

    /// The listing's entry for a version, or for the newest one.
    func listed(
        _ key: ObjectKey, version: VersionID?
    ) async throws(SourceError) -> ProtoListedVersion? {
        var request = SourceListRequest()
        (request.prefix, request.limit) = (key.bytes, 10)
        if key.bytes.last == .slash, key.bytes.count > 1, connection.product == .minIO,
            try await !tagsMarkers()
        {
            // Old releases leave an empty directory out of the listing of its own prefix.
            request.prefix.removeLast()
            request.start = .after((request.prefix + [.dot]).prefixEnd)
        }
        let (name, id) = (key.data, version.map { Data($0.bytes) })
        for _ in 0..<SourceLimits.lookupPages {
            let page = try await list(request)
            for entry in page.versions {
                guard entry.key == name else { return nil }
                if id == nil || entry.version == id { return entry }
            }
            guard let continuation = page.continuation else { return nil }
            (request.start, request.limit) = (.continuing(continuation), SourceListRequest().limit)
        }
        throw .unreadable("its key has over \(SourceLimits.lookupPages) pages of versions")
    }

    func fetch(_ query: ListingQuery) async throws(SourceError) -> ListingDocument {
        switch try await response(to: query) {
        case .success(let document) where document.hasVersions == query.withVersions:
            return document
        case .success: throw .notAListing
        case .fault(let fault):
            throw fault.error(of: "list bucket \(name.printable)", needing: "s3:ListBucket")
        }
    }

    /// - Returns: `nil` if the source does not list versions and the bucket has none.
    private func versions(_ query: ListingQuery) async throws(SourceError) -> ListingDocument? {
        let action = "list the versions of bucket \(name.printable)"
        switch try await response(to: query) {
        case .success(let document):
            if document.hasVersions { return document }
            guard try await !mayHaveVersions() else {
                throw .refused("cannot \(action): the source lists only current objects")
            }
            noteLack(of: .listVersions)
        case .fault(let fault):
            if fault.isInvalidName || fault.isMissingObject { throw .historyChanged }
            guard fault.isUnsupported || fault.isDenied, try await !mayHaveVersions() else {
                throw fault.error(of: action, needing: "s3:ListBucketVersions")
            }
            if fault.isUnsupported { noteLack(of: .listVersions) }
        }
        return nil
    }

    func response(
        to query: ListingQuery
    ) async throws(SourceError) -> SourceResponse<ListingDocument> {
        var request = query.request(bucket: name)
        if connection.product == .cloudStorage, query.withVersions {
            request.headers.append(CloudStorage.listingHeader)
        }
        switch try await connection.document(request, bytesMax: SourceLimits.listingBytes) {
        case .success(let body):
            let root = try ListingDocument.root(
                of: query.withMetadata ? MinIOMetadata.digested(body) : body)
            if query.withOwner {
                connection.recognize(owner: root.child("Contents")?.child("Owner"))
            }
            let document = try ListingDocument(root)
            if document.entries.first?.version?.origin.fingerprint ?? 0 != 0 {
                connection.listsMetadata.store(true, ordering: .relaxed)
            }
            if document.isTruncated, connection.product == .minIO {
                let isShown = OrderedListing.showsTag(document)
                connection.tagsMarkers.withLock { $0 = isShown || $0 == true }
            }
            return .success(document)
        case .fault(let fault):
            // With a marker it is unknown which of the two the source rejects.
            guard fault.isInvalidName, !query.prefix.isEmpty else { return .fault(fault) }
            if !query.marker.isEmpty {
                let first = ListingQuery(
                    withVersions: query.withVersions, prefix: query.prefix, limit: 2)
                let document = try await fetch(first)
                guard document.entries.isEmpty, !document.isTruncated else { return .fault(fault) }
            }
            return .success(ListingDocument(hasVersions: query.withVersions))
        }
    }
}

extension ListingQuery {
    func request(bucket: String) -> SourceRequest {
        var request = SourceRequest(bucket: bucket, idleLimit: SourceLimits.listing)
        if withVersions { request.add("versions") } else { request.add("list-type", "2") }
        request.add("encoding-type", "url")
        request.add("max-keys", "\(limit)")
        if withOwner { request.add("fetch-owner", "true") }
        if withMetadata { request.add("metadata", "true") }
        let markerName = withVersions ? "key-marker" : "start-after"
        for item in [("prefix", prefix), ("delimiter", delimiter), (markerName, marker)]
        where !item.1.isEmpty {
            request.query.append(item)
        }
        if let versionMarker { request.add("version-id-marker", versionMarker) }
        if let token { request.add("continuation-token", token) }
        return request
    }
}
