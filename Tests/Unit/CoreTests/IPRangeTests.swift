import Core
import Testing

struct IPRangeTests {
    @Test(arguments: [
        ("10.0.0.0/8", "10.255.255.255", true), ("10.0.0.0/8", "11.0.0.0", false),
        ("10.1.2.3/8", "10.0.0.1", true), ("10.0.0.5", "10.0.0.5", true),
        ("10.0.0.5", "10.0.0.4", false), ("10.0.0.4/31", "::ffff:10.0.0.5", true),
        ("0.0.0.0/0", "192.0.2.1", true), ("0.0.0.0/0", "2001:db8::1", false),
        ("fd00::/8", "fdff::1", true), ("fd00::/8", "fe00::1", false), ("::/0", "::1", true),
        ("::1/128", "::1", true), ("::1", "0.0.0.1", false),
    ])
    func `a range contains exactly its addresses`(range: String, address: String, expected: Bool)
        throws
    {
        #expect(try #require(IPRange(range)).contains(try #require(IPAddress(address))) == expected)
    }

    @Test(arguments: [
        "", "/", "/8", "proxy", "10.0.0", "10.0.0.256", "10.0.0.0/", "10.0.0.0/33", "10.0.0.0/-1",
        "10.0.0.0/+8", "10.0.0.0/8/8", "::/129", "10.0.0.1:80", "10.0.0.1\0x", "010.0.0.1",
    ])
    func `malformed ranges are refused`(text: String) { #expect(IPRange(text) == nil) }

    @Test(arguments: [
        ("192.0.2.1", "192.0.2.1"), ("::FFFF:192.0.2.1", "192.0.2.1"),
        ("2001:DB8:0:0:0:0:0:1", "2001:db8::1"),
    ])
    func `addresses print in canonical form`(text: String, expected: String) {
        #expect(IPAddress(text)?.description == expected)
    }
}
