import Dispatch
import NIOCore
import NIOEmbedded
import Testing

@testable import Wire

/// Host name lookups, on an event loop whose clock the test advances.
@Suite(.timeLimit(.minutes(2))) struct HostResolverTests {
    private let loop = NIOAsyncTestingEventLoop()
    private let mayEnd = DispatchSemaphore(value: 0)

    private static func address(port: Int = 0) throws -> SocketAddress {
        try SocketAddress(ipAddress: "10.0.0.1", port: port)
    }

    @Test func `a slow lookup does not block other host names`() async throws {
        let names = HostResolver { [mayEnd] host in
            if host == "slow" { mayEnd.wait() }
            return [try Self.address()]
        }
        let slow = names.find("slow", port: 1, on: loop)
        #expect(try await names.find("fast", port: 2, on: loop).get() == [Self.address(port: 2)])
        mayEnd.signal()
        #expect(try await slow.get() == [Self.address(port: 1)])
        await loop.shutdownGracefully()
    }

    @Test func `a slow lookup falls back to the last known addresses`() async throws {
        let lookups = Tally()
        let names = HostResolver { [mayEnd] _ in
            lookups.add(1)
            if lookups.value > 1 { mayEnd.wait() }
            return [try Self.address()]
        }
        let known = try await names.find("host", port: 1, on: loop).get()
        let again = names.find("host", port: 1, on: loop)
        await loop.advanceTime(by: WireLimits.lookupTimeout)
        #expect(try await again.get() == known)
        mayEnd.signal()
        await loop.shutdownGracefully()
    }

    @Test func `a slow lookup without known addresses times out`() async throws {
        let names = HostResolver { [mayEnd] _ in
            mayEnd.wait()
            return []
        }
        let found = names.find("host", port: 1, on: loop)
        await loop.advanceTime(by: WireLimits.lookupTimeout)
        await #expect(throws: HostNameError.timedOut("host")) { try await found.get() }
        mayEnd.signal()
        await loop.shutdownGracefully()
    }

    @Test func `nodes are reached by name`() async throws {
        try await withPair(routes: CallTests.echo()) { server, client in
            client.addresses[server.id] = "localhost:\(server.listener.port)"
            let reply = try await client.pool.call(
                .query, to: server.id, ByteBuffer(string: "hello"), deadline: .seconds(10))
            #expect(String(buffer: reply) == "hello")
        }
    }
}
