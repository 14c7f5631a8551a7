import Core
import S3
import Testing

@Suite struct OperationTests {
    private func operation(
        _ method: String, _ target: String, _ headers: [(String, String)] = [],
        host: String = "localhost:9000", domain: String = ""
    ) throws -> S3Operation {
        let head = Example.head(method, target, host: host, headers)
        let named = try S3Target(path: head.path, host: host, domain: domain)
        return S3Operation.of(head, target: named, query: try S3Query(head.query))
    }

    @Test(arguments: [
        ("GET", "/", S3Operation.listBuckets), ("GET", "/?x-id=ListBuckets", .listBuckets),
        ("PUT", "/b", .createBucket), ("PUT", "/b/", .createBucket), ("HEAD", "/b", .headBucket),
        ("DELETE", "/b", .deleteBucket), ("GET", "/b", .listObjects),
        ("GET", "/b?prefix=a&list-type=2", .listObjectsV2),
        ("GET", "/b?uploads", .listMultipartUploads),
        ("GET", "/b?location", .getBucketSetting(.location)),
        ("GET", "/b/?versioning", .getBucketVersioning),
        ("PUT", "/b?versioning", .putBucketVersioning),
        ("DELETE", "/b?replication", .deleteBucketReplication),
        ("DELETE", "/b?versioning", .notImplemented("DELETE ?versioning")),
        ("DELETE", "/b?policy", .deleteBucketPolicy), ("OPTIONS", "/b/k?uploads&a=1", .preflight),
        ("GET", "/b?versions", .listObjectVersions),
        ("POST", "/b?delete", .deleteObjects), ("POST", "/b?delete=", .deleteObjects),
        ("POST", "/b", .postObject), ("GET", "/b/k", .getObject),
        ("GET", "/b/k?x-id=GetObject", .getObject), ("HEAD", "/b/k", .headObject),
        ("PUT", "/b/k", .putObject), ("DELETE", "/b/k", .deleteObject),
        ("PUT", "/b/k?partNumber=1&uploadId=x", .uploadPart),
        ("POST", "/b/k?uploads", .createMultipartUpload),
        ("POST", "/b/k?uploadId=x", .completeMultipartUpload),
        ("DELETE", "/b/k?uploadId=x", .abortMultipartUpload),
        ("GET", "/b/k?uploadId=x", .listParts), ("GET", "/b/k?acl", .getObjectACL),
        ("PUT", "/b/k?acl", .putObjectACL),
        ("PUT", "/b/k?tagging&versionId=1", .putObjectTagging),
        ("PUT", "/b/k?versionId=1", .notImplemented("PUT ?versionId")),
        ("GET", "/b/k?attributes", .getObjectAttributes),
        ("PATCH", "/b/k", .methodNotAllowed), ("POST", "/b/k", .methodNotAllowed),
        ("POST", "/", .securityToken), ("GET", "/?Action=GetSessionToken", .securityToken),
    ]) func `routes`(method: String, target: String, expected: S3Operation) throws {
        #expect(try operation(method, target) == expected)
    }

    @Test(arguments: [
        "uploads", "partNumber=1", "lifecycle", "policy", "delete", "versions", "brandNew",
        "new=1", "Uploads", "versionId=null&versionId=1", "policy&cors", "uploadId=x&acl",
        "metadataJournalTable", "prefix=a", "list-type=2", "annotation", "select-type=2",
    ]) func `no stray parameter reaches a destructive operation`(query: String) throws {
        let destructive: [S3Operation] = [
            .putObject, .deleteObject, .createBucket, .deleteBucket, .abortMultipartUpload,
        ]
        for method in ["PUT", "DELETE"] {
            for path in ["/b", "/b/k"] {
                #expect(!destructive.contains(try operation(method, "\(path)?\(query)")))
            }
        }
        #expect(try !operation("DELETE", "/b/k?uploadId=x&partNumber=1").isSupported)
    }

    @Test func `parameters that select nothing are ignored`() throws {
        #expect(try operation("GET", "/b/k?cachebust=1") == .getObject)
        let presigned = "x-id=PutObject&X-Amz-Date=1&Content-Type=a&x-trace=1&Expires=1"
        #expect(try operation("PUT", "/b/k?\(presigned)") == .putObject)
        #expect(try operation("DELETE", "/b/k?versionId=null") == .deleteObject)
    }

