import Core
import Logging
import NIOCore
import Testing

@testable import Wire

@Suite(.timeLimit(.minutes(2))) struct InProcessTests {
    /// Its address does not resolve, so it cannot use a socket.
    private func pool(of client: LoopbackNode, beside server: LoopbackNode) -> WirePool {
        var configuration = WirePool.Configuration(
            certificates: client.server.certificates, group: LoopbackNode.group,
            logger: client.server.logger, cluster: { LoopbackNode.cluster },
            addressOf: { _ in "local" })
        configuration.localNodes = LocalNodes(address: "local") { _ in server.server }
        return WirePool(configuration)
    }

    private static func memory(of buffer: ByteBuffer) -> Int {
        buffer.withUnsafeReadableBytes { Int(bitPattern: $0.baseAddress) }
    }

    @Test func `a body arrives in the sender's memory, beyond one window`() async throws {
        let piece = ByteBuffer(repeating: 1, count: 100_000)
        var routes = WireRoutes()
        routes.on(.chunkWrite) { call in
            call.run { call in
                var shared = 0
                while let bytes = try await call.nextBody() {
                    if Self.memory(of: bytes) == Self.memory(of: piece) { shared += 1 }
                }
                call.reply(ByteBuffer(integer: shared))
            }
        }
        try await withPair(routes: routes) { server, client in
            let pool = pool(of: client, beside: server)
            let stream = pool.open(.chunkWrite, to: server.id, ByteBuffer(), deadline: .seconds(60))
            for _ in 0..<50 { try await stream.write(piece) }
            stream.finish()
            // The end of a window can leave a frame so short that it is copied to its header.
            let shared = try await stream.reply().getInteger(at: 0, as: Int.self)
            #expect(shared ?? 0 >= 25)
            await pool.shutdown()
            try await eventually { server.server.connectionCount == 0 }
        }
    }

    @Test func `roles, identities and shutdown are enforced as over a socket`() async throws {
        try await withPair(routes: CallTests.echo()) { server, client in
            let pool = pool(of: client, beside: server)
            func call(_ method: Wire.Method, _ node: NodeID) async -> String? {
                await failure { () async throws(WireError) in
                    try await pool.call(method, to: node, ByteBuffer(), deadline: .seconds(60))
                }?.description
            }
            #expect(await call(.query, server.id) == nil)
            #expect(await call(.raftSnapshot, server.id)?.contains("may not call") == true)
            #expect(await call(.query, NodeID(high: 9, low: 9))?.contains("handshake") == true)
            await server.server.shutdown(deadline: .seconds(60))
            #expect(await call(.query, server.id) != nil)
            await pool.shutdown()
        }
    }

    @Test func `a local look-up times out, and is refused like a call`() async throws {
        var routes = WireRoutes()
        routes.localLookup = { _, query, _, _, _, done in if !query.isEmpty { done(query) } }
        try await withPair(routes: routes, serverRole: .coordinator) { server, client in
            let (pool, range) = (pool(of: client, beside: server), RangeID(rawValue: 1))
            let lookup = try #require(pool.localLookup(on: server.id))
            #expect(await lookup.lookUp([7], of: range, seenIndex: 0, timeout: .seconds(60)) == [7])
            #expect(
                await lookup.lookUp([], of: range, seenIndex: 0, timeout: .milliseconds(1)) == nil)
            #expect(pool.localLookup(on: NodeID(high: 9, low: 9)) == nil)
            server.server.setExpelled([client.id])
            #expect(pool.localLookup(on: server.id) == nil)
            server.server.setExpelled([])
            pool.incarnation.raise(to: 1)
            #expect(pool.localLookup(on: server.id) == nil)
        }
    }
}
