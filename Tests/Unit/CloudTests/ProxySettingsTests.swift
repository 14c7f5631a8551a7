import Core
import HTTPTransport
import Testing

struct ProxySettingsTests {
    private func proxy(_ url: String, _ environment: [String: String]) throws -> String? {
        try ProxySettings(environment: environment).server(for: try #require(HTTPEndpoint(url)))?
            .get().address.description
    }

    @Test(
        arguments: [
            ("https://s3.example.com", "secure:3128"), ("http://s3.example.com", "plain:80"),
            ("https://corp.test", nil), ("https://a.b.CORP.test", nil),
            ("https://notcorp.test", "secure:3128"), ("https://vault:8200", nil),
            ("https://vault", "secure:3128"), ("http://10.1.2.3", nil),
            ("http://11.1.2.3", "plain:80"),
            ("http://[fd12::1]", nil), ("http://a.svc", nil), ("http://localhost:9000", nil),
            ("http://127.0.0.2", nil), ("http://[::1]", nil), ("http://169.254.169.254", nil),
            ("http://[fd00:ec2::23]", nil), ("http://metadata.google.internal", nil),
        ] as [(String, String?)]) func route(url: String, expected: String?) throws
    {
        let environment = [
            "HTTPS_PROXY": "http://user:word@secure:3128/", "http_proxy": "plain",
            "no_proxy": ".corp.test, vault:8200,10.0.0.0/8 fd12::1,*.svc",
        ]
        #expect(try proxy(url, environment) == expected)
        #expect(try proxy(url, environment.merging(["NO_PROXY": "*"]) { $1 }) == nil)
        #expect(try proxy(url, ["HTTPS_PROXY": ""]) == nil)
    }

    @Test(arguments: ["socks5://host:1080", "https://host", "http://host:port", "http://a:%zz@b"])
    func `an unusable proxy is an error, not a direct connection`(value: String) {
        #expect(throws: ProxySettings.Invalid.self) {
            try proxy("https://s3.example.com", ["HTTPS_PROXY": value])
        }
    }
}