    @Test func `a header for new objects is ignored on a read`() throws {
        try HeaderRules.check(
            S3Headers([("x-amz-acl", "public-read")]), of: .getObject, method: "GET")
        let key = S3Headers([("x-amz-server-side-encryption-customer-key", "k")])
        #expect(
            code { try HeaderRules.check(key, of: .listObjects, method: "GET") } == .notImplemented)
    }

    @Test func `a copy is a put with a source`() throws {
        let source = [("x-amz-copy-source", "/a/b")]
        #expect(try operation("PUT", "/b/k", source) == .copyObject)
        #expect(
            try operation("PUT", "/b/k?partNumber=1&uploadId=x", source) == .uploadPartCopy)
    }

    @Test func `path-style and virtual-hosted targets are parsed`() throws {
        func target(_ path: String, _ host: String) throws -> S3Target {
            try S3Target(path: path, host: host, domain: "s3.example.com")
        }
        let key = Array("a/b".utf8)
        #expect(try target("/b/a/b", "s3.example.com") == S3Target(bucket: "b", key: key))
        #expect(try target("/a/b", "b.S3.example.com:9000") == S3Target(bucket: "b", key: key))
        #expect(try target("/", "my.b.s3.example.com") == S3Target(bucket: "my.b", key: nil))
        #expect(try target("/", "s3.example.com") == S3Target(bucket: nil, key: nil))
        #expect(try target("/b/", "localhost") == S3Target(bucket: "b", key: nil))
        #expect(
            try target("/b//a%2Bb+c", "x") == S3Target(bucket: "b", key: Array("/a+b+c".utf8)))
        #expect(code { _ = try target("/b/%ff", "x") } == .invalidURI)
        #expect(code { _ = try target("/b/%f", "x") } == .invalidURI)
        #expect(code { _ = try target("//a", "x") } == .invalidBucketName)
        let long = String(repeating: "a", count: 1025)
        #expect(code { _ = try target("/b/\(long)", "x") } == .keyTooLong)
    }

    @Test(arguments: [
        "x-amz-acl: public-read", "x-amz-grant-read: id=1", "x-amz-tagging: a=b",
        "x-amz-storage-class: GLACIER",
        "x-amz-copy-source-server-side-encryption-customer-algorithm: AES256",
        "x-amz-object-lock-mode: GOVERNANCE", "x-amz-website-redirect-location: /x",
        "x-amz-mfa: 1", "x-amz-if-something-new: 1", "x-amz-write-offset-bytes: 5",
        "x-amz-checksum-blake3: x", "x-amz-rename-source: a", "x-amz-object-lock-event-hold: ON",
        "x-amz-if-match-initiated-time: x", "x-amz-copy-source-if-newer: x",
    ]) func `a header that requests an unimplemented feature gets NotImplemented`(header: String) {
        let parts = header.split(separator: ":", maxSplits: 1)
        let headers = S3Headers([(String(parts[0]), String(parts[1].dropFirst()))])
        #expect(
            code { try HeaderRules.check(headers, of: .completeMultipartUpload, method: "POST") }
                == .notImplemented)
    }

    @Test(arguments: [
        "x-amz-acl: private", "x-amz-storage-class: STANDARD", "x-amz-meta-x: y",
        "x-amz-server-side-encryption: AES256", "x-amz-checksum-crc32: x", "content-type: a/b",
        "x-amz-something-new: 1", "x-amz-tagging-directive: REPLACE", "x-amz-grant-read: ",
        "x-amz-object-annotation-directive: EXCLUDE", "x-amz-bypass-governance-retention: true",
    ]) func `a header that requests only supported behaviour is accepted`(header: String) throws {
        let parts = header.split(separator: ":", maxSplits: 1)
        let headers = S3Headers([(String(parts[0]), String(parts[1].dropFirst()))])
        try HeaderRules.check(headers, of: .completeMultipartUpload, method: "POST")
    }

    @Test func `sizes are limited`() {
        func result(_ name: String, _ count: Int) -> S3ErrorCode? {
            let value = String(repeating: "x", count: count)
            return code { try HeaderRules.checkSizes(Example.head("GET", "/", [(name, value)])) }
        }
        #expect(result("x-amz-meta-a", 2047) == nil)
        #expect(result("x-amz-meta-a", 2048) == .metadataTooLarge)
        #expect(result("cookie", 17000) == .requestHeaderSectionTooLarge)
    }

    @Test func `a bucket's settings are S3's defaults`() {
        func text(_ setting: BucketSetting, _ region: String = "us-east-1") -> String {
            String(decoding: setting.document(region: region), as: UTF8.self)
        }
        #expect(text(.location).contains("></LocationConstraint>"))
        #expect(text(.location, "eu-west-1").contains(">eu-west-1</LocationConstraint>"))
        for setting in BucketSetting.allCases { #expect(text(setting).hasPrefix("<?xml")) }
    }

    @Test func `listing parameters are parsed`() throws {
        let list = try ListParameters(
            S3Query("prefix=a%2Bb+c&delimiter=%2F&max-keys=5000&encoding-type=url"),
            limitName: "max-keys")
        #expect(list.prefix == "a+b c" && list.delimiter == "/" && list.limit == 1000)
        #expect(list.shown("a b/ü".utf8) == Array("a%20b/%C3%BC".utf8))
        for query in ["max-keys=-1", "max-keys=x", "encoding-type=base64"] {
            #expect(
                code { _ = try ListParameters(S3Query(query), limitName: "max-keys") }
                    == .invalidArgument)
        }
        #expect(code { _ = try S3Query("a=%zz") } == .invalidURI)
        let many = String(repeating: "a&", count: 101)
        #expect(code { _ = try S3Query(many) } == .invalidURI)
    }
}
