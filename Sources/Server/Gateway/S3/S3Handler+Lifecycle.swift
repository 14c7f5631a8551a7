import Access
import Core
import Foundation
import HTTPServer
import HTTPTypes
import Messages
import ObjectStore
import S3
import S3Lifecycle

/// A bucket's lifecycle configuration. The coordinators apply it.
extension S3Handler {
    func getBucketLifecycle(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess()
        guard let document = bucket.content(of: .lifecycle) else {
            throw S3Error(
                .noSuchLifecycleConfiguration, details: [("BucketName", bucket.info.name)])
        }
        var reply = Reply.xml(200, document)
        reply.fields[.transitionMinimum] =
            bucket.content(of: .transitionMinimum).map { String(decoding: $0, as: UTF8.self) }
            ?? TransitionMinimum.standard.rawValue
        return reply
    }

    func putBucketLifecycle(_ request: S3Request) async throws -> Reply {
        let bytesMax = LifecycleConfiguration.bytesMax
        let sent = try await settings(of: request, bytesMax: bytesMax)
        let lifecycle = try LifecycleConfiguration(
            document: sent, isLenient: configuration.isLenient
        ) { _ in UUID().uuidString.lowercased() }
        try request.authorize(lifecycle)
        let document = lifecycle.document
        guard document.count <= bytesMax else {
            throw S3Error(
                .maxMessageLengthExceeded,
                "With its rule ids, the document is too large: the limit is \(bytesMax) bytes.")
        }
        let minimum = try TransitionMinimum(request.headers)
        try await changeDocuments(request) { bucket in
            var change = DocumentChange.put(.lifecycle, document)
            if minimum != .standard {
                change.put[.transitionMinimum] = Array(minimum.rawValue.utf8)
            } else if bucket.content(of: .transitionMinimum) != nil {
                change.delete = [.transitionMinimum]
            }
            return change
        }
        var reply = Reply(200)
        reply.fields[.transitionMinimum] = minimum.rawValue
        return reply
    }

    func deleteBucketLifecycle(_ request: S3Request) async throws -> Reply {
        guard try request.bucketAccess().content(of: .transitionMinimum) != nil else {
            return try await deleteDocument(.lifecycle, request)
        }
        try await changeDocuments(request) { _ in
            DocumentChange(delete: [.lifecycle, .transitionMinimum])
        }
        return Reply(204)
    }
}

extension S3Request {
    private var lifecycle: LifecycleEvaluator? { authorizedBucket?.lifecycle }

    private var keyBytes: [UInt8] { target.key ?? [] }

    /// Whether `x-amz-expiration` can depend on the object's tags.
    var lifecycleNeedsTags: Bool { lifecycle?.needsTags(of: keyBytes) ?? false }

    /// - Parameter info: With its tags, if ``lifecycleNeedsTags``.
    func addExpiration(of info: ObjectInfo, to fields: inout HTTPFields) {
        guard let lifecycle, info.isCurrent else { return }
        let version = LifecycleVersion(
            key: keyBytes, size: Int64(clamping: info.size), modified: info.modified,
            tags: (info.tags ?? []).map { TagSet.Tag(key: $0.key, value: $0.value) },
            state: .current)
        fields[.expiration] = lifecycle.expiry(of: version)?.expirationHeader
    }

    func addAbortDate(initiated: WallTime, to fields: inout HTTPFields) {
        guard let due = lifecycle?.abort(ofUpload: keyBytes, initiated: initiated) else { return }
        fields[.abortDate] = due.dateHeader
        fields[.abortRuleID] = due.ruleHeader
    }
}
