import Core
import Testing

@testable import S3

@Suite struct ByteParsingTests {
    @Test func `an access key keeps its slashes, and the region may be empty`() throws {
        let (key, scope) = try #require(SigV4Claim.split("a//b/20130524//s3/aws4_request"))
        #expect(key == "a//b")
        #expect(scope == CredentialScope(date: "20130524", region: ""))
    }

    @Test(arguments: [
        "", "/", "////", "20130524/r/s3/aws4_request", "/20130524/r/s3/aws4_request",
        "k/2013052/r/s3/aws4_request", "k/20130524/r/sts/aws4_request",
        "k/20130524/r/s3/aws4_request/", "k/20130524/r/s3/aws4_reques",
    ])
    func `a malformed credential is refused`(text: String) {
        #expect(SigV4Claim.split(text) == nil)
    }

    @Test func `the authorization header may have spaces, empty parts and upper case`() throws {
        let header =
            "AWS4-HMAC-SHA256  Credential=k/20130524/r/s3/aws4_request ,, other, "
            + "SignedHeaders=Host;;x-amz-date,Signature=ab=c "
        let headers = S3Headers([
            ("authorization", header), ("x-amz-date", "20130524T010203Z"),
            ("x-amz-content-sha256", PayloadMode.unsignedText),
        ])
        let head = S3RequestHead(method: "GET", path: "/", headers: headers)
        let claim = try #require(try SigV4Claim.parse(head, query: try S3Query("")))
        #expect(claim.accessKey == "k")
        #expect(claim.signedHeaders == ["host", "x-amz-date"])
        #expect(claim.signature == "ab=c")
        #expect(claim.timestamp == "20130524T010203Z")
    }

    @Test(arguments: [
        "", "20130524T010203", "20130524T010203ZZ", "20130524 010203Z", "2013052xT010203Z",
        "20130230T010203Z", "20130524T0102éZ",
    ])
    func `a malformed timestamp is refused`(text: String) {
        #expect(ISODate.parseBasic(text) == nil)
    }
}
