import Core
import Foundation
import HTTPTransport
import Messages
import ObjectStore
import S3
import S3Client
import Testing

@testable import Migration

@Suite struct SourceResponseTests {
    private static let md5 = String(repeating: "ab", count: 16)

    private func object(_ headers: (String, String)..., from product: SourceProduct? = nil) throws
        -> SourceObject
    {
        let base = [
            ("ETag", "\"\(Self.md5)\""), ("Content-Length", "7"),
            ("Last-Modified", "Thu, 01 Jan 1970 00:00:05 GMT"),
        ]
        return try SourceObject(S3Headers(headers + base), from: product)
    }

    private func fault(
        _ status: Int, _ code: String?, _ message: String = "", headers: [(String, String)] = []
    ) -> RemoteFault {
        let body = code.map { "<Error><Code>\($0)</Code><Message>\(message)</Message></Error>" }
        return RemoteFault(
            status: status, headers: S3Headers(headers), body: Array((body ?? message).utf8))
    }

    @Test func metadataIsJoinedAndSorted() throws {
        let head = try object(
            ("X-Amz-Meta-Z", "é"), ("x-amz-meta-a", "1"), ("x-amz-meta-A", "2"),
            ("Content-Encoding", "gzip"), ("Server", "other"), ("x-amz-version-id", "a.b")
        ).head
        #expect(head.userMetadata.map { "\($0.name)=\($0.value)" } == ["a=1,2", "z=é"])
        #expect(head.headers.map(\.name) == ["content-encoding"])
        #expect(VersionID(bytes: head.version)?.description == "a.b")
        #expect((head.size, head.etag, head.modifiedMs) == (7, Self.md5, 5000))
    }

    @Test func checksumKinds() throws {
        let (parts, crc) = (("etag", Self.md5 + "-3"), ("x-amz-checksum-crc32", "AAAAAQ=="))
        #expect(try object(crc).head.checksum.value == Data([0, 0, 0, 1]))
        #expect(try !object(crc).head.checksum.isComposite)
        #expect(try object(parts, (crc.0, crc.1 + "-3")).head.checksum.isComposite)
        #expect(
            try !object(parts, crc, ("x-amz-checksum-type", "FULL_OBJECT")).head.checksum
                .isComposite)
        let ranged = try object(parts, crc, ("content-range", "bytes 2-8/100")).head
        #expect((ranged.size, ranged.partCount, ranged.hasChecksum) == (100, 3, false))
    }

    @Test func onlyAnMD5IsADigest() throws {
        let encryption = "x-amz-server-side-encryption"
        #expect(try object((encryption, "AES256")).isETagDigest)
        #expect(try !object((encryption, "aws:kms")).isETagDigest)
        for etag in ["", "opaque", Self.md5 + "-0"] {
            #expect(try !object(("etag", etag)).isETagDigest)
        }
    }

    @Test func aMissingTagCountProvesNothingInAnUnknownStore() throws {
        #expect(try object().tags == nil)
        #expect(try object(from: .minIO).tags == [])
        let count = ("x-amz-tagging-count", "2")
        #expect(try object(count, from: .minIO).tags == nil)
        #expect(
            try object(count, ("x-amz-tagging", "d=&a=b%20c")).tags?.map(\.value) == ["b c", ""])
    }

    @Test func aLockIsReadOrFailsTheObject() throws {
        let mode = ("x-amz-object-lock-mode", "COMPLIANCE")
        let head = try object(
            mode, ("x-amz-object-lock-retain-until-date", "1970-01-01T00:00:01.250Z")
        ).head
        #expect((head.retention.mode, head.retention.untilMs) == (.compliance, 1250))
        #expect(throws: SourceError.malformedObject("retention")) { try object(mode) }
    }

    @Test func onlyAnS3ErrorMeansThatSomethingIsMissing() throws {
        #expect(fault(404, "NoSuchKey").error(ofObjectNeeding: "") == .notFound)
        let page = fault(404, nil, "<html>Not Found</html>")
        #expect(
            page.error(ofObjectNeeding: "")
                == .unavailable("the source responded with \(page.summary)"))
        #expect(throws: SourceError.self) { try SourceDocument(.fault(page), name: "cors") }
        #expect(throws: SourceError.self) {
            try SourceDocument(.fault(fault(404, nil)), name: "versioning")
        }
        #expect(try SourceDocument(.fault(fault(404, nil)), name: "cors") == .absent)
    }

    @Test func failuresNameTheirCause() {
        let cases = [
            (
                fault(
                    403, "RequestTimeTooSkewed",
                    headers: [("date", "Thu, 01 Jan 1970 01:00:00 GMT")]), "by 3600 s"
            ),
            (fault(403, "AccessDenied", "Forbidden: No such key: hunter2"), "SOURCE_ACCESS_KEY"),
            (fault(403, "AccessDenied", "Forbidden: Invalid signature"), "SOURCE_SECRET_KEY"),
            (fault(404, nil, headers: [("x-minio-error-code", "NoSuchBucket")]), "no bucket b"),
            (fault(409, nil, headers: [(SourceConfiguration.loopHeader, "loop")]), "this cluster"),
            (fault(302, nil, headers: [("location", "https://a.invalid/?hunter2")]), "a.invalid"),
            (fault(403, "InvalidObjectState"), "archive"),
            (
                fault(400, "InvalidRequest", "stored using a form of Server Side Encryption"),
                "SSE-C"
            ),
        ]
        for (fault, cause) in cases {
            let text =
                fault.refusal(bucket: "b", now: WallTime(milliseconds: 0))?.reason
                ?? fault.error(ofObjectNeeding: "").reason
            #expect(text.contains(cause) && !text.contains("hunter2"), "\(text)")
        }
    }

    @Test(
        arguments: [
            ("s3.amazonaws.com", "eu-west-1", "s3.eu-west-1.amazonaws.com"),
            ("s3-us-west-2.amazonaws.com", "eu-west-1", "s3.eu-west-1.amazonaws.com"),
            ("s3.dualstack.us-east-1.amazonaws.com", "x", "s3.dualstack.x.amazonaws.com"),
            ("s3.store.invalid", "garage", "s3.store.invalid"),
            ("s3.amazonaws.com", "a.elb", "s3.amazonaws.com"),
            ("s3.amazonaws.com", "a.invalid/", nil),
        ] as [(String, String, String?)])
    func aRegionChangesOnlyAnAmazonHost(host: String, region: String, expected: String?) {
        let route = S3Route(
            endpoint: HTTPEndpoint(isSecure: true, host: host), region: "first")
        #expect(route.moved(to: region)?.endpoint.host == expected)
    }

    @Test(arguments: ["http://a:hunter2@127.0.0.1", "http://127.0.0.1/hunter2", "hunter2:9000"])
    func aBadURLIsRefusedAndNotRepeated(url: String) {
        let error = #expect(throws: SourceError.self) {
            try RemoteStore(
                SourceConfiguration(url: url, accessKey: "a", secretKey: "s", clusterID: "c"))
        }
        #expect(error?.reason.contains("hunter2") == false)
    }
}
