import HTTPServer
import HTTPTypes
import S3

/// Server-side encryption: the headers of requests and responses, and a bucket's configuration.
extension S3Application {
    /// The encryption headers of an authorized request, if this gateway and the bucket accept them.
    func encryption(
        of request: S3Request, _ operation: S3Operation
    ) async throws(S3Error) -> EncryptionHeaders {
        let headers = try EncryptionHeaders(request.headers, of: operation)
        guard headers.hasKey else { return headers }
        try await access.require("A customer-provided encryption key")
        guard request.exchange.isSecure || configuration.allowsCustomerKeysOverHTTP else {
            throw S3Error(
                .invalidArgument,
                "Requests specifying Server Side Encryption with Customer provided keys must be "
                    + "made over a secure connection.")
        }
        if headers.customerKey != nil, operation.encryptionUse == .write,
            try request.blocksCustomerKeys
        {
            throw S3Error(
                .accessDenied,
                "The bucket blocks uploads with customer-provided keys (SSE-C). Use another "
                    + "encryption type, or change the bucket's encryption configuration.")
        }
        return headers
    }

    func getBucketEncryption(_ request: S3Request) async throws -> Reply {
        .xml(200, try request.bucketAccess().encryption.document)
    }

    func putBucketEncryption(_ request: S3Request) async throws -> Reply {
        try await access.require("A bucket encryption configuration")
        let encryption = try BucketEncryption(
            document: try await settings(of: request, bytesMax: BucketEncryption.bytesMax))
        try await changeDocuments(request) { _ in .put(.encryption, encryption.document) }
        return Reply(200)
    }

    func deleteBucketEncryption(_ request: S3Request) async throws -> Reply {
        try await deleteDocument(.encryption, request)
    }
}

extension S3Request {
    /// Of the object that the request names (SSE-C).
    var customerKey: CustomerKey? { encryption.customerKey }

    /// Whether the bucket refuses new objects with SSE-C.
    var blocksCustomerKeys: Bool {
        get throws(S3Error) { try bucketAccess().encryption.blocksCustomerKeys == true }
    }
}

extension ObjectFields {
    /// - Parameter key: The request's, which the object store has checked.
    static func addEncryption(_ key: CustomerKey?, to fields: inout HTTPFields) {
        guard let key else {
            return fields.append(HTTPField(name: .serverSideEncryption, value: "AES256"))
        }
        fields.append(HTTPField(name: .customerAlgorithm, value: "AES256"))
        fields.append(HTTPField(name: .customerKeyMD5, value: key.md5))
    }
}
