import Access
import HTTPServer
import Messages
import S3

/// A bucket's CORS and website configurations, and what all settings documents have in common.
extension S3Handler {
    func getBucketCORS(_ request: S3Request) async throws -> Reply {
        guard let cors = try request.bucketAccess().cors else {
            throw S3Error(.noSuchCORSConfiguration, details: [("BucketName", try request.bucket())])
        }
        return .xml(200, cors.document)
    }

    func putBucketCORS(_ request: S3Request) async throws -> Reply {
        let document = try await settings(of: request, bytesMax: CORSConfiguration.bytesMax)
        _ = try CORSConfiguration(document: document)
        try await changeDocuments(request) { _ in .put(.cors, document) }
        return Reply(200)
    }

    func deleteBucketCORS(_ request: S3Request) async throws -> Reply {
        try await deleteDocument(.cors, request)
    }

    func getBucketWebsite(_ request: S3Request) async throws -> Reply {
        .xml(200, try request.bucketAccess().requiredWebsite().document)
    }

    func putBucketWebsite(_ request: S3Request) async throws -> Reply {
        let document = try await settings(of: request, bytesMax: WebsiteConfiguration.bytesMax)
        _ = try WebsiteConfiguration(document: document)
        try await changeDocuments(request) { _ in .put(.website, document) }
        return Reply(200)
    }

    func deleteBucketWebsite(_ request: S3Request) async throws -> Reply {
        try await deleteDocument(.website, request)
    }

    /// The request's document.
    func settings(of request: S3Request, bytesMax: Int) async throws -> [UInt8] {
        do {
            return try await document(
                of: request, bytesMax: bytesMax, tooLarge: .maxMessageLengthExceeded)
        } catch let error as S3Error where error.code == .maxMessageLengthExceeded {
            throw S3Error(error.code, "The document is too large: the limit is \(bytesMax) bytes.")
        }
    }

    /// Succeeds for an absent document.
    func deleteDocument(_ kind: ProtoDocumentKind, _ request: S3Request) async throws -> Reply {
        if try request.bucketAccess().content(of: kind) != nil {
            try await changeDocuments(request) { _ in .delete(kind) }
        }
        return Reply(204)
    }
}
