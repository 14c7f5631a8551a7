import Core
import NIOCore
import ObjectStore

/// Deletes and recreates the bucket. Deletion must succeed exactly if the bucket has no object,
/// whatever uploads are in progress. A concurrent write must be either stored or refused.
extension SoleClient {
    func exerciseBucketDeletion(_ gateway: ObjectService) async {
        if !bucket.objects.isEmpty {
            guard await isDeletionRefused(gateway) else { return }
            await expectUploads(gateway)
        }
        guard bucket.uncertainKeys.isEmpty else {
            // With keys of unknown state, the bucket may be impossible to empty.
            if draw(0...3) == 0 { switchBucket() }
            return
        }
        guard draw(0...1) == 0, await empty(gateway), let other = anyGateway else { return }
        if draw(0...1) == 0 {
            await removeWhilePutting(gateway, other)
        } else {
            await recreate(gateway, other)
        }
    }

    /// Deletes the bucket and recreates it at once. No gateway may confuse the two.
    private func recreate(_ gateway: ObjectService, _ other: ObjectService) async {
        let name = bucket.name
        let racingUpload = settings.isThorough ? beginUploadSoon(other) : nil
        do {
            try await gateway.deleteBucket(name)
            await racingUpload?.value
        } catch {
            recordError(error, "deleting an empty bucket")
            return switchBucket()
        }
        switchBucket(named: name)
        if draw(0...1) == 0, !isCreationUncertain {
            let error = await Self.outcome { try await other.deleteBucket(name) }
            if error == nil { reportProblem("\(name) was deleted twice") }
            if let error, error != .noSuchBucket {
                recordError(error, "deleting a bucket that is gone")
            }
        }
        if !isCreationUncertain { await expectNone(of: name, other) }
        await makeBucket(gateway)
    }

    /// The upload must be refused or be deleted with the bucket. ``RangeContent`` finds any that
    /// remains.
    private func beginUploadSoon(_ gateway: ObjectService) -> Task<Void, Never> {
        let name = bucket.name
        let delay = draw(0...4)
        return Task {
            let error = await Self.outcome { [clocks] in
                try await clocks.sleep(for: .milliseconds(delay))
                let address = ObjectAddress(bucket: name, key: try ObjectKey("late"))
                _ = try await gateway.createUpload(CreateUploadRequest(address, owner: Self.owner))
            }
            if let error, error != .noSuchBucket {
                recordError(error, "uploading while \(name) goes")
            }
        }
    }

    /// Checks that `gateway` neither finds nor lists the deleted bucket.
    private func expectNone(of name: String, _ gateway: ObjectService) async {
        let error = await Self.outcome { _ = try await gateway.bucket(name) }
        if error == nil { reportProblem("\(name) is deleted, and still there") }
        if let error, error != .noSuchBucket {
            recordError(error, "asking for a bucket that is gone")
        }
        do {
            let buckets = try await gateway.listBuckets(prefix: name).buckets
            if buckets.contains(where: { $0.name == name }) {
                reportProblem("\(name) is deleted, and still listed")
            }
        } catch {
            recordError(error, "listing buckets")
        }
    }

    /// Checks that every listed bucket accepts objects, even if its deletion was interrupted.
    func writeToAll(_ gateway: ObjectService) async {
        do {
            for bucket in try await gateway.listBuckets(prefix: "sole-").buckets {
                let address = ObjectAddress(bucket: bucket.name, key: try ObjectKey("last"))
                let error = await Self.outcome {
                    _ = try await gateway.put(
                        PutRequest(address, length: 1),
                        body: BufferSource(ByteBuffer(bytes: [1])))
                }
                // The bucket's deletion may have just completed.
                guard let error, error != .noSuchBucket else { continue }
                recordFinalFailure("\(bucket.name) is listed and takes nothing: \(error)")
            }
        } catch {
            recordFinalFailure("no buckets are listed: \(error)")
        }
    }

    /// Lists all buckets page by page, while other clients create and delete theirs.
    func listBuckets(_ gateway: ObjectService) async {
        let limit = draw(1...3)
        var names: [String] = []
        var after = ""
        do {
            repeat {
                let page = try await gateway.listBuckets(after: after, limit: limit)
                let found = page.buckets.map(\.name)
                guard found.count <= limit, ([after] + found).isAscending else {
                    return reportProblem("buckets after '\(after)', \(limit) a page, are \(found)")
                }
                names += found
                after = page.nextAfter ?? ""
            } while !after.isEmpty
        } catch {
            return recordError(error, "listing buckets")
        }
        if !names.contains(bucket.name) {
            reportProblem("it is missing among the buckets \(names)")
        }
    }

