import ClusterView
import Core
import Logging
import Messages
import NIOCore
import NIOPosix
import Synchronization
import Testing
import Wire

/// What commands go through on their way to a range's leader.
@Suite(.timeLimit(.minutes(2))) struct LeaderClientTests {
    private static let forgottenBefore: Int64 = 5_000

    /// Proposes a command of an older time to a leader whose ledger has forgotten that time.
    ///
    /// - Parameter isFirstLost: Whether nobody knows what came of the first try.
    /// - Returns: The result, and the times that the leader was told.
    private func propose(isFirstLost: Bool) async throws -> (ProtoSystemResult, [Int64]) {
        let leader = NodeID(high: 0, low: 1)
        let server = WireServer(
            certificates: try StorageStub.certificates(leader, .coordinator), logger: .quiet,
            cluster: { StorageStub.cluster })
        var listening = PortListener.Configuration(
            address: "127.0.0.1:0", group: MultiThreadedEventLoopGroup.singleton, logger: .quiet)
        listening.wire = server
        let port = try await PortListener.bind(listening)
        let times = Mutex<[Int64]>([])
        var routes = WireRoutes()
        routes.on(.propose) { call in
            call.respond { call -> ProtoProposeReply in
                let request: ProtoProposeRequest = try call.decode()
                let command = try ProtoSystemCommand(serializedBytes: request.command)
                let count = times.withLock { times in
                    times.append(command.timeMs)
                    return times.count
                }
                if isFirstLost, count == 1 { return .with { $0.status = .uncertain } }
                let result = ProtoSystemResult.with {
                    guard command.timeMs < Self.forgottenBefore else { return }
                    $0.failure = .commandTooOld
                    $0.forgottenBeforeMs = Self.forgottenBefore
                }
                return try .with {
                    $0.status = .done
                    $0.result = try result.serializedData()
                }
            }
        }
        server.setRoutes(routes)
        let address = "127.0.0.1:\(port.port)"
        let pool = WirePool(
            WirePool.Configuration(
                certificates: try StorageStub.certificates(NodeID(high: 0, low: 2), .gateway),
                group: MultiThreadedEventLoopGroup.singleton, logger: .quiet,
                cluster: { StorageStub.cluster }, addressOf: { _ in address }))
        let client = LeaderClient(pool: pool, clocks: SystemClocks()) { [leader] }
        let result: ProtoSystemResult = try await client.propose(
            ProtoSystemCommand.with { $0.timeMs = 1_000 }, to: .system,
            deadline: .now() + .seconds(60))
        await pool.shutdown()
        await port.close()
        await server.shutdown(deadline: .now())
        return (result, times.withLock { $0 })
    }

    /// One clock was a day ahead for a while; all others were locked out for a day.
    @Test func `a command that is older than the ledger is retried with a newer timestamp`()
        async throws
    {
        let (result, times) = try await propose(isFirstLost: false)
        #expect(result.failure == .none)
        #expect(times == [1_000, Self.forgottenBefore + 1_000])
    }

    @Test func `a command that may have been applied is not retried with a newer timestamp`()
        async throws
    {
        let (result, times) = try await propose(isFirstLost: true)
        #expect(result.failure == .commandTooOld)
        #expect(times == [1_000, 1_000])
    }
}
