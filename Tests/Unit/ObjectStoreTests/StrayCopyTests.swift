import Core
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

/// Reads of a chunk that none of its partition's holders has.
@Suite struct StrayCopyTests {
    private let fixture = StoreFixture(nodeCount: 7)
    private let bytes = pattern(100_000)
    private let chunk: ChunkID
    private let replicaNodes: [NodeID]
    private let others: [NodeID]

    init() async throws {
        try await fixture.makeBucket()
        try await fixture.put("k", bytes)
        chunk = try #require(fixture.catalogue.referenced.first)
        replicaNodes = fixture.chunks.copies(of: chunk)
        others = Set(fixture.nodes).subtracting(replicaNodes).sorted()
    }

    private func leaveCopies(on nodes: [NodeID]) { move(chunk, to: nodes) }

    private func move(_ chunk: ChunkID, to nodes: [NodeID]) {
        let replicaNodes = fixture.chunks.copies(of: chunk)
        fixture.chunks.repair(chunk, on: nodes)
        fixture.chunks.state.withLock { state in
            for node in replicaNodes { state.nodes[node]?.chunks[chunk] = nil }
        }
    }

    private func fetches(from nodes: [NodeID]) -> [Int?] {
        fixture.chunks.state.withLock { state in nodes.map { state.nodes[$0]?.fetches } }
    }

    private func failure() async -> ObjectStoreError? {
        await #expect(throws: ObjectStoreError.self) { try await fixture.get("k") }
    }

    @Test(arguments: 0..<4)
    func `a stray copy is read, and reported to the replica nodes as a repair source`(
        place: Int
    ) async throws {
        leaveCopies(on: [others[place]])
        #expect(try await fixture.get("k") == bytes)
        let sources = fixture.chunks.state.withLock { $0.sources }
        #expect(sources.keys.sorted() == replicaNodes)
        #expect(sources.values.allSatisfy { $0.contains(others[place]) })
    }

    @Test func `damage is reported only after every node has responded`() async {
        leaveCopies(on: [])
        #expect(await failure()?.isDamage == true)
        #expect(fetches(from: others) == [2, 2, 2, 2], "the object is looked up twice")
    }

    @Test func `a read error is retryable while a node is down, and final once it has left`()
        async
    {
        leaveCopies(on: [others[0]])
        fixture.cluster.update { $0.health[others[0]]?.state = .down }
        #expect(await failure()?.isDamage == false)
        #expect(fetches(from: others) == [0, 1, 1, 1])
        fixture.cluster.update { $0.health[others[0]]?.hasLeft = true }
        #expect(await failure()?.isDamage == true)
    }

    @Test func `unreachable nodes do not keep the search from finding a copy`() async throws {
        leaveCopies(on: [others[0]])
        for node in others.dropFirst() { fixture.chunks.set(.unreachable, on: node) }
        #expect(try await fixture.get("k") == bytes)
    }

    @Test func `a search that times out with nodes left to query does not report damage`() {
        var search = CopySearch(chunk, random: .system)
        var now: UInt64 = 0
        func step(after nodes: [NodeID]) -> CopySearch.Step {
            for node in nodes { search.note(.notFound, from: node) }
            return search.next(in: fixture.cluster.snapshot, now: MonotonicTime(milliseconds: now))
        }
        #expect(step(after: replicaNodes) == .retryReplicaNodes)
        let first = step(after: replicaNodes).asked
        now = ObjectStoreLimits.copySearchTimeout - 1
        let second = step(after: first).asked
        #expect(Set(first + second).intersection(others).count == 2)
        now += 1
        #expect(step(after: second) == .retryReplicaNodes)
        let last = step(after: replicaNodes)
        let error: ObjectStoreError? = if case .fail(let error) = last { error } else { nil }
        #expect(error?.isDamage == false)
    }

