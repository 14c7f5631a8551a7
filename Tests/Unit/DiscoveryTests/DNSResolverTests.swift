import Core
import Foundation
import Testing

@testable import Discovery

private let zone = DNSZone(records: [
    "c.example": [.a("10.0.0.1"), .a("10.0.0.2")], "alias.example": [.cname("c.example")],
    "loop.example": [.cname("loop.example")], "c.search.example": [.a("10.0.0.9")],
    "_dst._tcp.example": [.srv("c.example", 9100), .srv("d.example", 9200), .srv("", 1)],
    "d.example": [.a("10.0.0.4")],
])

private func failure(to query: [UInt8]) -> [UInt8] {
    var reply = DNSZone().reply(to: query)
    reply[3] = 0x82
    return reply
}

@Suite final class DNSResolverTests {
    private let clocks = ManualClocks()
    private var servers: [ScriptedDNS] = []

    deinit { for server in servers { server.close() } }

    private func serve(
        _ script: @escaping ScriptedDNS.Script = { query, _ in [zone.reply(to: query)] }
    ) async throws -> ScriptedDNS {
        servers.append(try await ScriptedDNS(script))
        return servers[servers.count - 1]
    }

    private func resolver(_ servers: ScriptedDNS..., file: String? = nil) -> DNSResolver {
        DNSResolver(
            settings: ResolverSettings(servers: servers.map(\.address), file: file), clocks: clocks)
    }

    private func discover(_ resolver: DNSResolver, _ names: String...) async throws -> Discovered {
        try await DNSDiscovery(names: names.compactMap(DNSDiscoveryName.init), resolver: resolver)
            .find()
    }

    private func peers(_ name: String) async throws -> [String] {
        try await discover(resolver(serve()), name).peers.map { "\($0.address)" }
    }

    @discardableResult
    private func addresses(_ resolver: DNSResolver, _ name: String) async throws -> [String]? {
        let question = DNSQuestion(name: name, type: .a)
        return try await resolver.find([question])[question]?.get().map(\.host)
    }

    @Test func `A records use the port given with the name`() async throws {
        #expect(try await peers("c.example:9000") == ["10.0.0.1:9000", "10.0.0.2:9000"])
    }

    @Test func `SRV records use their own ports`() async throws {
        let found = try await peers("_dst._tcp.example")
        #expect(found == ["10.0.0.1:9100", "10.0.0.2:9100", "10.0.0.4:9200"])
    }

    @Test func `aliases are followed, and a loop is reported`() async throws {
        #expect(try await peers("alias.example:1") == ["10.0.0.1:1", "10.0.0.2:1"])
        let found = try await discover(resolver(serve()), "loop.example:1")
        #expect(found.peers.isEmpty)
        #expect(found.leftOut.map(\.what) == ["loop.example:1"])
    }

    @Test func `a name that fails does not hide the other names`() async throws {
        let server = try await serve { query, _ in
            let isBad = DNSZone.question(in: query).name == "bad.example"
            return [isBad ? failure(to: query) : zone.reply(to: query)]
        }
        let found = try await discover(resolver(server), "bad.example:1", "d.example:1")
        #expect(found.peers.map { "\($0.address)" } == ["10.0.0.4:1"])
        #expect(found.isPartial)
        #expect(found.leftOut.map(\.what) == ["bad.example:1"])
    }

    @Test func `an unknown name is not an error`() async throws {
        let found = try await discover(resolver(serve()), "nobody.example:1")
        #expect(found.peers.isEmpty)
        #expect(found.leftOut.count == 1)
    }

    @Test(arguments: ["c.example", "nobody.example"])
    func `responses are cached for their TTL, within bounds`(name: String) async throws {
        let server = try await serve()
        let resolver = resolver(server)
        for _ in 0..<3 { try await addresses(resolver, name) }
        #expect(server.questions.count == 1)
        // The zone says 60 s.
        clocks.advance(DiscoveryLimits.dnsTTLMax)
        try await addresses(resolver, name)
        #expect(server.questions.count == 2)
    }

    @Test func `short names are looked for in the search domains of resolv.conf`() async throws {
        let file = NSTemporaryDirectory() + "resolv-\(UUID()).conf"
        try "# a comment\nsearch old.example\nsearch search.example\noptions ndots:5\n"
            .write(toFile: file, atomically: false, encoding: .utf8)
        defer { unlink(file) }
        let server = try await serve()
        let resolver = resolver(server, file: file)
        #expect(try await addresses(resolver, "c") == ["10.0.0.9"])
        #expect(try await addresses(resolver, "c.example.")?.count == 2)
        #expect(try await addresses(resolver, "d.example") == ["10.0.0.4"])
        let names = ["c.search.example", "c.example", "d.example.search.example", "d.example"]
        #expect(server.questions == names.map { "udp \($0) 1" })
    }

    @Test func `the next server is queried if one is unresponsive or fails`() async throws {
        let silent = try await serve { _, _ in [] }
        let failing = try await serve { query, _ in [failure(to: query)] }
        let all = try await resolver(silent, failing, serve())
        #expect(try await addresses(all, "d.example") == ["10.0.0.4"])
        #expect(servers.map(\.questions.count) == [1, 1, 1])
        await #expect(throws: DNSError.refused("d.example", code: "SERVFAIL")) {
            try await self.addresses(self.resolver(failing), "d.example")
        }
    }

    @Test func `a response with another query id is ignored`() async throws {
        let server = try await serve { query, _ in
            var forged = DNSZone(records: ["d.example": [.a("10.6.6.6")]]).reply(to: query)
            forged[0] ^= 0xFF
            return [forged, zone.reply(to: query)]
        }
        #expect(try await addresses(resolver(server), "d.example") == ["10.0.0.4"])
    }

    @Test func `a truncated response is retried over TCP`() async throws {
        let server = try await serve { [zone.reply(to: $0, isTruncated: !$1)] }
        #expect(try await addresses(resolver(server), "d.example") == ["10.0.0.4"])
        #expect(server.questions == ["udp d.example 1", "tcp d.example 1"])
    }

    @Test func `a response that is cut short is an error`() async throws {
        let server = try await serve { query, _ in [zone.reply(to: query).dropLast(3)] }
        await #expect(throws: DNSError.self) {
            try await self.addresses(self.resolver(server), "d.example")
        }
    }

    @Test(arguments: [
        ("c:9000", true), ("c.:9000", true), ("_dst._tcp.x", true), ("10.0.0.1:9000", true),
        ("c", false), ("_x", false), ("_dst._tcp.x:1", false), ("", false), ("c:0", false),
    ]) func `names are hosts with ports, or services`(text: String, isFine: Bool) {
        #expect((DNSDiscoveryName(text) != nil) == isFine)
    }
}
