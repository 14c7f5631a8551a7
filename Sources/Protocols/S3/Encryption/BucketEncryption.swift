/// A bucket's `ServerSideEncryptionConfiguration`.
package struct BucketEncryption: Equatable, Sendable {
    package enum Method: Equatable, Sendable {
        case s3
        /// `nil`: with the default key.
        case kms(KMSKeyID?)
    }

    /// Of writes that name none.
    package var method = Method.s3
    package var isBucketKeyEnabled = false
    /// `BlockedEncryptionTypes`: `true` for `SSE-C`, `false` for `NONE`, `nil` if it was not given.
    package private(set) var blocksCustomerKeys: Bool?

    package var kms: KMSOptions? {
        guard case .kms(let keyID) = method else { return nil }
        return KMSOptions(keyID: keyID, isBucketKeyEnabled: isBucketKeyEnabled)
    }

    /// Of a bucket without a configuration.
    package static let standard = BucketEncryption()
    package static let bytesMax = 4 << 10

    private static let root = "ServerSideEncryptionConfiguration"
    private static let byDefault = "ApplyServerSideEncryptionByDefault"
    private static let bucketKey = "BucketKeyEnabled"
    private static let blocked = "BlockedEncryptionTypes"
}

extension BucketEncryption {
    /// - Throws: `MalformedXML`, `InvalidArgument`, `KMS.NotFoundException`, `NotImplemented`.
    package init(document: [UInt8]) throws(S3Error) {
        let root = try XMLElement(settings: document, root: Self.root, bytesMax: Self.bytesMax)
        try root.expect(single: ["Rule"])
        guard let rule = root.child("Rule"), !rule.children.isEmpty else {
            throw S3Error(.malformedXML, "\(Self.root) needs one Rule that is not empty.")
        }
        try rule.expect(single: [Self.byDefault, Self.bucketKey, Self.blocked])
        if let element = rule.child(Self.byDefault) { method = try Self.read(method: element) }
        if let element = rule.child(Self.bucketKey) {
            try element.expect()
            guard let value = Bool(element.trimmedText.lowercased()) else {
                throw S3Error(.malformedXML, "\(Self.bucketKey) must be true or false.")
            }
            isBucketKeyEnabled = value
        }
        if let types = rule.child(Self.blocked) { blocksCustomerKeys = try Self.blocks(types) }
    }

    private static func read(method: XMLElement) throws(S3Error) -> Method {
        try method.expect(leaves: ["SSEAlgorithm", "KMSMasterKeyID"])
        let algorithm = method.child("SSEAlgorithm")?.trimmedText ?? ""
        let keyID = method.child("KMSMasterKeyID")?.trimmedText ?? ""
        if algorithm == KMSOptions.method { return .kms(keyID.isEmpty ? nil : try KMSKeyID(keyID)) }
        if EncryptionHeaders.unsupportedMethods.contains(algorithm) {
            throw S3Error(
                .notImplemented,
                "SSEAlgorithm \(algorithm) is not supported. Use AES256 or aws:kms.")
        }
        guard algorithm == "AES256" else {
            throw S3Error(.malformedXML, "SSEAlgorithm must be AES256 or aws:kms.")
        }
        guard keyID.isEmpty else {
            throw .invalidEncryption(
                byDefault,
                "a KMSMasterKeyID is not applicable if the default sse algorithm is not aws:kms "
                    + "or aws:kms:dsse")
        }
        return .s3
    }

    private static func blocks(_ types: XMLElement) throws(S3Error) -> Bool {
        try types.expect(repeated: ["EncryptionType"])
        for child in types.children { try child.expect() }
        let names = Set(types.children.map(\.trimmedText))
        guard names.isSubset(of: ["NONE", "SSE-C"]) else {
            throw S3Error(.malformedXML, "EncryptionType must be NONE or SSE-C.")
        }
        guard names.count <= 1 else {
            throw .invalidEncryption(blocked, "NONE cannot be combined with an encryption type.")
        }
        return names.contains("SSE-C")
    }

    /// As it is returned and stored.
    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot(Self.root)
        xml.open("Rule")
        xml.open(Self.byDefault)
        xml.element("SSEAlgorithm", method == .s3 ? "AES256" : KMSOptions.method)
        if case .kms(let keyID?) = method { xml.element("KMSMasterKeyID", keyID.text) }
        xml.close(Self.byDefault)
        xml.element(Self.bucketKey, isBucketKeyEnabled)
        if let blocksCustomerKeys {
            xml.open(Self.blocked)
            xml.element("EncryptionType", blocksCustomerKeys ? "SSE-C" : "NONE")
            xml.close(Self.blocked)
        }
        xml.close("Rule")
        xml.close(Self.root)
        return xml.bytes
    }
}
