import Core
import NIOCore
import Testing

@testable import Wire

@Suite struct MethodTests {
    @Test func `chunks use the bulk lane and Raft uses the control lane`() {
        #expect(MethodRule.of(.chunkWrite)?.lane == .bulk)
        #expect(MethodRule.of(.raft)?.lane == .control)
    }

    /// Every call that a role makes, in this release and the one before.
    private static let calls: [NodeRole: Set<Wire.Method>] = [
        .storage: [
            .formationProbe, .watch, .heartbeat, .sweep, .chunkRead, .chunkList, .chunkPull,
            .chunkProbe, .repairStatus,
        ],
        .gateway: [
            .formationProbe, .watch, .heartbeat, .status, .propose, .query, .chunkWrite, .chunkRead,
            .chunkDelete, .chunkPull, .backup, .unreferenced, .control, .chunkOwners,
            .repairStatus, .scrub, .consumption, .confirmedQuery, .trace, .directOffer, .lookups,
            .chunkReadAhead,
        ],
        .coordinator: [
            .formationProbe, .formationPropose, .formationDecide, .formationWithdraw, .watch,
            .heartbeat, .raft, .raftSnapshot, .propose, .query, .chunkDelete, .chunkPull,
            .partitionPull, .compare, .digest, .chunkProbe, .poolProbe, .confirmedQuery,
            .raftResume,
        ],
    ]

    @Test(arguments: NodeRole.allCases)
    func `a role may call the methods it needs and no others`(role: NodeRole) async throws {
        let methods = (0...255).map(Wire.Method.init).filter { MethodRule.of($0) != nil }
        var routes = WireRoutes()
        for method in methods { routes.on(method) { $0.reply(ByteBuffer()) } }
        try await withPair(routes: routes, clientRole: role) { server, client in
            var served: Set<Wire.Method> = []
            for method in methods {
                let error = await failure { () async throws(WireError) in
                    try await client.pool.call(
                        method, to: server.id, ByteBuffer(), deadline: .seconds(20))
                }
                let refusal = WireFailure(.forbidden, "a \(role.rawValue) may not call \(method)")
                #expect(error == nil || error == .remote(refusal))
                if error == nil { served.insert(method) }
            }
            #expect(served == Self.calls[role])
        }
    }

    @Test(arguments: [0, 4, 34, 200, .max] as [UInt16])
    func `an unassigned method number is unknown`(number: UInt16) {
        #expect(MethodRule.of(Wire.Method(rawValue: number)) == nil)
    }
}
