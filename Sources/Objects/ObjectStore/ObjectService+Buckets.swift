import Core
import Messages
import Synchronization

// Creates, looks up, deletes and lists buckets. A bucket's name is in the system range. Its objects
// and settings are in the data range that its id falls into.
extension ObjectService {
    /// A range that does not report its usage within this time gets no new bucket.
    private static let usageMilliseconds: UInt64 = 1_000
    /// How many new bucket ids are remembered for placement. This is far more than are created
    /// before the cached cluster view includes a new bucket.
    private static let createdBucketsMax = 64

    /// CreateBucket. The gateway has checked the name.
    ///
    /// - Parameter withObjectLock: Enables versioning too. Both settings are written to the data
    ///   range before the name is registered, so the bucket never accepts a write without them.
    /// - Throws: ``ObjectStoreError/bucketAlreadyOwnedByYou``, or
    ///   ``ObjectStoreError/bucketAlreadyExists`` if the existing bucket has another owner.
    package func createBucket(
        _ name: String, owner: String, documents: [ProtoDocument] = [],
        withObjectLock: Bool = false
    ) async throws(ObjectStoreError) -> BucketInfo {
        if withObjectLock { try await checkNameIsFree(name, owner: owner) }
        var command = ProtoCreateBucket()
        command.name = name
        let id = await newBucketID()
        command.id = id.rawValue
        command.owner = owner
        command.documents = documents
        if withObjectLock {
            var lock = ProtoSetObjectLock()
            lock.bucket = id.rawValue
            lock.enablesVersioning = true
            _ = try await commit(.setObjectLock(lock), bucket: id)
        }
        let result = try await commit(system: .createBucket(command))
        if result.failure != .none { shared.createdBuckets.withLock { $0.removeAll { $0 == id } } }
        if result.failure == .bucketAlreadyExists {
            throw Self.conflict(with: BucketInfo(result.bucket), owner: owner)
        }
        if result.failure == .tooMany {
            guard result.isDocumentsFull || result.detail == CatalogueDetail.documentsFull else {
                throw .tooManyBuckets
            }
            throw .invalidRequest(
                "The cluster's space for bucket policies, ACLs and other bucket settings is used "
                    + "up. Delete some, or create the bucket without any.")
        }
        if let error = ObjectStoreError(result.failure, detail: result.detail) { throw error }
        return BucketInfo(result.bucket)
    }

    /// Fails early if the name is taken. A creation with object lock that is rejected later leaves
    /// a settings row behind in the range, and many clients try to create their bucket at every
    /// start.
    private func checkNameIsFree(_ name: String, owner: String) async throws(ObjectStoreError) {
        let existing: BucketInfo
        do {
            existing = try await lookUp(.named(name))
        } catch .noSuchBucket {
            return
        }
        throw Self.conflict(with: existing, owner: owner)
    }

    private static func conflict(with existing: BucketInfo, owner: String) -> ObjectStoreError {
        existing.owner == owner || existing.user == owner
            ? .bucketAlreadyOwnedByYou : .bucketAlreadyExists
    }

    /// Returns a random id in the emptiest data range.
    package func newBucketID() async -> BucketID {
        guard let load, case let starts = load.rangeStarts, starts.count > 1 else {
            return BucketID(rawValue: random.next())
        }
        let counts = await objectCounts(at: starts)
        // Under one lock, so that concurrent requests see each other's choices.
        return shared.createdBuckets.withLock { created in
            var placement = BucketPlacement(starts: starts, objectCounts: counts)
            placement.add(load.buckets, created: created, now: clocks.wall)
            var random = random
            let id = placement.id(using: &random)
            created = created.suffix(Self.createdBucketsMax - 1) + [id]
            return id
        }
    }

    /// Returns the object count of each range that responds, keyed by the range's first bucket id.
    private func objectCounts(at starts: [BucketID]) async -> [BucketID: UInt64] {
        let deadline = MonotonicTime(
            milliseconds: clocks.monotonic.milliseconds + Self.usageMilliseconds)
        return await withTaskGroup(of: (BucketID, UInt64?).self) { group in
            for start in starts {
                group.addTask { [catalogue] in
                    // Any failure means that the usage is unknown, which only rules the range out.
                    let response = try? await catalogue.query(
                        .with { $0.usage = .init() }, bucket: start, deadline: deadline)
                    guard case .usage(let usage) = response?.kind else { return (start, nil) }
                    return (start, usage.objectCount)
                }
            }
            var counts: [BucketID: UInt64] = [:]
            for await (start, count) in group { counts[start] = count }
            return counts
        }
    }

    /// HeadBucket and GetBucketLocation. Queries the catalogue, because the cache may be stale.
    package func bucket(_ bucket: some BucketReferring) async throws(ObjectStoreError) -> BucketInfo
    {
        try await lookUp(bucket.bucketReference)
    }

