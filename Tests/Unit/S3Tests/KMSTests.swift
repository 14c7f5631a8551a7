import Testing

@testable import S3

@Suite struct KMSTests {
    private static let method = "x-amz-server-side-encryption"

    @Test(arguments: [
        "", "alias/", "arn:aws:kms:", "arn:aws:kms:eu-west-1:111122223333:key/",
        "arn:aws-cn:kms:::alias/", "arn:minio:kms:::",
    ])
    func `no spelling of a key leaves the transit path`(prefix: String) throws {
        #expect(try KMSKeyID(prefix + "a-1.b_").name == "a-1.b_")
        let long = String(repeating: "k", count: 129)
        for name in ["", "..", "../k", "a/b", "a%2Fb", "k?x", "k#", "k\n", "é", "-k", "a:b", long] {
            #expect(throws: S3Error.self, "\(name)") { try KMSKeyID(prefix + name) }
        }
    }

    @Test func `the default key is optional, and the ring's key is reserved`() throws {
        let rules = KMSKeyRules(defaultKey: "main", ringKeys: ["ring"])
        #expect(try rules.name(of: nil) == "main")
        #expect(try rules.name(of: KMSKeyID("alias/aws/s3")) == "main")
        let ring = try KMSKeyID("alias/ring")
        #expect(throws: S3Error.self) { try rules.name(of: ring) }
        #expect(throws: S3Error.self) {
            try KMSKeyRules(defaultKey: nil, ringKeys: []).name(of: nil)
        }
    }

    @Test func `a context is a small object of strings`() throws {
        func context(_ json: String) throws -> EncryptionContext {
            try EncryptionContext(Base64.encode(Array(json.utf8)))
        }
        #expect(try context(#"{"a": "b"}"#).pairs == ["a": "b"])
        let long = #"{"a": "\#(String(repeating: "b", count: 1600))"}"#
        for json in ["[]", "{", #"{"a": 1}"#, #"{"a": "", "A": ""}"#, long] {
            #expect(throws: S3Error.self) { try context(json) }
        }
    }

    @Test func `the bucket decides what a request omits`() throws {
        var bucket = BucketEncryption.standard
        (bucket.method, bucket.isBucketKeyEnabled) = (.kms(try KMSKeyID("alias/b")), true)
        #expect(try BucketEncryption(document: bucket.document) == bucket)
        func options(_ headers: (String, String)...) throws -> KMSOptions? {
            try EncryptionHeaders(S3Headers(headers), of: .putObject).kms(in: bucket)
        }
        let kms = (Self.method, "aws:kms")
        #expect(try options() == bucket.kms)
        #expect(try options(kms) == bucket.kms)
        #expect(try options((Self.method, "AES256")) == nil)
        #expect(
            try options(kms, (KMSOptions.keyIDHeader, "k"), (KMSOptions.bucketKeyHeader, "false"))
                == KMSOptions(keyID: KMSKeyID("k")))
        #expect(throws: S3Error.self) { try options((Self.method, "AWS:KMS")) }
    }
}
