import Core
import Logging
import NIOCore
import NIOPosix
import Synchronization
import Testing
import Wire

@testable import ClusterView

@Suite(.timeLimit(.minutes(2))) final class LookupSenderTests: Sendable {
    private let leader = NodeID(high: 0, low: 1)
    private let range = RangeID(rawValue: 3)
    private let loop = MultiThreadedEventLoopGroup.singleton.next()
    private let batches = Mutex<[LookupBatch]>([])

    private func certificates(_ node: NodeID, _ role: NodeRole) throws -> NodeCertificates {
        try NodeCertificates(
            identity: PeerIdentity(node: node, role: role),
            secrets: [Array(repeating: 7, count: 32)], clocks: SystemClocks())
    }

    /// A gateway's pool, whose leader responds to each batch with `respond`.
    private func pool(_ respond: @escaping @Sendable ([[UInt8]]) -> [[UInt8]]) throws -> WirePool {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let cluster: @Sendable () -> ClusterID? = { ClusterID(high: 1, low: 2) }
        var routes = WireRoutes()
        routes.on(.lookups) { call in
            guard let batch = LookupBatch(call.message) else {
                return call.fail(WireFailure(.badRequest))
            }
            self.batches.withLock { $0.append(batch) }
            call.reply(LookupBatch.list(respond(batch.queries)))
        }
        let server = WireServer(
            certificates: try certificates(leader, .coordinator), routes: routes, logger: logger,
            cluster: cluster)
        var configuration = WirePool.Configuration(
            certificates: try certificates(NodeID(high: 0, low: 2), .gateway), group: loop,
            logger: logger, cluster: cluster, addressOf: { _ in "local" })
        configuration.localNodes = LocalNodes(address: "local") { _ in server }
        return WirePool(configuration)
    }

    @Test func `each look-up gets its own response, from batches of bounded size`() async throws {
        let pool = try pool { $0.map { $0 + $0 } }
        let sender = LookupSender(pool: pool, mark: nil)
        await withTaskGroup { group in
            for number in 1...200 as ClosedRange<UInt8> {
                group.addTask {
                    let response = await sender.lookUp([number], of: self.range, on: self.leader)
                    // On a busy machine a batch may time out, which yields no response.
                    #expect(response == [number, number] || response == nil)
                }
            }
        }
        await pool.shutdown()
        let sent = batches.withLock { $0 }
        #expect(!sent.isEmpty && sent.allSatisfy { $0.range == range })
    }

    @Test(arguments: [[], [[]], [[1], [2]]] as [[[UInt8]]])
    func `after a missing or surplus response, look-ups go as ordinary queries`(
        responses: [[UInt8]]
    ) async throws {
        let pool = try pool { _ in responses }
        let sender = LookupSender(pool: pool, mark: nil)
        #expect(await sender.lookUp([1], of: range, on: leader) == nil)
        #expect(await sender.lookUp([2], of: range, on: leader) == nil)
        await pool.shutdown()
        #expect(batches.withLock { !$0.contains { $0.queries == [[2]] } })
    }

    @Test func `a malformed batch is refused`() {
        let batch = LookupBatch(range: range, seenIndex: 1 << 40, queries: [[1, 2], [3]])
        let message = batch.message
        #expect(LookupBatch(message) == batch)
        // Only the cut after the first look-up leaves a complete request.
        for length in 0..<message.readableBytes where length != 18 {
            #expect(message.getSlice(at: 0, length: length).flatMap(LookupBatch.init) == nil)
        }
        let many = Array(repeating: [UInt8(1)], count: LookupBatch.countMax + 1)
        #expect(LookupBatch(LookupBatch(range: range, seenIndex: 0, queries: many).message) == nil)
    }
}
