import HTTPServer
import HTTPTypes
import Core
import Messages
import NodeSettings
import ObjectStore
import S3

/// Server-side encryption: the headers of requests and responses, and a bucket's configuration.
extension S3Handler {
    /// Refuses the encryption headers of an authorized request unless this gateway and the bucket
    /// accept them.
    func checkEncryption(of request: S3Request, _ operation: S3Operation) throws(S3Error) {
        let headers = request.encryption
        if headers.asksForKMS { _ = try requireKMS() }
        guard headers.hasKey else { return }
        guard request.exchange.isSecure || configuration.settings[.http.customerKeysOverHTTP] else {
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
    }

    private func requireKMS() throws(S3Error) -> KMSService {
        guard let kms = features.kms else { throw .kmsNotConfigured }
        return kms
    }

    func kmsKeys(for request: S3Request) -> AuthorizedKMSKeys {
        AuthorizedKMSKeys(service: features.kms, grant: request.grant)
    }

    func getBucketEncryption(_ request: S3Request) async throws -> Reply {
        .xml(200, try request.bucketAccess().encryption.document)
    }

    func putBucketEncryption(_ request: S3Request) async throws -> Reply {
        let encryption = try BucketEncryption(
            document: try await settings(of: request, bytesMax: BucketEncryption.bytesMax))
        if let kms = encryption.kms { _ = try requireKMS().rules.name(of: kms.keyID) }
        try await changeDocuments(request) { _ in .put(.encryption, encryption.document) }
        return Reply(200)
    }

    func deleteBucketEncryption(_ request: S3Request) async throws -> Reply {
        try await deleteDocument(.encryption, request)
    }
}

extension S3Request {
    /// The SSE-C key of the object that the request addresses.
    var customerKey: CustomerKey? { encryption.customerKey }

    /// SSE-KMS of the object that the request creates, by its headers or by the bucket's default.
    func kmsOptions() throws(S3Error) -> KMSOptions? {
        encryption.kms(in: try bucketAccess().encryption)
    }

    /// Whether the bucket refuses new objects with SSE-C.
    var blocksCustomerKeys: Bool {
        get throws(S3Error) { try bucketAccess().encryption.blocksCustomerKeys == true }
    }
}

extension ObjectFields {
    /// - Parameters:
    ///   - key: The request's, which the object store has checked.
    ///   - withContext: S3 returns the encryption context only to the request that sets it.
    static func addEncryption(
        _ key: CustomerKey?, _ kms: KMSInfo?, withContext: Bool = false, to fields: inout HTTPFields
    ) {
        if let kms {
            fields[.serverSideEncryption] = KMSOptions.method
            fields[.kmsKeyID] = kms.keyID
            let stored = kms.parameters
            if stored.isBucketKeyEnabled { fields[.bucketKeyEnabled] = "true" }
            if withContext, !stored.context.isEmpty { fields[.encryptionContext] = stored.context }
            return
        }
        guard let key else {
            return fields.append(HTTPField(name: .serverSideEncryption, value: "AES256"))
        }
        fields.append(HTTPField(name: .customerAlgorithm, value: "AES256"))
        fields.append(HTTPField(name: .customerKeyMD5, value: key.md5))
    }
}