    /// Tries to delete the bucket while it has objects, which must be refused.
    ///
    /// - Returns: Whether the bucket certainly still exists.
    func isDeletionRefused(_ gateway: ObjectService) async -> Bool {
        do {
            try await gateway.deleteBucket(bucket.name)
            reportProblem("a bucket with \(bucket.objects.count) objects was deleted")
            switchBucket()
            return false
        } catch ObjectStoreError.bucketNotEmpty {
            return true
        } catch {
            // It may still be deleted once it is empty.
            recordError(error, "deleting a bucket that is not empty")
            switchBucket()
            return false
        }
    }

    /// - Returns: Whether the bucket is certainly empty.
    private func empty(_ gateway: ObjectService) async -> Bool {
        if draw(0...1) == 0 {
            await deleteAll(gateway)
        } else {
            for key in bucket.objects.keys.sorted() { await delete(key, gateway) }
        }
        // Half of the time, leave the uploads for the bucket's deletion to abort.
        if draw(0...1) == 0 { await abortAll(gateway) }
        return bucket.objects.isEmpty && bucket.uncertainKeys.isEmpty
    }

    private func abortAll(_ gateway: ObjectService) async {
        for upload in bucket.uploads.keys.sorted() {
            guard let key = bucket.uploads.removeValue(forKey: upload) else { continue }
            do {
                try await gateway.abortUpload(UploadAddress(try address(key), upload: upload))
            } catch {
                recordError(error, "aborting the upload of \(key)")
                bucket.hasUncertainUploads = true
            }
        }
    }

    /// Uploads one part, and returns the request that completes the upload; `nil` on a failure.
    private func makeUpload(
        _ key: String, _ content: SoleContent, _ gateway: ObjectService
    ) async -> CompleteUploadRequest? {
        do {
            let address = try address(key)
            let created = try await gateway.createUpload(
                CreateUploadRequest(address, owner: Self.owner))
            let upload = UploadAddress(address, upload: created.upload)
            let part = try await gateway.putPart(
                PutPartRequest(upload, number: 1, length: content.size),
                body: BufferSource(ByteBuffer(bytes: content.bytes)))
            return CompleteUploadRequest(upload, parts: [.init(number: 1, etag: part.etag)])
        } catch {
            recordError(error, "uploading \(key)")
            bucket.hasUncertainUploads = true
            return nil
        }
    }

    /// Races the bucket's deletion with a write into it. They must not both succeed.
    private func removeWhilePutting(_ gateway: ObjectService, _ other: ObjectService) async {
        let name = bucket.name
        let content = SoleContent(pieces: [newPiece(40)])
        let key = newKey()
        // An upload started beforehand either becomes an object or is aborted.
        let upload = draw(0...1) == 0 ? await makeUpload(key, content, other) : nil
        let refusals: [ObjectStoreError] = [.noSuchBucket] + (upload == nil ? [] : [.noSuchUpload])
        let delay = draw(1...8)
        async let removal = Self.outcome { try await gateway.deleteBucket(name) }
        async let write = Self.outcome { [self] in
            try await clocks.sleep(for: .milliseconds(delay))
            if let upload {
                _ = try await other.completeUpload(upload)
                return
            }
            _ = try await other.put(
                PutRequest(try address(key), length: content.size),
                body: BufferSource(ByteBuffer(bytes: content.bytes)))
        }
        switch (await removal, await write) {
        case (nil, nil): reportProblem("\(key) was put into a bucket, which was deleted as empty")
        case (.bucketNotEmpty, nil):
            // The object may have been committed after the uploads were aborted.
            if !bucket.uploads.isEmpty {
                bucket.uploads = [:]
                bucket.hasUncertainUploads = true
            }
            return bucket.objects[key] = content
        // The write may have succeeded anyway.
        case (.bucketNotEmpty, .uncertain): break
        case (nil, let write?) where refusals.contains(write) && draw(0...1) == 0:
            return switchBucket(named: name)
        case (let removal, let write):
            if let removal { recordError(removal, "deleting an empty bucket") }
            if let write, !refusals.contains(write) { recordError(write, "putting \(key)") }
        }
        switchBucket()
    }

    /// - Returns: `nil` on success.
    private static func outcome(
        _ body: @Sendable () async throws -> Void
    ) async -> ObjectStoreError? {
        do {
            try await body()
            return nil
        } catch let error as ObjectStoreError {
            return error
        } catch {
            return .uncertain("\(error)")
        }
    }
}

extension [String] {
    /// Each is greater than the one before, as bytes.
    fileprivate var isAscending: Bool {
        zip(self, dropFirst()).allSatisfy { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }
}
