import Access
import HTTPServer
import HTTPTypes
import Messages
import NIOCore
import S3

/// A bucket's policy, and whether the bucket is public.
extension S3Handler {
    /// Returns the document as it was put.
    func getBucketPolicy(_ request: S3Request) async throws -> Reply {
        guard let document = try request.bucketAccess().content(of: .policy) else {
            throw S3Error(.noSuchBucketPolicy)
        }
        var reply = Reply(200, body: .bytes(ByteBuffer(bytes: document)))
        reply.fields.append(HTTPField(name: .contentType, value: "application/json"))
        return reply
    }

    func putBucketPolicy(_ request: S3Request) async throws -> Reply {
        let document = try await policyDocument(of: request)
        let policy = try Policy(document, kind: .bucket(try request.bucket()))
        try await access.admit(
            policy, keys: authenticator.keys, owner: try request.bucketAccess().owner)
        try await changeDocuments(request) { bucket in
            if policy.isPublic { try checkMayBePublic(bucket) }
            return .put(.policy, document)
        }
        return Reply(204)
    }

    func deleteBucketPolicy(_ request: S3Request) async throws -> Reply {
        try await deleteDocument(.policy, request)
    }

    /// A bucket is public by its policy, or by an ACL that is in effect.
    func getBucketPolicyStatus(_ request: S3Request) async throws -> Reply {
        let rules = try BucketRules(try request.bucketAccess())
        let ignoresACL =
            access.blocksPublicAccess || rules.blocks?.ignorePublicACLs == true
            || rules.ownership == .bucketOwnerEnforced
        var xml = XMLWriter()
        xml.openRoot("PolicyStatus")
        xml.element(
            "IsPublic", rules.policy?.isPublic == true || rules.acl?.isPublic == true && !ignoresACL
        )
        xml.close("PolicyStatus")
        return .xml(200, xml.bytes)
    }

    private func policyDocument(of request: S3Request) async throws -> [UInt8] {
        let bytesMax = PolicyLimits.bucketBytesMax
        do {
            return try await document(of: request, bytesMax: bytesMax, tooLarge: .malformedPolicy)
        } catch let error as S3Error where error.code == .malformedPolicy {
            throw S3Error(
                .malformedPolicy, "The policy is too large: the limit is \(bytesMax) bytes.")
        }
    }

    private func checkMayBePublic(_ bucket: BucketAccess) throws(S3Error) {
        let setting: String
        if access.blocksPublicAccess {
            setting = "the cluster's BLOCK_PUBLIC_ACCESS"
        } else if try bucket.publicAccessBlock?.blockPublicPolicy == true {
            setting = "the bucket's BlockPublicPolicy"
        } else {
            return
        }
        throw S3Error(.accessDenied, "The policy is public, which \(setting) setting forbids.")
    }
}
