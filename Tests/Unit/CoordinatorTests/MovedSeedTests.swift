import ClusterView
import Core
import Messages
import NIOCore
import Testing
import Wire

@Suite(.timeLimit(.minutes(2))) struct MovedSeedTests {
    @Test func `an old connection to a seed address does not hide the node now at that address`()
        async throws
    {
        let former = try await StubCoordinator(1, .watch) { (_: ProtoWatchRequest) in
            ProtoWatchReply.with { $0.status = .notLeader }
        }
        let (pool, follower) = try former.follower()
        _ = try await pool.call(
            .formationProbe, address: former.address, ProtoProbeRequest(),
            deadline: pool.now + .seconds(60), as: ProtoProbeReply.self)
        // As when a host name passes to another container, while the first one keeps running.
        let address = former.address
        await former.port.stopAccepting()
        let leader = try await StubCoordinator(2, at: address, .watch) { (_: ProtoWatchRequest) in
            try await Task.sleep(for: .milliseconds(10))
            return ProtoWatchReply.with {
                ($0.status, $0.changes.featureVersion) = (.done, UInt32(FeatureVersion.floor))
                $0.changes.isFull = true
            }
        }

        let following = Task { await follower.run() }
        #expect(await TestCluster.wait { follower.isFresh })

        following.cancel()
        await pool.shutdown()
        for stub in [leader, former] { await stub.stop() }
    }
}
