import Core
import Foundation
import NIOCore
import Synchronization
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite struct SnapshotTransferTests {
    private static let step = RaftHostLimits.resumption.stepBytes

    /// The only voter, whose log begins after a snapshot of a little over two steps.
    private func startLeader(of cluster: TestCluster) async throws {
        var state = CounterState()
        state.results = [String(repeating: "f", count: 2 * Self.step + 1000): 1]
        cluster.nodes[0].stores[testRange]?.replace(state)
        try await cluster.startAll()
        _ = await cluster.writeUntilTruncated()
    }

    private func files(of node: TestCluster.Node) -> [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: node.directory + "/snapshots")) ?? []
    }

    private func expectEqualStores(in cluster: TestCluster) async {
        let stores = cluster.nodes.map { $0.stores[testRange] }
        #expect(await TestCluster.wait { stores[0]?.current == stores[1]?.current })
    }

    @Test(arguments: [false, true])
    func `an interrupted transfer continues, also after a restart of the receiver`(restarts: Bool)
        async throws
    {
        let cluster = try TestCluster(count: 2, founderCount: 1, tune: TestCluster.smallLog)
        try await withCluster(cluster) { cluster in
            try await startLeader(of: cluster)
            let newcomer = cluster.nodes[1].id
            cluster.shared.state.withLock { $0.snapshotBreak = (2 * Self.step + 1, restarts) }
            try await cluster.start(newcomer)
            try await cluster.change(.addLearner(newcomer))
            #expect(
                await TestCluster.wait { cluster.shared.state.withLock { $0.snapshotBreak == nil } }
            )
            #expect(await cluster.add("meanwhile", id: "m") == 1)
            if restarts {
                await cluster.stop(newcomer)
                try await cluster.start(newcomer)
                cluster.shared.state.withLock { $0.cut = [] }
            }
            await expectEqualStores(in: cluster)
            #expect(cluster.shared.state.withLock { $0.snapshotBytes } < 2 * Self.step + (64 << 10))
            #expect(await TestCluster.wait { cluster.nodes.allSatisfy { files(of: $0).isEmpty } })
        }
    }

    @Test func `a damaged partial file is not installed`() async throws {
        let cluster = try TestCluster(count: 2, founderCount: 1, tune: TestCluster.smallLog)
        try await withCluster(cluster) { cluster in
            try await startLeader(of: cluster)
            let follower = cluster.nodes[1]
            cluster.shared.state.withLock { $0.snapshotBreak = (2 * Self.step + 1, true) }
            try await cluster.start(follower.id)
            try await cluster.change(.addLearner(follower.id))
            #expect(
                await TestCluster.wait { cluster.shared.state.withLock { $0.snapshotBreak == nil } }
            )
            await cluster.stop(follower.id)
            let path =
                follower.directory + "/snapshots/" + (try #require(files(of: follower).first))
            let file = try #require(FileHandle(forUpdatingAtPath: path))
            try file.seek(toOffset: try file.seekToEnd() - 2)
            try file.write(contentsOf: [0xDE, 0xAD])
            try await cluster.start(follower.id)
            cluster.shared.state.withLock { $0.cut = [] }
            await expectEqualStores(in: cluster)
            #expect(cluster.shared.state.withLock { $0.snapshotBytes } > 4 * Self.step)
        }
    }

    @Test func `retained snapshot files are deleted when they expire or are superseded`() throws {
        let folder = NSTemporaryDirectory() + "kept-" + UUID().uuidString
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let kept = KeptFiles<Void>()
        for (name, range, expiry) in [("a", 1, 9), ("b", 1, 5), ("c", 2, 7)]
            as [(String, UInt32, UInt64)]
        {
            try Data().write(to: URL(filePath: folder + "/" + name))
            kept.keep(
                .init(path: folder + "/" + name, value: (), expiry: expiry),
                of: RangeID(rawValue: range))
        }
        kept.expire(by: 5)
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == ["c"])
    }

    @Test func `small ranges do not wait for large ones`() async throws {
        let cluster = try TestCluster(
            count: 2, founderCount: 1, rangeCount: 4, tune: TestCluster.smallLog)
        let gate = DispatchGroup()
        gate.enter()
        let wait: @Sendable () -> Void = { gate.wait() }
        for range in cluster.ranges.dropFirst() {
            let disk = try #require(cluster.nodes[0].stores[range])
            disk.claimedBytes.store(RaftHostLimits.smallSnapshotBytesMax + 1, ordering: .relaxed)
            disk.beforeSnapshot.withLock { $0 = wait }
        }
        try await withCluster(cluster) { cluster in
            defer { gate.leave() }
            try await cluster.startAll()
            let leader: RaftHost = try #require(await cluster.leader())
            let newcomer: NodeID = cluster.nodes[1].id
            try await cluster.start(newcomer)
            for range in cluster.ranges.reversed() {
                let isTruncated = await TestCluster.wait {
                    _ = await cluster.add(
                        "x", id: UUID().uuidString + String(repeating: "f", count: 999),
                        range: range)
                    return await leader.state(of: range)?.logFirstIndex ?? 0 > 1
                }
                #expect(isTruncated)
                let deadline: NIODeadline = .now() + .seconds(30)
                #expect(await leader.change(range, .addLearner(newcomer), deadline: deadline))
            }
            await expectEqualStores(in: cluster)
        }
    }
}