    /// DeleteBucket, in three steps: fence the bucket in its data range so that it rejects writes,
    /// remove its name from the system range, and confirm the fence. If this gateway crashes in
    /// between, the coordinators see the unconfirmed fence and finish the deletion.
    package func deleteBucket(_ bucket: some BucketReferring) async throws(ObjectStoreError) {
        let name = bucket.bucketReference
        let bucket =
            try await Mutation.isOnForTest(.deletesRememberedBucket) ? resolve(name) : lookUp(name)
        try await fence(bucket)
        if bucket.migration == .ended {
            // An interrupted migration has left its record of the keys that clients changed here.
            try await ImportCleanup(self).endImport(bucket.id, migration: .max)
        }
        shared.createdBuckets.withLock { $0.removeAll { $0 == bucket.id } }
        var removal = ProtoDeleteBucket()
        removal.id = bucket.id.rawValue
        let result = try await commit(system: .deleteBucket(removal))
        if result.failure != .noSuchBucket,
            let error = ObjectStoreError(result.failure, detail: result.detail)
        {
            throw error
        }
        var confirmation = ProtoConfirmFence()
        confirmation.bucket = bucket.id.rawValue
        do {
            _ = try await commit(.confirmFence(confirmation), bucket: bucket.id)
        } catch {
            // The bucket is already deleted, and the coordinators confirm any remaining fence.
        }
    }

    /// Permanently closes an empty bucket for writes. As in S3, open multipart uploads do not
    /// prevent the deletion: they are aborted. An upload that completes meanwhile becomes an
    /// object, which does prevent it.
    private func fence(_ bucket: BucketInfo) async throws(ObjectStoreError) {
        var fence = ProtoFenceBucket()
        fence.bucket = bucket.id.rawValue
        fence.deleted = try await recordForUndo(of: bucket)
        let deadline = MonotonicTime(
            milliseconds: clocks.monotonic.milliseconds + ObjectStoreLimits.bucketFenceTimeout)
        while clocks.monotonic < deadline {
            do {
                _ = try await commit(.fenceBucket(fence), bucket: bucket.id)
                return
            } catch .noSuchBucket {
                // An earlier, unfinished deletion has already fenced it.
                return
            } catch .bucketNotEmpty {
                try await abortUploads(in: bucket, until: deadline)
            }
        }
        throw .slowDown(
            .other(
                "bucket \(bucket.name) has more uploads in progress than one request aborts; "
                    + "delete it again to continue"))
    }

    /// Aborts one page of the bucket's open uploads.
    ///
    /// - Throws: ``ObjectStoreError/bucketNotEmpty``, without aborting any upload, if the bucket
    ///   has a version or a delete marker.
    private func abortUploads(
        in bucket: BucketInfo, until deadline: MonotonicTime
    ) async throws(ObjectStoreError) {
        var versions = ListVersionsRequest(bucket: bucket)
        versions.limit = 1
        var uploads = ProtoListUploads()
        uploads.bucket = bucket.id.rawValue
        uploads.limit = UInt32(ObjectStoreLimits.uploadsPerFence)
        do throws(ObjectStoreError) {
            guard try await listVersions(versions).versions.isEmpty else { throw .bucketNotEmpty }
            for upload in try await checkedQuery(.listUploads(uploads), bucket: bucket.id).uploads
                .uploads
            {
                guard clocks.monotonic < deadline else { return }
                try await abort(upload, in: bucket)
            }
        } catch .noSuchBucket {
            // A concurrent deletion has fenced the bucket.
        }
    }

    private func abort(
        _ upload: ProtoUpload, in bucket: BucketInfo
    ) async throws(ObjectStoreError) {
        var command = ProtoAbortUpload()
        command.bucket = bucket.id.rawValue
        command.key = upload.key
        command.upload = upload.id
        do {
            _ = try await commit(.abortUpload(command), bucket: bucket.id)
        } catch .noSuchUpload {
            // Completed or aborted meanwhile.
        }
    }

    /// ListBuckets. The catalogue may return short pages, so this queries until it has `limit`
    /// buckets or reaches the end.
    ///
    /// - Parameters:
    ///   - owner: A user; `nil` lists the buckets of all users.
    ///   - limit: 1...10,000.
    package func listBuckets(
        owner: String? = nil, prefix: String = "", after: String = "",
        limit: Int = ObjectStoreLimits.bucketPageMax
    ) async throws(ObjectStoreError) -> BucketPage {
        let limit = max(1, min(limit, ObjectStoreLimits.bucketPageMax))
        var buckets: [BucketInfo] = []
        var nextAfter: String? = after
        while let after = nextAfter, buckets.count < limit {
            var query = ProtoListBuckets()
            query.owner = owner ?? ""
            query.prefix = prefix
            query.after = after
            query.limit = UInt32(limit - buckets.count)
            let list = try await checkedQuery(system: .listBuckets(query)).buckets
            buckets += list.buckets.map(BucketInfo.init)
            nextAfter = list.isTruncated ? list.buckets.last?.name : nil
        }
        return BucketPage(buckets: buckets, nextAfter: nextAfter)
    }
}
