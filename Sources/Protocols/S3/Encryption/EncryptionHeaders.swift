/// What a request says about server-side encryption. SSE-S3 asks for what every object gets anyway,
/// SSE-C brings a key, and SSE-KMS names one.
package struct EncryptionHeaders: Sendable {
    /// Of the object that the request names.
    package private(set) var customerKey: CustomerKey?
    /// Of the source of a copy.
    package private(set) var sourceKey: CustomerKey?
    private var namesMethod = false
    private var requestedKMS: KMSOptions?
    private var isBucketKeyEnabled: Bool?

    package var asksForKMS: Bool { requestedKMS != nil }
    package var hasKey: Bool { customerKey != nil || sourceKey != nil }

    private static let method = "x-amz-server-side-encryption"
    private static let sourcePrefix = "x-amz-copy-source-server-side-encryption"
    private static let kmsNames = [KMSOptions.keyIDHeader, KMSOptions.contextHeader]
    private static let known = Set(
        [method, KMSOptions.bucketKeyHeader] + kmsNames + CustomerKey.HeaderNames.object.all
            + CustomerKey.HeaderNames.copySource.all)

    /// Values of `x-amz-server-side-encryption` and `SSEAlgorithm` that need a service of AWS.
    static let unsupportedMethods = ["aws:kms:dsse", "aws:fsx", "aws:backup"]

    package init() {}

    /// Reads the headers that the operation takes; ``HeaderRules`` judges them on any other.
    ///
    /// - Throws: `InvalidArgument`, `InvalidEncryptionAlgorithmError`, `KMS.NotFoundException`,
    ///   `NotImplemented`.
    package init(_ headers: S3Headers, of operation: S3Operation) throws(S3Error) {
        var taken = S3Headers()
        for (name, value) in headers where Self.isTaken(name, by: operation) {
            guard Self.known.contains(name) else { throw .notImplemented(name) }
            guard !taken.has(name) else {
                throw .invalidEncryption(name, "An encryption header must not be repeated.")
            }
            taken.append(name, value)
        }
        if taken.fields.isEmpty { return }
        try readMethod(taken, of: operation)
        customerKey = try CustomerKey(taken, named: .object)
        sourceKey = try CustomerKey(taken, named: .copySource)
        isBucketKeyEnabled = taken[KMSOptions.bucketKeyHeader].flatMap { Bool($0.lowercased()) }
    }

    /// SSE-KMS of a new object; `nil` for another type. The bucket decides what the request omits.
    package func kms(in bucket: BucketEncryption) -> KMSOptions? {
        guard customerKey == nil, var options = namesMethod ? requestedKMS : bucket.kms else {
            return nil
        }
        options.keyID = options.keyID ?? bucket.kms?.keyID
        options.isBucketKeyEnabled = isBucketKeyEnabled ?? bucket.isBucketKeyEnabled
        return options
    }

    static func isTaken(_ name: String, by operation: S3Operation) -> Bool {
        if name.utf8.starts(with: method.utf8) { return operation.encryptionUse != nil }
        return name.utf8.starts(with: sourcePrefix.utf8) && operation.hasCopySource
    }

    private static func kmsOptions(_ headers: S3Headers) throws(S3Error) -> KMSOptions {
        var options = KMSOptions(keyID: nil)
        if let text = headers[KMSOptions.keyIDHeader], !text.isEmpty {
            options.keyID = try KMSKeyID(text)
        }
        if let text = headers[KMSOptions.contextHeader], !text.isEmpty {
            options.context = try EncryptionContext(text)
        }
        return options
    }

    private mutating func readMethod(_ headers: S3Headers, of operation: S3Operation)
        throws(S3Error)
    {
        let method = Self.method
        let value = String((headers[method] ?? "").lowercased().trimmingSpaces)
        let kmsName = Self.kmsNames.first { headers[$0]?.isEmpty == false }
        if !value.isEmpty {
            guard operation.encryptionUse != .read else {
                throw .invalidEncryption(
                    method, "\(method) header is not supported for this operation.")
            }
            guard !CustomerKey.HeaderNames.object.all.contains(where: headers.has) else {
                throw .invalidEncryption(
                    method,
                    "Server Side Encryption with Customer provided key is incompatible with the "
                        + "encryption method specified")
            }
            namesMethod = true
            // In one spelling only, so that another cannot evade a policy's condition.
            if headers[method] == KMSOptions.method {
                requestedKMS = try Self.kmsOptions(headers)
                return
            }
            if Self.unsupportedMethods.contains(value) { throw .notImplemented(method) }
            guard value == "aes256" else {
                throw .invalidEncryption(method, "The encryption method specified is not supported")
            }
        }
        if let kmsName {
            throw .invalidEncryption(
                kmsName,
                "Server Side Encryption with AWS KMS managed key requires HTTP header "
                    + "\(method) : aws:kms")
        }
    }
}

extension S3Operation {
    package enum EncryptionUse: Sendable {
        case read
        /// It creates an object, or takes a step towards one.
        case write
    }

    /// `nil` for an operation that takes no encryption headers.
    package var encryptionUse: EncryptionUse? {
        switch self {
        case .getObject, .headObject, .getObjectAttributes, .listParts: .read
        case .putObject, .postObject, .copyObject, .createMultipartUpload, .uploadPart,
            .uploadPartCopy, .completeMultipartUpload:
            .write
        case .replicate(let action) where action.writesData: .write
        default: nil
        }
    }
}
