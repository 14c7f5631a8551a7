import Core
import NIOCore
import Testing

@testable import Coordinator
@testable import RaftGroups

/// Shuts the cluster down after `body`, even if that throws.
func withCluster(
    _ cluster: TestCluster, _ body: (TestCluster) async throws -> Void
) async throws {
    do { try await body(cluster) } catch {
        await cluster.end()
        throw error
    }
    await cluster.end()
}

/// What several tests do with a cluster.
extension TestCluster {
    /// Truncates logs early, so that a node that was down needs a snapshot.
    static let smallLog: @Sendable (inout RaftHost.Configuration) -> Void = {
        $0.checkpoints.bytes = 4 << 10
        $0.checkpoints.keptEntries = 4
        $0.segmentBytes = 256 << 10
        $0.raft.tailBytesMax = 4 << 10
        $0.raft.appendBytesMax = 4 << 10
        $0.maintenanceMilliseconds = 50
    }

    /// Writes until every node's log is truncated, because any node may be the next leader.
    ///
    /// - Returns: How often it wrote.
    func writeUntilTruncated() async -> Int {
        var number = 0
        let isTruncated = await Self.wait {
            number += 1
            _ = await add("x", id: "\(number)")
            for host in hosts {
                guard await host.state(of: testRange)?.logFirstIndex ?? 0 > 1 else { return false }
            }
            return true
        }
        #expect(isTruncated)
        return number
    }

    /// Starts a node as a learner, and waits until it has caught up.
    func join(_ newcomer: NodeID) async throws {
        try await start(newcomer)
        try await change(.addLearner(newcomer))
        await expectCaughtUp(newcomer)
    }

    func expectCaughtUp(_ newcomer: NodeID) async {
        let isCaughtUp = await Self.wait {
            await leader()?.state(of: testRange)?.learners[newcomer] == true
        }
        #expect(isCaughtUp)
    }

    func change(_ step: VoterPlan.Step) async throws {
        let isChanged = await Self.wait {
            guard let leader = await leader() else { return false }
            return await leader.change(testRange, step, deadline: .now() + .seconds(5))
        }
        #expect(isChanged, "\(step)")
    }
}
