import HTTPServer
import HTTPTypes
import Messages
import ObjectStore
import S3

/// Tags of objects, which belong to one version, and of buckets.
extension S3Handler {
    // MARK: Objects

    func getObjectTagging(_ request: S3Request) async throws -> Reply {
        let info = try await request.objects.info(
            of: try request.address(), authorize: request.objectCheck)
        var reply = Reply.xml(200, TagSet(info.tags ?? []).document)
        ObjectFields.addVersion(of: info, to: &reply.fields)
        return reply
    }

    func putObjectTagging(_ request: S3Request) async throws -> Reply {
        try await setTags(try TagSet(document: request.document, of: .object), request, status: 200)
    }

    func deleteObjectTagging(_ request: S3Request) async throws -> Reply {
        try await setTags(.empty, request, status: 204)
    }

    private func setTags(_ tags: TagSet, _ request: S3Request, status: Int) async throws -> Reply {
        try await request.grant.checkBeforeCommit()
        let info = try await request.objects.setTags(
            tags.stored, of: try request.address(), checksTags: request.checksTags,
            authorize: request.objectCheck)
        var reply = Reply(status)
        ObjectFields.addVersion(of: info, to: &reply.fields)
        return reply
    }

    /// The tags of the object that a PutObject, a form or a multipart upload creates.
    func newTags(_ request: S3Request) throws(S3Error) -> [ProtoTag] {
        try TagSet.parse(request.headers)?.stored ?? []
    }

    /// The tags of the object that a copy creates; `nil` for the source's.
    func copyTags(_ request: S3Request) throws(S3Error) -> [ProtoTag]? {
        try TagSet.replacement(forCopy: request.headers)?.stored
    }

    // MARK: Buckets

    func getBucketTagging(_ request: S3Request) async throws -> Reply {
        guard let document = try request.bucketAccess().content(of: .tagging) else {
            throw S3Error(.noSuchTagSet, details: [("BucketName", try request.bucket())])
        }
        return .xml(200, document)
    }

    /// As in S3, an empty set is the same as none.
    func putBucketTagging(_ request: S3Request) async throws -> Reply {
        let document = try await settings(of: request, bytesMax: TagSet.bytesMax)
        let tags = try TagSet(document: document, of: .bucket)
        try await changeDocuments(request) { _ in
            tags.isEmpty ? .delete(.tagging) : .put(.tagging, tags.document)
        }
        return Reply(204)
    }

    func deleteBucketTagging(_ request: S3Request) async throws -> Reply {
        try await deleteDocument(.tagging, request)
    }
}
