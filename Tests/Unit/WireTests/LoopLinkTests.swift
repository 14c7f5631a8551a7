import NIOCore
import NIOPosix
import Testing

@testable import Wire

@Suite(.timeLimit(.minutes(2))) struct LoopLinkTests {
    /// Makes a call from `loop`.
    ///
    /// - Returns: Whether the response arrived on the same loop.
    private func call(
        _ method: Wire.Method, from loop: any EventLoop, _ client: LoopbackNode,
        _ server: LoopbackNode
    ) async -> Result<Bool, WireError> {
        await withCheckedContinuation { continuation in
            loop.execute {
                client.pool.call(method, to: server.id, ByteBuffer(), deadline: .seconds(60)) {
                    continuation.resume(returning: $0.map { _ in loop.inEventLoop })
                }
            }
        }
    }

    @Test func `catalogue calls get a connection on the caller's event loop`() async throws {
        let loops = Array(LoopbackNode.group.makeIterator().prefix(WireLimits.loopLinksMax))
        try await withPair(routes: CallTests.echo()) { server, client in
            for loop in loops {
                // The first call succeeds whether or not the loop has a connection yet.
                _ = try await call(.query, from: loop, client, server).get()
                try await eventually(within: 60) {
                    (try? await call(.query, from: loop, client, server).get()) == true
                }
            }
            #expect(server.server.connectionCount <= loops.count + 1)
            await client.pool.shutdown()
            try await eventually(within: 60) { server.server.connectionCount == 0 }
            for loop in loops {
                #expect((try? await call(.query, from: loop, client, server).get()) == nil)
            }
        }
    }
}
