import AdminAPI
import Core
import Messages
import ObjectStore
import S3

/// One request of a dry run: a bucket's settings, then slices of its versions.
package struct BucketSurvey: Sendable {
    private static let uploadProbesMax = 50

    private let store: any SourceStore
    private let target: SettingsTarget
    private let objects: ObjectService
    private let clocks: any Clocks
    /// As in `BucketImport`.
    package var hidden: [ProtoVersionName] = []

    package init(
        store: any SourceStore, target: SettingsTarget, objects: ObjectService, clocks: any Clocks
    ) {
        self.store = store
        self.target = target
        self.objects = objects
        self.clocks = clocks
    }

    /// - Parameters:
    ///   - bucket: The one of that name here.
    ///   - profile: For its new objects.
    package func page(
        _ request: MigrationSliceRequest, of bucket: BucketInfo?, profile: ErasureProfile?
    ) async throws -> MigrationSurveyPage {
        var cursor = try SliceCursor(request.cursor)
        var page = MigrationSurveyPage()
        do {
            if request.cursor == nil {
                let settings = try await SourceSettings.read(
                    store, bucket: request.bucket, for: target)
                page.omissions = SourceSettings.omissions(of: store) + settings.omissions
                page.omissions += try await openUploads(in: request.bucket)
                cursor.readsACLs = settings.hasObjectACLs
                cursor.allowsAnonymous = settings.allowsAnonymous
            }
            let (parts, next) = try await versions(request, from: cursor, bucket, profile)
            for part in parts {
                page.inventory.add(part.inventory)
                page.demand.add(part.demand)
                page.findings += part.findings
                page.omissions += part.omissions.filter { !page.omissions.contains($0) }
            }
            page.next = try next?.text()
        } catch SourceError.refused(let reason, _), SourceError.unreadable(let reason) {
            page.refusal = reason
        }
        if page.next == nil, let bucket { page.quotaLeft = try await quotaLeft(in: bucket) }
        return page
    }

    private func versions(
        _ request: MigrationSliceRequest, from cursor: SliceCursor, _ bucket: BucketInfo?,
        _ profile: ErasureProfile?
    ) async throws -> ([MigrationSurveyPage], SliceCursor?) {
        let name = request.bucket
        let after = Array(cursor.after)
        let wanted = request.source?.concurrency ?? MigrationStart.defaultConcurrency
        let slice = BucketSlice(
            clocks: clocks,
            concurrency: max(1, min(wanted, MigrationStart.concurrencyRange.upperBound)))
        let source = store.bucket(name)
        var survey = VersionSurvey(
            bucket: name, source: source, slice: slice,
            layout: StorageLayout(objects, profile: profile),
            kms: target.kms)
        survey.allowsAnonymous = cursor.allowsAnonymous == true
        if cursor.readsACLs {
            survey.readACL = { try await store.document("acl", of: name, key: $0, version: $1) }
        }
        let here = bucket ?? BucketInfo(ProtoBucket())
        let from = BucketImport(bucket: here, migration: 0, source: source, hidden: hidden)
        var listing = SourceKeys(objects, from, after: after)
        // What a migration has copied needs no more space.
        var merged = here.migration == .none ? nil : KeyHistories(objects, from, after: after)
        var suspects = MigrationSurveyPage()
        func nextKey() async throws -> KeyHistory? {
            var history = try await merged?.next()
            if merged == nil, let key = try await listing.peek(stored: nil) {
                history = try await listing.take(key, stored: nil)
            }
            if let suspect = history?.suspect {
                suspects.omissions.append(suspect.omission(in: name))
            }
            return history
        }
        let (parts, next) = try await slice.run(
            from: cursor, keys: nextKey,
            step: { [survey] pair, _ in try await survey.page(of: pair) })
        return (parts + [suspects], next)
    }

    /// - Returns: `nil` if they cannot be listed.
    private func uploadKeys(in bucket: String, prefix: String? = nil) async throws -> [String]? {
        switch try await store.uploads(in: bucket, prefix: prefix) {
        case .absent, .unsupported: return []
        case .denied: return nil
        case .found(let document):
            return (try? XMLElement(source: document))?.children.filter { $0.name == "Upload" }
                .compactMap { $0.text(of: "Key") }
        }
    }

    private func openUploads(in bucket: String) async throws -> [MigrationOmission] {
        var found = "the source's key cannot list them"
        if let listed = try await uploadKeys(in: bucket) {
            var keys = listed
            if store.isMinIO {
                // Without a prefix, MinIO lists the uploads of all buckets.
                keys = []
                for key in Set(listed.prefix(Self.uploadProbesMax)).sorted() {
                    keys += try await uploadKeys(in: bucket, prefix: key) ?? []
                }
            }
            if keys.isEmpty, listed.count <= Self.uploadProbesMax { return [] }
            found =
                keys.first.map { "at least \(keys.count), such as \($0.excerpt(ifOver: 200))" }
                ?? "\(listed.count) in all buckets together"
        }
        let reason =
            "Open uploads are not copied (\(found)). Complete them at the source before `finish`, "
            + "or start them again here."
        return [MigrationOmission(bucket: bucket, subject: "multipart uploads", reason: reason)]
    }

    private func quotaLeft(in bucket: BucketInfo) async throws -> BucketQuota? {
        guard let usage = try await objects.usage(of: [bucket]).first else { return nil }
        let quota = usage.quota
        let count = usage.objectCount + usage.noncurrentCount
        var left = BucketQuota()
        if quota.hasBytes { left.bytes = quota.bytes - min(quota.bytes, UInt64(usage.storedBytes)) }
        if quota.hasObjects { left.objects = quota.objects - min(quota.objects, count) }
        return left
    }
}
