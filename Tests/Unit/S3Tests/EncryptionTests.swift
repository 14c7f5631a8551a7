import Testing

@testable import S3

@Suite struct EncryptionTests {
    private static let method = "x-amz-server-side-encryption"
    private static let key = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8="
    private static let md5 = "tP/LI3N87DFaSk0aoqYgzg=="

    private static func customer(
        _ algorithm: String? = "AES256", key: String? = key, md5: String? = md5,
        named names: CustomerKey.HeaderNames = .object
    ) -> [(String, String)] {
        zip(names.all, [algorithm, key, md5]).compactMap { name, value in value.map { (name, $0) } }
    }

    private func refusal(
        _ headers: [(String, String)], of operation: S3Operation = .putObject
    ) -> S3Error? {
        do { _ = try EncryptionHeaders(S3Headers(headers), of: operation) } catch { return error }
        return nil
    }

    @Test func `a copy has a key for each side`() throws {
        let source = Self.customer(named: .copySource)
        let one = try EncryptionHeaders(S3Headers(source), of: .copyObject)
        #expect(one.sourceKey?.bytes == Array(0..<32) && one.customerKey == nil)
        let both = try EncryptionHeaders(S3Headers(source + Self.customer()), of: .uploadPartCopy)
        #expect(both.customerKey?.md5 == Self.md5 && both.sourceKey != nil)
    }

    @Test func `an invalid key is refused, and not repeated`() throws {
        let cases = [
            Self.customer(nil), Self.customer(key: nil), Self.customer(md5: nil),
            Self.customer("", key: nil, md5: nil), Self.customer(key: "AAAA"),
            Self.customer(key: "not Base64"), Self.customer(md5: Self.key),
            Self.customer() + Self.customer(), Self.customer() + [(Self.method, "AES256")],
            Self.customer() + [(Self.method, "aws:kms")],
        ]
        for headers in cases {
            let error = try #require(refusal(headers))
            #expect(error.code == .invalidArgument)
            #expect(!"\(error)".contains(Self.key) && !"\(error)".contains(Self.md5))
        }
        #expect(refusal(Self.customer("AES192"))?.code == .invalidEncryptionAlgorithm)
    }

    @Test func `only AES256 and aws:kms are methods, and only of a write`() {
        let keyID = (Self.method + "-aws-kms-key-id", "k")
        #expect(refusal([(Self.method, "AES256")]) == nil)
        #expect(refusal([(Self.method, "AES256")], of: .headObject)?.code == .invalidArgument)
        #expect(refusal([(Self.method, "aws:kms:dsse"), keyID])?.code == .notImplemented)
        #expect(refusal([(Self.method + "-future", "1")])?.code == .notImplemented)
        for headers in [[(Self.method, "aes:kms")], [keyID], [(Self.method, "AES256"), keyID]] {
            #expect(refusal(headers)?.code == .invalidArgument)
        }
    }

    @Test func `a key is not printed`() throws {
        let headers = try EncryptionHeaders(S3Headers(Self.customer()), of: .getObject)
        var text = "\(headers) \(String(reflecting: headers))"
        dump(headers, to: &text)
        #expect(!text.contains("31"))
    }

    private func configuration(_ rule: String) throws(S3Error) -> BucketEncryption {
        let root = "ServerSideEncryptionConfiguration"
        return try BucketEncryption(document: Array("<\(root)><Rule>\(rule)</Rule></\(root)>".utf8))
    }

    private func byDefault(_ algorithm: String, _ more: String = "") -> String {
        let name = "ApplyServerSideEncryptionByDefault"
        return "<\(name)><SSEAlgorithm>\(algorithm)</SSEAlgorithm>\(more)</\(name)>"
    }

    private func blocked(_ types: String...) -> String {
        let elements = types.map { "<EncryptionType>\($0)</EncryptionType>" }.joined()
        return "<BlockedEncryptionTypes>\(elements)</BlockedEncryptionTypes>"
    }

    @Test func `a configuration round-trips`() throws {
        #expect(try configuration(byDefault("AES256")) == .standard)
        #expect(try configuration(blocked("NONE")).blocksCustomerKeys == false)
        let full = try configuration(blocked("SSE-C") + "<BucketKeyEnabled>true</BucketKeyEnabled>")
        #expect(full.blocksCustomerKeys == true && full.isBucketKeyEnabled)
        #expect(try BucketEncryption(document: full.document) == full)
    }

    @Test func `an invalid configuration is refused`() {
        let valid = byDefault("AES256")
        let cases: [(String, S3ErrorCode)] = [
            ("", .malformedXML), (byDefault("DES"), .malformedXML), (valid + valid, .malformedXML),
            (valid + "</Rule><Rule>" + valid, .malformedXML), ("<Other/>", .malformedXML),
            ("<BucketKeyEnabled>1</BucketKeyEnabled>", .malformedXML),
            (blocked("SSE-S3"), .malformedXML), (blocked("NONE", "SSE-C"), .invalidArgument),
            (byDefault("AES256", "<KMSMasterKeyID>k</KMSMasterKeyID>"), .invalidArgument),
            (byDefault("aws:kms:dsse"), .notImplemented),
        ]
        for (rule, expected) in cases {
            #expect(code { _ = try configuration(rule) } == expected, "\(rule)")
        }
    }
}
