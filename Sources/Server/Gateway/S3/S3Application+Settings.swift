import HTTPServer
import Messages
import S3

/// What the CORS and website configurations of a bucket have in common.
extension S3Application {
    /// The request's document.
    func settings(of request: S3Request, bytesMax: Int) async throws -> [UInt8] {
        do {
            return try await document(
                of: request, bytesMax: bytesMax, tooLarge: .maxMessageLengthExceeded)
        } catch let error as S3Error where error.code == .maxMessageLengthExceeded {
            throw S3Error(error.code, "The document is too large: the limit is \(bytesMax) bytes.")
        }
    }

    /// Succeeds for an absent document, and so also before the feature version that can store one.
    func deleteDocument(_ kind: ProtoDocumentKind, _ request: S3Request) async throws -> Reply {
        if try request.bucketAccess().content(of: kind) != nil {
            try await changeDocuments(request) { _ in .delete(kind) }
        }
        return Reply(204)
    }
}
