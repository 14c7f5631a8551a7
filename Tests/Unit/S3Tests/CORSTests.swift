import S3
import Testing

@Suite struct CORSTests {
    private static let get = "<AllowedMethod>GET</AllowedMethod>"
    private static let any = "<AllowedOrigin>*</AllowedOrigin>" + get

    private func configuration(_ rules: [String]) throws -> CORSConfiguration {
        let content = rules.map { "<CORSRule>\($0)</CORSRule>" }.joined()
        return try CORSConfiguration(
            document: Array("<CORSConfiguration>\(content)</CORSConfiguration>".utf8))
    }

    private func preflight(_ origin: String, _ method: String = "GET", _ names: String = "") throws
        -> CORSRequest
    {
        let headers = S3Headers([
            ("origin", origin), ("access-control-request-method", method),
            ("access-control-request-headers", names),
        ])
        return try CORSRequest(S3RequestHead(method: "OPTIONS", path: "/b", headers: headers))
    }

    @Test(arguments: [
        ("https://*.a.test", "https://x.y.a.test", true),
        ("https://*.a.test", "https://a.test", false),
        ("https://*.a.test", "https://x.a.test.other.test", false),
        ("https://a.test", "https://a.test:8443", false),
        ("https://a.test", "http://a.test", false),
        ("\n https://a.test\n", "https://a.test", true),
        ("ab*ba", "abba", true), ("ab*ba", "aba", false), ("*", "null", true),
    ]) func `an origin matches as a whole`(pattern: String, origin: String, matches: Bool) throws {
        let cors = try configuration(["<AllowedOrigin>\(pattern)</AllowedOrigin>" + Self.get])
        #expect((cors.responseHeaders(for: try preflight(origin)) != nil) == matches)
    }

    @Test func `the first rule that allows the origin, the method and every header applies`() throws
    {
        let cors = try configuration([
            Self.any,
            "<AllowedOrigin>o</AllowedOrigin><AllowedMethod>PUT</AllowedMethod>" + Self.get
                + "<AllowedHeader>X-Amz-*</AllowedHeader><AllowedHeader>range</AllowedHeader>"
                + "<ExposeHeader>ETag</ExposeHeader><MaxAgeSeconds>0</MaxAgeSeconds>",
        ])
        func values(_ request: CORSRequest) -> [String]? {
            cors.responseHeaders(for: request)?.map(\.value)
        }
        #expect(values(try preflight("o")) == ["*", "GET"])
        #expect(
            values(try preflight("o", "GET", "x-AMZ-acl,Range"))
                == ["o", "true", "PUT, GET", "x-amz-acl, range", "ETag", "0"])
        #expect(values(try preflight("o", "GET", "range, other")) == nil)
        #expect(values(try preflight("o", "DELETE")) == nil)
        #expect(try CORSConfiguration(document: cors.document) == cors)
    }

    private static let invalidRules: [(String, S3ErrorCode)] = [
        ("", .malformedXML), (get, .malformedXML),
        ("<AllowedOrigin>*</AllowedOrigin>", .malformedXML),
        (any + "<AllowedOrigins>a</AllowedOrigins>", .malformedXML),
        (any + "<AllowedOrigin><a/></AllowedOrigin>", .malformedXML),
        (any + "<ID>a</ID><ID>b</ID>", .malformedXML),
        (any + "<MaxAgeSeconds>-1</MaxAgeSeconds>", .malformedXML),
        (any + "<ID>\(String(repeating: "a", count: 256))</ID>", .invalidRequest),
        (any + "<AllowedMethod>OPTIONS</AllowedMethod>", .invalidRequest),
        (any + "<AllowedOrigin>*a*</AllowedOrigin>", .invalidRequest),
        (any + "<AllowedHeader>**</AllowedHeader>", .invalidRequest),
        (any + "<ExposeHeader>*</ExposeHeader>", .invalidRequest),
        (any + "<ExposeHeader>a&#13;&#10;b: c</ExposeHeader>", .invalidRequest),
    ]

    @Test(arguments: invalidRules)
    func `an invalid rule is refused`(rule: String, expected: S3ErrorCode) {
        #expect(code { _ = try configuration([rule]) } == expected)
    }

    @Test func `rules and requested headers are limited`() {
        for (count, expected) in [(0, S3ErrorCode.malformedXML), (100, nil), (101, .malformedXML)] {
            let rules = Array(repeating: Self.any, count: count)
            #expect(code { _ = try configuration(rules) } == expected)
        }
        let names = String(repeating: "a,", count: S3Limits.headerCountMax + 1)
        #expect(code { _ = try preflight("o", "GET", names) } == .badRequest)
    }
}
