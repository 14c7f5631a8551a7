import Core
import Messages
import ObjectStore
import S3
import S3Client

/// Sends the content of a version. The store verifies each request by its `Content-MD5`.
extension StoreBucket {
    struct Upload: Sendable {
        let version: OutgoingVersion
        let content: VersionContent
        /// Of PutObject or CreateMultipartUpload.
        var headers: [(String, String)]
        /// See ``TargetRequest/preferredClass``.
        var preferredClass: String?
        /// Of PutObject only.
        var putHeaders: [(String, String)] = []
        var completionHeaders: [(String, String)] = []
        /// For a store that lets the writer choose it.
        var id: String?
    }

    private static let rights = "s3:PutObject, and the actions for the object's tags and locks"

    /// - Returns: The id of the new version.
    func send(_ upload: Upload) async throws -> String {
        var upload = upload
        if !connection.settings.sendsTags { upload.headers.removeAll { $0.0 == TagSet.headerName } }
        let (version, content) = (upload.version, upload.content)
        let own = try await content.parts()
        let parts = PartPlan.parts(
            size: content.size, own: own.map { ($0.number, $0.size, $0.etag) })
        let response = parts.isEmpty ? try await put(upload) : try await send(upload, in: parts)
        let id = try createdID(in: response, key: version.key)
        if version.kmsKeyID != nil {
            guard let entry = try await find(id, of: version.key) else {
                throw ReplicationError.failed(
                    "the target does not show the version that it has stored")
            }
            try entry.checkEncryption(of: version)
        }
        return id
    }

    private func put(_ upload: Upload) async throws -> TargetResponse {
        let all = 0..<upload.content.size
        let md5 = try await upload.content.md5(of: all, etag: upload.version.head.etag)
        var request = request("PUT", upload.version.key, version: upload.id)
        request.headers = upload.headers + upload.putHeaders + [("content-md5", Base64.encode(md5))]
        (request.body, request.preferredClass) = (upload.content.body(all), upload.preferredClass)
        return try await connection.send(request).checkedForBucket(needing: Self.rights)
    }

    private func send(_ upload: Upload, in parts: [PartPlan.Part]) async throws -> TargetResponse {
        var create = request("POST", upload.version.key, version: upload.id)
        create.query.append(("uploads", ""))
        (create.headers, create.preferredClass) = (upload.headers, upload.preferredClass)
        let result = try await connection.send(create).checkedForBucket(needing: Self.rights)
            .document("InitiateMultipartUploadResult")
        // Without an id, the abort would delete the key.
        guard let id = result.text(of: "UploadId"), !id.isEmpty else {
            throw ReplicationError.failed(
                "the target's response to CreateMultipartUpload has no upload id")
        }
        let base = TargetRequest(
            method: "POST", bucket: name, key: upload.version.key, query: [("uploadId", id)])
        do {
            let etags = try await connection.lanes.map(parts) {
                try await send($0, of: upload.content, base)
            }
            var complete = base
            complete.headers = upload.completionHeaders
            complete.idleLimit = ReplicationLimits.completion
            complete.attach(document: S3Client.completion(of: zip(parts.map(\.number), etags)))
            let response = try await connection.send(complete).checked(needing: Self.rights)
            _ = try response.document("CompleteMultipartUploadResult")
            return response
        } catch {
            // A task of its own, because this one may have been cancelled.
            let isAborted = await Task { await abort(base) }.value
            guard !isAborted, let failure = error as? ReplicationError else { throw error }
            let reason = failure.reason + "; an incomplete upload remains at the target"
            throw failure == .failed(failure.reason)
                ? ReplicationError.failed(reason) : .refused(reason)
        }
    }

    /// - Returns: The part's ETag there.
    private func send(_ part: PartPlan.Part, of content: VersionContent, _ base: TargetRequest)
        async throws -> String
    {
        var request = base
        request.method = "PUT"
        request.query.append(("partNumber", "\(part.number)"))
        let md5 = try await content.md5(of: part.range, etag: part.etag)
        request.headers = [("content-md5", Base64.encode(md5))]
        request.body = content.body(part.range)
        var pauses = ReplicationLimits.partRetryPauses[...]
        while true {
            do {
                let response = try await connection.send(request).checked(needing: Self.rights)
                if let etag = response.headers["etag"] { return etag }
                throw ReplicationError.failed("the target's response to UploadPart has no ETag")
            } catch {
                guard case .failed = ReplicationError(error), let pause = pauses.popFirst() else {
                    throw error
                }
                try await Task.sleep(for: pause)
            }
        }
    }

    private func abort(_ base: TargetRequest) async -> Bool {
        var request = base
        (request.method, request.idleLimit) = ("DELETE", ReplicationLimits.abort)
        guard let response = try? await connection.send(request) else { return false }
        return response.fault == nil || response.status == 404
    }
}

extension StoreBucket.Entry {
    /// A store may ignore the headers of SSE-KMS.
    func checkEncryption(of version: OutgoingVersion) throws(ReplicationError) {
        let method = headers["x-amz-server-side-encryption"] ?? ""
        guard version.kmsKeyID == nil || method.hasPrefix(KMSOptions.method) else {
            throw .refused(
                "the target has stored it without SSE-KMS: delete that replica, and use a store "
                    + "that supports SSE-KMS")
        }
    }
}