    /// Else two that hang hide a copy from every reader.
    @Test func `the search order is random, so any node can be queried first`() {
        let firsts = (0..<200).flatMap { _ in
            var search = CopySearch(chunk, random: .system)
            for node in replicaNodes { search.note(.notFound, from: node) }
            _ = search.next(in: fixture.cluster.snapshot, now: fixture.clocks.monotonic)
            return search.next(in: fixture.cluster.snapshot, now: fixture.clocks.monotonic).asked
        }
        #expect(Set(firsts) == Set(others))
    }

    @Test func `a stray copy is searched for once, however many fetches it takes`() async throws {
        let long = pattern(5 << 20)
        try await fixture.put("long", long)
        let chunk = try #require(Set(fixture.catalogue.referenced).subtracting([chunk]).first)
        let others = Set(fixture.nodes).subtracting(fixture.chunks.copies(of: chunk)).sorted()
        move(chunk, to: [others[0]])
        #expect(try await fixture.get("long") == long)
        #expect(fetches(from: [others[0]]) == [5])
        #expect(fetches(from: Array(others.dropFirst())).allSatisfy { $0 == 0 || $0 == 1 })
    }

    @Test func `each round queries all replica nodes, and no others while none responds`() async {
        for node in replicaNodes { fixture.chunks.set(.unreachable, on: node) }
        #expect(await failure()?.isDamage == false)
        #expect(fetches(from: replicaNodes) == [3, 3, 3])
        #expect(fetches(from: others) == [0, 0, 0, 0])
    }

    @Test(arguments: [ClusterSnapshot.Health.State.up, .down])
    func `a copy is found although a restored map lists only replaced nodes`(
        state: ClusterSnapshot.Health.State
    ) async throws {
        leaveCopies(on: [others[2]])
        for node in replicaNodes { fixture.chunks.set(.unreachable, on: node) }
        fixture.cluster.update { snapshot in
            snapshot.wasRestored = true
            for node in replicaNodes { snapshot.health[node]?.state = state }
        }
        #expect(try await fixture.get("k") == bytes)
        #expect(fetches(from: replicaNodes) == (state == .down ? [0, 0, 0] : [1, 1, 1]))
    }

    @Test func `after a restore, replica nodes that count as down are still queried last`()
        async throws
    {
        fixture.cluster.update { snapshot in
            snapshot.wasRestored = true
            for node in replicaNodes { snapshot.health[node]?.state = .down }
        }
        #expect(try await fixture.get("k") == bytes)
    }

    @Test func `a deleted chunk is neither searched for nor reported`() async {
        fixture.chunks.discard([chunk], on: replicaNodes)
        fixture.cluster.update { $0.health[others[0]]?.state = .down }
        #expect(await failure()?.isDamage == true)
        #expect(fetches(from: others) == [0, 0, 0, 0])
        #expect(fixture.chunks.state.withLock { $0.sources }.isEmpty)
    }

    @Test func `replica nodes are queried again last, as they may have received the copy`() {
        var search = CopySearch(chunk, random: .system)
        func round() -> CopySearch.Step {
            for node in replicaNodes { search.note(.notFound, from: node) }
            return search.next(in: fixture.cluster.snapshot, now: fixture.clocks.monotonic)
        }
        #expect(round() == .retryReplicaNodes)
        var step = round()
        var asked: [NodeID] = []
        while case .fetch(let node) = step {
            asked.append(node)
            search.note(.notFound, from: node)
            step = search.next(in: fixture.cluster.snapshot, now: fixture.clocks.monotonic)
        }
        #expect(asked.sorted() == others && step == .retryReplicaNodes)
    }
}

extension CopySearch.Step {
    fileprivate var asked: [NodeID] { if case .fetch(let node) = self { [node] } else { [] } }
}

extension ObjectStoreError {
    /// `nil`: neither that, nor a reason to come again.
    fileprivate var isDamage: Bool? {
        switch self {
        case .damaged: true
        case .slowDown: false
        default: nil
        }
    }
}
