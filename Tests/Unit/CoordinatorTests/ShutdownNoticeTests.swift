import ClusterView
import Core
import Messages
import Synchronization
import Testing
import Wire

@Suite(.timeLimit(.minutes(2))) struct ShutdownNoticeTests {
    /// The heartbeats that the leader received, and a gate on the former leader's first response.
    private final class HeartbeatLog: Sendable {
        let isLeaving = Mutex<[Bool]>([])
        let isHeld = Mutex(false)
        let mayRespond = Mutex(false)
    }

    @Test func `a heartbeat begun before the shutdown notice does not mark the node up again`()
        async throws
    {
        let log = HeartbeatLog()
        let leader = try await StubCoordinator(2, .heartbeat) { (request: ProtoHeartbeatRequest) in
            log.isLeaving.withLock { $0.append(request.isLeaving) }
            return ProtoHeartbeatReply.with { $0.status = .done }
        }
        let former = try await StubCoordinator(1, .heartbeat) {
            [node = leader.node] (request: ProtoHeartbeatRequest) in
            if !request.isLeaving {
                log.isHeld.withLock { $0 = true }
                while !log.mayRespond.withLock({ $0 }) {
                    try await Task.sleep(for: .milliseconds(10))
                }
            }
            return ProtoHeartbeatReply.with {
                $0.status = .notLeader
                $0.leader = node.data
            }
        }
        let (pool, follower) = try former.follower()
        follower.addresses.set(leader.address, of: leader.node)
        let heartbeats = Heartbeats(
            node: .with { $0.id = StubCoordinator.client.data }, pool: pool, follower: follower,
            logger: StubCoordinator.logger, report: { Heartbeats.Report() })
        let following = Task { await follower.run() }
        let beating = Task { try await heartbeats.run() }

        while !log.isHeld.withLock({ $0 }) { try await Task.sleep(for: .milliseconds(10)) }
        await heartbeats.sendShutdownNotice()
        #expect(log.isLeaving.withLock { $0 } == [true])
        log.mayRespond.withLock { $0 = true }
        while log.isLeaving.withLock({ $0.count }) < 2 {
            try await Task.sleep(for: .milliseconds(10))
        }
        // Periodic heartbeats follow the held one at any moment, and must say the same.
        let received = log.isLeaving.withLock { $0 }
        #expect(received.starts(with: [true, true]) && !received.contains(false))

        beating.cancel()
        following.cancel()
        await pool.shutdown()
        for listener in [leader, former] { await listener.stop() }
    }
}
