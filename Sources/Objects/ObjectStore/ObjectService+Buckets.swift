import Core
import Messages
import Synchronization

extension ObjectService {
    /// A range that does not report its usage within this time gets no new bucket.
    private static let usageMilliseconds: UInt64 = 1_000
    /// Far more than are created while the watch reports one.
    private static let createdBucketsMax = 64

    /// CreateBucket. The gateway has checked the name.
    ///
    /// - Parameter withObjectLock: Enables versioning too. The range gets both before the bucket
    ///   gets its name, so that it never accepts a write without them.
    /// - Throws: ``ObjectStoreError/bucketAlreadyOwnedByYou``, or
    ///   ``ObjectStoreError/bucketAlreadyExists`` where the owner is another.
    package func createBucket(
        _ name: String, owner: String, documents: [ProtoDocument] = [],
        withObjectLock: Bool = false
    ) async throws(ObjectStoreError) -> BucketInfo {
        if withObjectLock {
            try requireVersions()
            try await checkIsFree(name, owner: owner)
        }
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
        if result.failure != .none { createdBuckets.withLock { $0.removeAll { $0 == id } } }
        if result.failure == .bucketAlreadyExists {
            throw Self.conflict(with: BucketInfo(result.bucket), owner: owner)
        }
        if result.failure == .tooMany {
            guard result.detail == "documents" else { throw .tooManyBuckets }
            throw .invalidRequest(
                "The cluster's space for bucket policies, ACLs and other bucket settings is used "
                    + "up. Delete some, or create the bucket without any.")
        }
        if let error = ObjectStoreError(result.failure, detail: result.detail) { throw error }
        return BucketInfo(result.bucket)
    }

    /// A refused creation leaves its settings row in the range, and many clients create their
    /// bucket at every start.
    private func checkIsFree(_ name: String, owner: String) async throws(ObjectStoreError) {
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

    /// An id in the emptiest range.
    package func newBucketID() async -> BucketID {
        guard let load, case let starts = load.rangeStarts, starts.count > 1 else {
            return BucketID(rawValue: random.next())
        }
        let counts = await objectCounts(at: starts)
        // Under one lock, so that concurrent requests see each other's choices.
        return createdBuckets.withLock { created in
            var placement = BucketPlacement(starts: starts, objectCounts: counts)
            placement.add(load.buckets, created: created, now: clocks.wall)
            var random = random
            let id = placement.id(using: &random)
            created = created.suffix(Self.createdBucketsMax - 1) + [id]
            return id
        }
    }

    /// Of the ranges that start at these bucket ids and respond.
    private func objectCounts(at starts: [BucketID]) async -> [BucketID: UInt64] {
        let deadline = MonotonicTime(
            milliseconds: clocks.monotonic.milliseconds + Self.usageMilliseconds)
        return await withTaskGroup(of: (BucketID, UInt64?).self) { group in
            for start in starts {
                group.addTask { [catalogue] in
                    // Any failure means that the usage is unknown, which only rules the range out.
                    let answer = try? await catalogue.query(
                        .with { $0.usage = .init() }, bucket: start, deadline: deadline)
                    guard case .usage(let usage) = answer?.kind else { return (start, nil) }
                    return (start, usage.objectCount)
                }
            }
            var counts: [BucketID: UInt64] = [:]
            for await (start, count) in group { counts[start] = count }
            return counts
        }
    }

    /// HeadBucket and GetBucketLocation: asked of the catalogue, so that no gateway lags behind.
    package func bucket(_ bucket: some BucketReferring) async throws(ObjectStoreError) -> BucketInfo
    {
        try await lookUp(bucket.bucketReference)
    }

    /// DeleteBucket: fenced first, so that nothing can be put in meanwhile; then removed. A crash
    /// between the two is finished by the coordinators, who see the fence.
    package func deleteBucket(_ bucket: some BucketReferring) async throws(ObjectStoreError) {
        let name = bucket.bucketReference
        let bucket =
            try await Mutation.isOn(.deletesRememberedBucket) ? resolve(name) : lookUp(name)
        try await fence(bucket)
        if bucket.migration == .ended {
            // An interrupted migration has left its record of local changes.
            try await endImport(bucket.id, migration: .max)
        }
        createdBuckets.withLock { $0.removeAll { $0 == bucket.id } }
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
            // The bucket is gone; the coordinators confirm what nobody else did.
        }
    }

    /// As in S3, uploads under way don't keep a bucket: they are aborted. One that is completed
    /// meanwhile has become an object, which does.
    private func fence(_ bucket: BucketInfo) async throws(ObjectStoreError) {
        var fence = ProtoFenceBucket()
        fence.bucket = bucket.id.rawValue
        let deadline = MonotonicTime(
            milliseconds: clocks.monotonic.milliseconds + ObjectStoreLimits.fence)
        while clocks.monotonic < deadline {
            do {
                _ = try await commit(.fenceBucket(fence), bucket: bucket.id)
                return
            } catch .noSuchBucket {
                // Fenced before by somebody who did not come to the end.
                return
            } catch .bucketNotEmpty {
                try await abortUploads(in: bucket, until: deadline)
            }
        }
        throw .slowDown(
            "bucket \(bucket.name) has more uploads in progress than one request aborts; "
                + "delete it again to continue")
    }

    /// Some of them.
    ///
    /// - Throws: ``ObjectStoreError/bucketNotEmpty`` where there is a version or a delete marker:
    ///   then all stay.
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
            for upload in try await ask(.listUploads(uploads), bucket: bucket.id).uploads.uploads {
                guard clocks.monotonic < deadline else { return }
                try await abort(upload, in: bucket)
            }
        } catch .noSuchBucket {
            // Fenced meanwhile by somebody else.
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

    /// The catalogue answers in pages of its own size; they are asked for until there are `limit`.
    ///
    /// - Parameters:
    ///   - owner: A user; `nil` for the buckets of all.
    ///   - limit: 1...10,000.
    package func listBuckets(
        owner: String? = nil, prefix: String = "", after: String = "",
        limit: Int = ObjectStoreLimits.bucketPageMax
    ) async throws(ObjectStoreError) -> BucketPage {
        let limit = max(1, min(limit, ObjectStoreLimits.bucketPageMax))
        var buckets: [BucketInfo] = []
        var nextAfter: String? = after
        while let after = nextAfter, buckets.count < limit {
            var question = ProtoListBuckets()
            question.owner = owner ?? ""
            question.prefix = prefix
            question.after = after
            question.limit = UInt32(limit - buckets.count)
            let list = try await ask(system: .listBuckets(question)).buckets
            buckets += list.buckets.map(BucketInfo.init)
            nextAfter = list.isTruncated ? list.buckets.last?.name : nil
        }
        return BucketPage(buckets: buckets, nextAfter: nextAfter)
    }
}
