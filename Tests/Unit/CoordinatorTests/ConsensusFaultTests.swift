import Core
import Foundation
import NIOCore
import Raft
import RaftLog
import Synchronization
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite(.serialized, .timeLimit(.minutes(10)))
struct ConsensusFaultTests {
    @Test func `a crashed leader is replaced, and catches up after a restart`() async throws {
        try await withCluster(TestCluster()) { cluster in
            try await cluster.startAll()
            for number in 1...20 { #expect(await cluster.add("x", id: "\(number)") == number) }
            let leader = try #require(await cluster.leader())
            await cluster.kill(leader.me)
            for number in 21...40 { #expect(await cluster.add("x", id: "\(number)") == number) }
            try await cluster.start(leader.me)
            let isBack = await TestCluster.wait {
                cluster.node(leader.me).stores[testRange]?.current.counters["x"] == 40
            }
            #expect(isBack)
        }
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func `acknowledged writes survive a simultaneous power cut of all nodes`(seed: UInt64)
        async throws
    {
        try await withCluster(TestCluster(rangeCount: 2, seed: seed)) { cluster in
            var acknowledged: [RangeID: Int] = [:]
            for round in 0..<3 {
                try await cluster.startAll()
                await withTaskGroup(of: RangeID?.self) { group in
                    for number in 0..<60 {
                        let range = cluster.ranges[number % 2]
                        group.addTask {
                            let id = "\(round)-\(number)"
                            return await cluster.add("x", id: id, range: range) == nil ? nil : range
                        }
                    }
                    for await range in group {
                        if let range { acknowledged[range, default: 0] += 1 }
                    }
                }
                for node in cluster.nodes { await cluster.kill(node.id) }
            }
            try await cluster.startAll()
            for range in cluster.ranges {
                #expect(await cluster.get("x", range: range) == acknowledged[range])
                #expect(acknowledged[range] == 90)
            }
        }
    }

    @Test func `a newcomer is caught up by a snapshot, promoted, and can replace a voter`()
        async throws
    {
        let cluster = try TestCluster(count: 4, tune: TestCluster.smallLog)
        try await withCluster(cluster) { cluster in
            try await cluster.startAll()
            let number = await cluster.writeUntilTruncated()
            let newcomer = cluster.nodes[3].id
            try await cluster.join(newcomer)
            let isSent = await TestCluster.wait {
                cluster.shared.state.withLock { $0.snapshotCount } > 0
            }
            #expect(isSent)
            try await cluster.change(.promote(newcomer))
            let leader = try #require(await cluster.leader())
            let removed = try #require(cluster.founders.first { $0 != leader.me })
            try await cluster.change(.remove(removed))
            await cluster.kill(removed)
            // The newcomer's vote counts now: without it there is no majority of three.
            let other = try #require(cluster.founders.first { $0 != leader.me && $0 != removed })
            await cluster.kill(other)
            #expect(await cluster.add("x", id: "last") == number + 1)
            let state = await cluster.leader()?.state(of: testRange)
            #expect(state?.voters == [leader.me, newcomer, other].sorted())
            let isEqual = await TestCluster.wait {
                cluster.nodes[3].stores[testRange]?.current.counters["x"] == number + 1
            }
            #expect(isEqual)
        }
    }

    /// The log must not be truncated past the snapshot in flight, or the newcomer would need one
    /// snapshot after another.
    @Test func `a newcomer catches up while others write`() async throws {
        let cluster = try TestCluster(count: 4, tune: TestCluster.smallLog)
        try await withCluster(cluster) { cluster in
            cluster.shared.state.withLock {
                $0.snapshotGate = { try? await Task.sleep(for: .milliseconds(500)) }
            }
            try await cluster.startAll()
            let filler = String(repeating: "f", count: 500)
            let writer = Task {
                var number = 0
                while !Task.isCancelled {
                    number += 1
                    _ = await cluster.add("x", id: "\(number)-\(filler)")
                }
            }
            defer { writer.cancel() }
            let isTruncated = await TestCluster.wait {
                (await cluster.leader()?.state(of: testRange)?.logFirstIndex ?? 0) > 1
            }
            #expect(isTruncated)
            let newcomer = cluster.nodes[3].id
            try await cluster.join(newcomer)
            #expect(cluster.shared.state.withLock { $0.snapshotCount } <= 2)
        }
    }

    @Test(arguments: 0..<3 as Range<UInt64>)
    func `a follower that missed a truncation gets a snapshot, despite repeated crashes`(
        seed: UInt64
    ) async throws {
        let cluster = try TestCluster(seed: seed, tune: TestCluster.smallLog)
        try await withCluster(cluster) { cluster in
            try await cluster.startAll()
            let leader = try #require(await cluster.leader())
            let follower = try #require(cluster.founders.first { $0 != leader.me })
            await cluster.kill(follower)
            var number = 0
            let isTruncated = await TestCluster.wait {
                number += 1
                _ = await cluster.add("x", id: "\(number)")
                let first = await cluster.leader()?.state(of: testRange)?.logFirstIndex
                return (first ?? 0) > 100
            }
            #expect(isTruncated)
            for pause in [1, 5, 20, 60] {
                try await cluster.start(follower)
                try await Task.sleep(for: .milliseconds(pause))
                await cluster.kill(follower)
            }
            try await cluster.start(follower)
            let isBack = await TestCluster.wait {
                cluster.node(follower).stores[testRange]?.current.counters["x"] == number
            }
            #expect(isBack)
        }
    }

    /// Otherwise the next machine could be stopped on the assumption that this voter is caught up.
    @Test func `a restarted voter reports that it is behind until it has caught up`()
        async throws
    {
        let cluster = try TestCluster(tune: TestCluster.smallLog)
        try await withCluster(cluster) { cluster in
            try await cluster.startAll()
            let leader = try #require(await cluster.leader())
            let follower = try #require(cluster.founders.first { $0 != leader.me })
            await cluster.kill(follower)
            for number in 0..<2 * RaftHostLimits.caughtUpEntries {
                _ = await cluster.add("x", id: "\(number)")
            }
            let isOpen = Atomic(false)
            cluster.shared.state.withLock {
                $0.snapshotGate = {
                    _ = await TestCluster.wait { isOpen.load(ordering: .relaxed) }
                }
            }
            let back = try await cluster.start(follower)
            #expect(back.isBehind, "before it has heard anything")
            let hasLeaderContact = await TestCluster.wait {
                await back.state(of: testRange)?.leader != nil
                    && cluster.shared.state.withLock { $0.snapshotCount } > 0
            }
            #expect(hasLeaderContact && back.isBehind)
            let isKnown = await TestCluster.wait {
                await cluster.leader()?.state(of: testRange)?.behind == [follower]
            }
            #expect(isKnown && back.isBehind)
            isOpen.store(true, ordering: .relaxed)
            let isDone = await TestCluster.wait {
                let behind = await cluster.leader()?.state(of: testRange)?.behind
                return behind == [] && !back.isBehind
            }
            #expect(isDone)
        }
    }

    @Test(arguments: 0..<6 as Range<UInt64>)
    func `counters stay linearizable under crashes, network partitions and message loss`(
        seed: UInt64
    ) async throws {
        let cluster = try TestCluster(seed: seed) { configuration in
            if seed % 2 == 0 { TestCluster.smallLog(&configuration) }
        }
        try await withCluster(cluster) { cluster in
            try await cluster.startAll()
            cluster.shared.state.withLock { $0.lossPercent = 2 }
            let history = CounterHistory()
            await withTaskGroup(of: Void.self) { group in
                for client in 0..<6 {
                    group.addTask {
                        var number = 0
                        while !history.isOver {
                            number += 1
                            let id = "\(client)-\(number)"
                            let isDone = await history.record(isAdd: client % 2 == 0) {
                                client % 2 == 0
                                    ? await cluster.add("x", id: id) : await cluster.get("x")
                            }
                            if !isDone {
                                Issue.record("seed \(seed): client \(client) got no answer")
                                return
                            }
                        }
                    }
                }
                await injectFaults(cluster, seed: seed)
                history.end()
            }
            #expect(history.count > 50)
            let violation = history.violation()
            #expect(violation == nil, "seed \(seed)")
        }
    }

    /// Injects faults one after another. A majority is up between them.
    private func injectFaults(_ cluster: TestCluster, seed: UInt64) async {
        var random = SeededRandom(seed: seed &+ 99)
        for _ in 0..<8 {
            let leader = cluster.hosts.first { $0.isLeader(testRange) }?.me
            let anyone = cluster.founders.randomElement(using: &random)!
            let victim = Bool.random(using: &random) ? leader ?? anyone : anyone
            let pause = Int.random(in: 50...600, using: &random)
            switch Int.random(in: 0..<4, using: &random) {
            case 0:
                cluster.shared.state.withLock { $0.cut = [victim] }
                try? await Task.sleep(for: .milliseconds(pause))
                cluster.shared.state.withLock { $0.cut = [] }
            case 1:
                let to = cluster.founders.randomElement(using: &random)!
                if let leader { await cluster.host(leader)?.transferLeadership(testRange, to: to) }
            default:
                await cluster.kill(victim)
                try? await Task.sleep(for: .milliseconds(pause))
                do { try await cluster.start(victim) } catch {
                    Issue.record("seed \(seed): \(victim) does not start: \(error)")
                }
            }
            try? await Task.sleep(for: .milliseconds(pause))
        }
    }

    @Test func `a leader that cannot read its store hands leadership over`()
        async throws
    {
        try await withCluster(TestCluster()) { cluster in
            try await cluster.startAll()
            #expect(await cluster.add("x", id: "1") == 1)
            let leader = try #require(await cluster.leader())
            let disk = cluster.node(leader.me).stores[testRange]
            disk?.isUnreadable.store(true, ordering: .relaxed)
            #expect(await cluster.get("x") == 1)
            #expect(await cluster.add("x", id: "2") == 2)
        }
    }

    /// It would vote again in terms in which it has voted, and for logs that lack what it has
    /// acknowledged.
    @Test func `a node that lost its log and catalogue refuses to start under its old identity`()
        async throws
    {
        try await withCluster(TestCluster()) { cluster in
            try await cluster.startAll()
            #expect(await cluster.add("x", id: "1") == 1)
            let loser = cluster.nodes[0]
            await cluster.stop(loser.id)
            for name in try loser.log.list() { try loser.log.remove(name) }
            loser.stores[testRange]?.replace(CounterState())
            await #expect(throws: RaftHostError.logLost(testRange)) {
                try await cluster.start(loser.id)
            }
        }
    }

    @Test func `a node from a version without the groups-started marker creates it`() async throws {
        try await withCluster(TestCluster()) { cluster in
            try await cluster.startAll()
            #expect(await cluster.add("x", id: "1") == 1)
            let node = cluster.nodes[0]
            await cluster.stop(node.id)
            let record = node.directory + "/groups-have-begun"
            try FileManager.default.removeItem(atPath: record)
            try await cluster.start(node.id)
            #expect(FileManager.default.fileExists(atPath: record))
        }
    }

    @Test func `a failed sync stops the host and reports the reason`() async throws {
        try await withCluster(TestCluster()) { cluster in
            try await cluster.startAll()
            #expect(await cluster.add("x", id: "1") == 1)
            let leader = try #require(await cluster.leader())
            cluster.node(leader.me).log.failSync(after: 1)
            // The others go on.
            #expect(await cluster.add("x", id: "2") == 2)
            let run = cluster.state.withLock { $0.runs[leader.me] }
            let error = await run?.value as? RaftHostError
            guard case .stopped(let reason)? = error else {
                Issue.record("it went on: \(String(describing: error))")
                return
            }
            #expect(reason.contains("sync"))
            #expect(!leader.isLeader(testRange))
            await cluster.kill(leader.me)
            try await cluster.start(leader.me)
            #expect(await cluster.add("x", id: "3") == 3)
        }
    }

    /// With rare checkpoints, no segment can be deleted before the disk is full. The truncation
    /// must then proceed even though writes are waiting.
    @Test(arguments: [4 << 10, 1 << 30])
    func `writes wait on a full disk until space is freed`(checkpointBytes: Int) async throws {
        let cluster = try TestCluster {
            TestCluster.smallLog(&$0)
            $0.checkpoints.bytes = checkpointBytes
        }
        try await withCluster(cluster) { cluster in
            for node in cluster.nodes { node.log.setFreeBytes(3 * 256 << 10) }
            try await cluster.startAll()
            let filler = String(repeating: "f", count: 3_000)
            for number in 1...600 {
                #expect(await cluster.add("x", id: "\(number)-\(filler)") == number)
            }
            #expect(await cluster.get("x") == 600)
        }
    }
}
