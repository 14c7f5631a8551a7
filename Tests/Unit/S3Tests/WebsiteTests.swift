import S3
import Testing

@Suite struct WebsiteTests {
    private static let index = "<IndexDocument><Suffix>i.html</Suffix></IndexDocument>"

    private static func element(_ name: String, _ content: String) -> String {
        "<\(name)>\(content)</\(name)>"
    }

    private static func rule(if condition: String? = nil, _ redirect: String) -> String {
        let condition = condition.map { element("Condition", $0) } ?? ""
        return element("RoutingRule", condition + element("Redirect", redirect))
    }

    private static func routing(_ rules: String) -> String {
        index + element("RoutingRules", rules)
    }

    private static let host = element("HostName", "x.test")

    private func website(_ content: String) throws -> WebsiteConfiguration {
        try WebsiteConfiguration(
            document: Array(Self.element("WebsiteConfiguration", content).utf8))
    }

    private func request(_ target: String, host: String = "b.test:81") throws -> WebsiteRequest {
        let headers = S3Headers([("host", host)])
        return try WebsiteRequest(
            S3RequestHead(method: "GET", target: target, headers: headers), isSecure: false)
    }

    @Test(arguments: [
        ("a.b.Web.test:80", "", "a.b"), ("web.test", "", nil), ("aweb.test", "", nil),
        ("a.web.test", "test", "a"), ("a.web.test", "s3.web.test", "a"),
        ("s3.web.test", "s3.web.test", nil), ("a.s3.web.test", "s3.web.test", nil),
        ("as3.web.test", "s3.web.test", "as3"),
    ]) func `a host belongs to the longer domain`(host: String, api: String, bucket: String?) {
        #expect(WebsiteRequest.bucket(inHost: host, domain: "web.test", apiDomain: api) == bucket)
    }

    @Test(arguments: [
        ("/a b", "/a%20b/"), ("/a?x=1", "/a/?x=1"), ("//x.test", "/%2Fx.test/"),
        ("/%5Cx.test", "/%5Cx.test/"), ("/a%0D%0Ab", "/a%0D%0Ab/"), ("/", nil),
    ]) func `a folder redirect stays on the site`(target: String, location: String?) throws {
        #expect(try request(target).folderRedirect?.location == location)
    }

    @Test func `the first matching rule redirects, and error rules only after an error`() throws {
        let element = Self.element
        let notFound = element("HttpErrorCodeReturnedEquals", "404")
        let rules = [
            Self.rule(
                if: notFound + element("KeyPrefixEquals", "app/"),
                element("ReplaceKeyPrefixWith", "#!/")),
            Self.rule(if: notFound, Self.host + element("HttpRedirectCode", "307")),
            Self.rule(if: element("KeyPrefixEquals", "é/"), element("ReplaceKeyPrefixWith", "")),
            Self.rule(
                if: element("KeyPrefixEquals", "old"),
                element("ReplaceKeyWith", "new page") + element("Protocol", "https")),
        ]
        let site = try website(Self.routing(rules.joined()))
        func redirect(_ target: String, _ status: Int? = nil) throws -> String? {
            site.redirect(for: try request(target), errorStatus: status).map {
                "\($0.status) \($0.location)"
            }
        }
        #expect(try redirect("/app/a") == nil)
        #expect(try redirect("/app/a", 403) == nil)
        #expect(try redirect("/app/a?q", 404) == "301 http://b.test:81/#!/a")
        #expect(try redirect("/a+b?q", 404) == "307 http://x.test/a+b?q")
        #expect(try redirect("/%C3%A9/a%3Fb?q") == "301 http://b.test:81/a%3Fb?q")
        #expect(try redirect("/older") == "301 https://b.test:81/new%20page")
        #expect(try WebsiteConfiguration(document: site.document) == site)
    }

    private static let invalid: [(String, S3ErrorCode)] = [
        ("", .invalidArgument),
        (element("IndexDocument", element("Suffix", "a/b")), .invalidArgument),
        (index + index, .malformedXML), (index + "<Other/>", .malformedXML),
        (index + "<ErrorDocument/>", .malformedXML),
        (index + element("RedirectAllRequestsTo", host), .invalidArgument),
        ("<RedirectAllRequestsTo/>", .malformedXML),
        (routing(""), .malformedXML), (routing(rule("")), .malformedXML),
        (routing(rule(if: "", host)), .invalidRequest),
        (routing(rule(if: element("HttpErrorCodeReturnedEquals", "200"), host)), .invalidRequest),
        (routing(rule(element("HttpRedirectCode", "300"))), .invalidRequest),
        (routing(rule(element("Protocol", "javascript"))), .invalidRequest),
        (routing(rule(element("HostName", "https://x.test"))), .invalidArgument),
        (routing(rule(element("HostName", "x.test/&#10;a"))), .invalidArgument),
        (routing(rule("<ReplaceKeyWith/><ReplaceKeyPrefixWith/>")), .invalidRequest),
        (routing(String(repeating: rule(host), count: 51)), .invalidRequest),
    ]

    @Test(arguments: invalid)
    func `an invalid configuration is refused`(content: String, expected: S3ErrorCode) {
        #expect(code { _ = try website(content) } == expected)
    }

    @Test func `an invalid path or host is refused`() {
        #expect(code { _ = try request("/%zz") } == .invalidURI)
        #expect(code { _ = try request("/%FF") } == .invalidURI)
        #expect(code { _ = try request("/", host: "b.test:1@x.test") } == .invalidURI)
    }
}
