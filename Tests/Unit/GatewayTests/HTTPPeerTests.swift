import Core
import S3
import Testing
import Wire

@testable import HTTPServer
@testable import Gateway

struct HTTPPeerTests {
    private func peer(_ address: String, usesTLS: Bool = false) -> HTTPPeer {
        HTTPPeer(
            address: IPAddress(address), usesTLS: usesTLS,
            trustedProxies: ["10.0.0.0/8", "fd00::1"].compactMap { IPRange($0) })
    }

    @Test(
        arguments: [
            ([], "10.0.0.1"), ([""], "10.0.0.1"), (["192.0.2.1"], "192.0.2.1"),
            (["198.51.100.9, 192.0.2.1"], "192.0.2.1"),
            (["198.51.100.9", "192.0.2.1,\t10.0.0.2", "fd00::1"], "192.0.2.1"),
            (["10.0.0.3, 10.0.0.2"], "10.0.0.3"), (["192.0.2.1:4711"], "192.0.2.1"),
            (["[2001:db8::1]:4711"], "2001:db8::1"), (["2001:DB8::1"], "2001:db8::1"),
            (["192.0.2.1, unknown, 10.0.0.2"], "10.0.0.2"), (["\"}<script>"], "10.0.0.1"),
            (["192.0.2. 1"], "10.0.0.1"),
        ] as [([String], String)])
    func `the client is the last address that is no trusted proxy`(
        fields: [String], expected: String
    ) {
        let headers = S3Headers(fields.map { ("x-forwarded-for", $0) })
        #expect(peer("::ffff:10.0.0.1").clientAddress(headers) == expected)
        #expect(peer("203.0.113.5").clientAddress(headers) == "203.0.113.5")
    }

    @Test(
        arguments: [
            (["https"], true), (["HTTPS, https"], true), (["http"], false),
            (["https, http"], false),
            (["https", "http"], false), (["other"], false), ([], nil),
        ] as [([String], Bool?)], [false, true])
    func `only a trusted proxy reports the scheme`(sample: ([String], Bool?), usesTLS: Bool) {
        let headers = S3Headers(sample.0.map { ("x-forwarded-proto", $0) })
        #expect(peer("10.0.0.1", usesTLS: usesTLS).isSecure(headers) == (sample.1 ?? usesTLS))
        #expect(peer("203.0.113.5", usesTLS: usesTLS).isSecure(headers) == usesTLS)
    }
}
