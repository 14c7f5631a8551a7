import HTTPServer
import S3

/// A bucket's ownership controls and public access block.
extension S3Handler {
    func getOwnershipControls(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess()
        guard let ownership = try bucket.ownership else {
            throw S3Error(.ownershipControlsNotFound, details: [("BucketName", bucket.info.name)])
        }
        return .xml(200, ownership.document)
    }

    func putOwnershipControls(_ request: S3Request) async throws -> Reply {
        let ownership = try ObjectOwnership(document: try await document(of: request))
        try await changeDocuments(request) { bucket in
            if let acl = try bucket.acl { try ownership.check(fits: acl) }
            return .put(.ownershipControls, ownership.document)
        }
        return Reply(200)
    }

    func deleteOwnershipControls(_ request: S3Request) async throws -> Reply {
        try await changeDocuments(request) { _ in .delete(.ownershipControls) }
        return Reply(204)
    }

    /// The bucket's own settings. As in S3, they do not include the cluster's.
    func getPublicAccessBlock(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess()
        guard let block = try bucket.publicAccessBlock else {
            throw S3Error(.noSuchPublicAccessBlock, details: [("BucketName", bucket.info.name)])
        }
        return .xml(200, block.document)
    }

    func putPublicAccessBlock(_ request: S3Request) async throws -> Reply {
        let block = try PublicAccessBlock(document: try await document(of: request))
        try await changeDocuments(request) { _ in .put(.publicAccessBlock, block.document) }
        return Reply(200)
    }

    func deletePublicAccessBlock(_ request: S3Request) async throws -> Reply {
        try await changeDocuments(request) { _ in .delete(.publicAccessBlock) }
        return Reply(204)
    }
}
