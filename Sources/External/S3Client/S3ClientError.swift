import Cloud
import Core
import HTTPTransport
import S3Base

/// Why an operation failed, after all retries.
package enum S3ClientError: Error, Equatable, Sendable {
    /// The instance's identity yielded no credentials.
    case noCredentials(CloudError)
    /// No complete response arrived. The request may still have taken effect.
    case unreachable(TransportError)
    case refused(S3Fault)
    /// The response should be an XML document and is not.
    case notXML
    /// The response lacks what the operation needs, or exceeds the caller's limit.
    case unusable(String)
}

/// An error response. S3, Google Cloud Storage and Azure Blob Storage all report errors in the same
/// XML.
package struct S3Fault: Equatable, Sendable {
    package let status: Int
    package let code: String
    package let message: String

    private static let fullCodes: Set = [
        "InsufficientStorage", "QuotaExceeded", "XMinioStorageFull",
        "XMinioAdminBucketQuotaExceeded",
    ]

    private static let expiredCodes: Set = ["ExpiredToken", "InvalidToken", "TokenRefreshRequired"]

    /// CompleteMultipartUpload may report an error in the body of a 200.
    package init?(in reply: OutboundResponse, method: String) {
        if reply.isSuccess, method != "POST" { return nil }
        status = reply.status
        if let root = try? XMLReader.read(reply.body), root.name == "Error" {
            code = (root.text(of: "Code") ?? "").prefix(64).printable
            message = (root.text(of: "Message") ?? "").prefix(300).printable
        } else {
            if reply.isSuccess { return nil }
            code = "error"
            message = "the response has no error document"
        }
    }

    package var isFull: Bool { status == 507 || Self.fullCodes.contains(code) }

    var isExpired: Bool { status == 401 || Self.expiredCodes.contains(code) }

    package var isTransient: Bool {
        !isFull && (status >= 500 || [200, 408, 429].contains(status) || code == "RequestTimeout")
    }
}
