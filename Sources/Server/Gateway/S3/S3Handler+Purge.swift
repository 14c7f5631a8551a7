import Access
import Core
import HTTPServer
import Messages
import ObjectStore
import S3

/// MinIO's forced delete: every version of a key and of the keys in the folder of its name, or of
/// a whole bucket. Each version needs the rights of a delete that names it.
extension S3Handler {
    /// Checks rights, locks and the count first, so that a refusal deletes nothing.
    func purge(_ request: S3Request) async throws {
        let bucket = try request.bucketAccess().info
        // A migration's source may serve keys that it does not list, which would stay readable.
        guard !bucket.readsThrough else {
            throw S3Error(
                .invalidRequest,
                "A forced delete is not possible until this bucket's migration has finished.")
        }
        let settings = try await request.objects.settings(of: bucket)
        let isVersioned = settings.versioning != .unversioned
        var count = 0
        try await forEachPage(of: request) { page in
            count += page.count
            guard count <= GatewayLimits.purgedVersionsMax else { throw Self.tooManyVersions }
            let entries = try await authorize(deleting: page, isVersioned: isVersioned, request)
            guard settings.isLockEnabled else { return }
            try await checkLocks(
                of: zip(page, entries).filter { !$0.0.isDeleteMarker }.map { $0.1 }, in: bucket)
        }
        try await forEachPage(of: request) { page in
            try await request.grant.checkBeforeCommit()
            let entries = try await authorize(deleting: page, isVersioned: isVersioned, request)
            // Oldest first, so that no older version becomes current in between.
            for outcome in try await request.objects.delete(Array(entries.reversed()), in: bucket) {
                _ = try outcome.get()
            }
        }
    }

    private static let tooManyVersions = S3Error(
        .invalidRequest,
        "A forced delete removes at most \(GatewayLimits.purgedVersionsMax) versions. Delete them "
            + "with DeleteObjects, as `mc rm --recursive --versions` does.")

    private func forEachPage(
        of request: S3Request, visit: ([ListedVersion]) async throws -> Void
    ) async throws {
        let bucket = try request.bucketAccess().info
        let key = request.target.key ?? []
        let slash = UInt8(ascii: "/")
        let isFolder = key.isEmpty || key.last == slash
        if !isFolder { try await forEachPage(in: bucket, prefix: key, isKey: true, visit: visit) }
        try await forEachPage(
            in: bucket, prefix: isFolder ? key : key + [slash], isKey: false, visit: visit)
    }

    /// A key's latest version comes in the same page as its oldest, or in a later one.
    private func forEachPage(
        in bucket: BucketInfo, prefix: [UInt8], isKey: Bool,
        visit: ([ListedVersion]) async throws -> Void
    ) async throws {
        var list = ListVersionsRequest(bucket: bucket)
        (list.prefix, list.limit) = (prefix, S3Limits.deleteCountMax - 1)
        var withheld: [ListedVersion] = []
        // Pages may be short.
        for _ in 0..<GatewayLimits.purgedVersionsMax / 10 {
            let page = try await context.objects.listVersions(list)
            var versions =
                withheld + page.versions.filter { !isKey || $0.object.key.bytes == prefix }
            withheld = []
            let hasMore = page.isTruncated && (!isKey || page.nextKeyMarker == prefix)
            if hasMore,
                let index = versions.firstIndex(where: { $0.object.key.bytes == page.nextKeyMarker }
                )
            {
                withheld = [versions.remove(at: index)]
            }
            try await visit(versions)
            guard hasMore else { return }
            (list.keyMarker, list.versionMarker) = (page.nextKeyMarker, page.nextVersionMarker)
        }
        throw Self.tooManyVersions
    }

    /// The error names no key, since the caller may lack the right to list them.
    private func authorize(
        deleting versions: [ListedVersion], isVersioned: Bool, _ request: S3Request
    ) async throws -> [DeleteEntry] {
        let grant = request.grant
        let bypasses = try asksToBypass(request)
        let bucket = try await currentSettings(of: try request.bucketAccess())
        var entries: [DeleteEntry] = []
        for listed in versions {
            let version = isVersioned || !listed.version.isNull ? listed.version : nil
            func accessRequest(_ action: PolicyAction) -> AccessGrant.AccessRequest {
                .init(
                    action, on: listed.object.key.bytes, version: version?.description, in: bucket,
                    .new)
            }
            let decision = try grant.decide(accessRequest(.deleteObject)) ?? .noGrant
            if !decision.isAllowed { try grant.enforce(decision, on: accessRequest(.deleteObject)) }
            var entry = DeleteEntry(key: listed.object.key, version: version)
            if bypasses {
                let bypass = try grant.decide(accessRequest(.bypassGovernanceRetention))
                entry.bypassesGovernance = bypass?.isAllowed == true
            }
            entries.append(entry)
        }
        return entries
    }

    /// The catalogue decides again when it deletes.
    private func checkLocks(of entries: [DeleteEntry], in bucket: BucketInfo) async throws {
        func address(_ entry: DeleteEntry) -> ObjectAddress {
            ObjectAddress(bucket: bucket, key: entry.key, version: entry.version)
        }
        let now = clocks.wall.milliseconds
        for start in stride(from: 0, to: entries.count, by: GatewayLimits.listingLookupsMax) {
            let batch = entries[start...].prefix(GatewayLimits.listingLookupsMax)
            let found = try await lookUp(batch.map(address))
            for entry in batch {
                guard let info = found[address(entry)] else { continue }
                let isRetained =
                    info.head.retention.mode != .none && info.head.retention.untilMs > now
                    && !(info.head.retention.mode == .governance && entry.bypassesGovernance)
                if isRetained || info.legalHold == true { throw ObjectStoreError.objectLocked("") }
            }
        }
    }
}
