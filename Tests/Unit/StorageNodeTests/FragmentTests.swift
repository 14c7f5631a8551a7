import ChunkStore
import Core
import Messages
import NIOCore
import Testing
import Wire

@testable import StorageNode

/// Lists of slots are by node; see ``CodedCluster``.
@Suite(.timeLimit(.minutes(2))) struct FragmentTests {
    private let complete = [0, 1, 2, 3, 4, nil]

    @Test func `writes, reads and probes check the fragment's slot`() async throws {
        try await CodedCluster.run { cluster in
            let gateway = try cluster.pool(NodeID(high: 1, low: 1), .gateway)
            let (chunk, node) = (try await cluster.put([], blocks: 20), cluster.ids[3])
            func write(slot: Int?, excess: Int = 0, age: UInt64 = 0) async throws
                -> ProtoChunkStatus
            {
                var bytes = chunk.fragments[3]
                var request = ProtoWriteChunkRequest()
                (request.chunk, request.owner) = (chunk.id.data, chunk.id.data)
                (request.bytes, request.epoch) = (UInt32(bytes.readableBytes), cluster.epoch - age)
                if let slot {
                    request.fragment =
                        FragmentInfo(slot: slot, chunkBytes: chunk.bytes + excess).message
                }
                let stream = gateway.open(
                    .chunkWrite, to: node, request, deadline: gateway.now + .seconds(60))
                while let block = bytes.readSlice(length: Limits.encryptedBlockBytes) {
                    stream.enqueue(block, end: bytes.readableBytes == 0)
                }
                return try await stream.reply(as: ProtoWriteChunkReply.self).status
            }
            #expect(try await write(slot: 4) == .staleEpoch)
            #expect(try await write(slot: 3, age: 1) == .staleEpoch)
            #expect(try await write(slot: nil) == .invalid)
            #expect(try await write(slot: 3, excess: 1 << 20) == .invalid)
            #expect(try await write(slot: 3) == .done)
            cluster.setMap([0, 1, 2, 4, 3])
            #expect(try await write(slot: 4) == .otherSlot)
            for pool in [gateway, cluster.nodes[0].pool] {
                for slot in [0, 3, nil, 0, 3] as [UInt32?] {
                    var request = ProtoReadChunkRequest()
                    (request.chunk, request.blockCount) = (chunk.id.data, 1)
                    if let slot { request.slot = slot }
                    let stream = pool.read(
                        .chunkRead, to: node, request, deadline: pool.now + .seconds(60))
                    let head = try await stream.reply(as: ProtoReadChunkReply.self)
                    #expect(head.status == (slot == 0 ? .otherSlot : .done))
                    #expect(FragmentInfo(head.fragment) == .init(slot: 3, chunkBytes: chunk.bytes))
                    var count = 0
                    while let bytes = try await stream.next() { count += bytes.readableBytes }
                    #expect(count == (slot == 0 ? 0 : Limits.encryptedBlockBytes))
                }
            }
            let found = await FragmentPeers(pool: cluster.nodes[0].pool)
                .probe([ChunkID(high: 0, low: 1), chunk.id], on: node)
            #expect(found == [.absent, .slot(3)])
            #expect(cluster.slots(chunk) == [nil, nil, nil, 3, nil, nil])
        }
    }

    @Test func `any slot is reconstructed, around corrupt and dead sources`() async throws {
        try await CodedCluster.run { cluster in
            for blocks in [3, 13, 14] {
                let chunk = try await cluster.put(complete, blocks: blocks)
                for index in 0..<5 {
                    try await cluster.nodes[index].store.drop([chunk.id])
                    #expect(await cluster.repair(chunk, on: index) == .settled)
                }
                #expect(cluster.slots(chunk) == complete)
            }
            #expect(cluster.nodes[0].budget.statistics.reconstructedFragments == 3)
            // Each fragment is longer than a stream's window.
            let long = try await cluster.put([nil, 1, 2, 3, 4], blocks: 55)
            try cluster.corrupt(long, on: 1)
            for index in [0, 1] { #expect(await cluster.repair(long, on: index) == .settled) }
            #expect(await cluster.repair(long, on: 1) == .present)
            #expect(cluster.slots(long) == complete)

            cluster.serve([.chunkProbe], on: 1)
            let enough = try await cluster.put([nil, 1, 2, 3, 4])
            #expect(await cluster.repair(enough, on: 0) == .settled)
            let short = try await cluster.put([nil, 1, 2, 3])
            #expect(await cluster.repair(short, on: 0) == .unreachable(cluster.ids[1]))
            #expect(await cluster.repair(short, on: 5) == FragmentPull.staleMap)
        }
    }

    @Test func `a drain copies its slot, also of chunks that cannot be read`() async throws {
        try await CodedCluster.run { cluster in
            let live = try await cluster.put(complete)
            let aborted = try await cluster.put([0])
            let elsewhere = try await cluster.put([nil, 1])
            let misplaced = try await cluster.put([2, 1])
            cluster.setMap(next: [5, 1, 2, 3, 4], down: [2, 3, 4])
            let reply = try await cluster.move(from: [0, 1])
            #expect(reply.failed.isEmpty && reply.unreachable.isEmpty)
            let chunks = [live, aborted, elsewhere, misplaced]
            #expect(chunks.map { cluster.slots($0)[5] } == [0, 0, nil, 2])
            #expect(cluster.nodes[1].budget.statistics.sentBytes == 0)

            cluster.setMap([5, 1, 2, 3, 4], down: [2, 3, 4])
            #expect(await !cluster.clearStrays(on: 0))
            #expect(chunks.map { cluster.slots($0)[0] } == [nil, nil, nil, 2])
            cluster.setMap([5, 1, 2, 3, 4])
            #expect(await cluster.clearStrays(on: 0))
            #expect(cluster.slots(misplaced)[2] == 2)
        }
    }

    @Test func `leftover fragments block neither a rebuild nor a catch-up, and are not lost data`()
        async throws
    {
        try await CodedCluster.run { cluster in
            let live = try await cluster.put(complete)
            _ = try await cluster.put([nil, nil, 2])
            let deleted = try await cluster.put([0, 1, 2, 3])
            try await cluster.nodes[4].store.delete([deleted.id])
            let lost = try await cluster.put([0, 1, 2, 3])
            cluster.setMap(next: [5, 1, 2, 3, 4], down: [1], lost: [0])
            var reply = try await cluster.move(from: [2, 3, 4])
            #expect(reply.failed.isEmpty && reply.unreachable == [cluster.ids[1].data])
            cluster.setMap(next: [5, 1, 2, 3, 4], lost: [0, 1])
            reply = try await cluster.move(from: [2, 3, 4])
            #expect(reply.failed == [lost.id.data] && reply.unreachable.isEmpty)
            #expect(cluster.slots(live)[5] == 0)

            cluster.setMap([5, 1, 2, 3, 4], down: [1], lost: [0])
            try await cluster.nodes[4].store.drop([live.id])
            let outcome = await CatchUpPass(me: cluster.ids[4], puller: cluster.nodes[4])
                .run(over: [cluster.partition]) { _ in }
            #expect(outcome.incomplete.isEmpty)
            #expect((outcome.copiedCount, outcome.skippedCount) == (1, 1))
        }
    }

    @Test func `a misplaced fragment is replaced only after its slot's node has read it back`()
        async throws
    {
        try await CodedCluster.run { cluster in
            let chain = try await cluster.put([1, 2, nil, 3])
            cluster.setMap(down: [2])
            #expect(await cluster.repair(chain, on: 0) == .unreachable(cluster.ids[1]))
            cluster.setMap(lost: [2])
            #expect(await cluster.repair(chain, on: 0) == .present)
            #expect(cluster.slots(chain) == [1, 2, nil, 3, nil, nil])
            cluster.setMap()
            #expect(await cluster.repair(chain, on: 0) == .settled)
            #expect(cluster.slots(chain) == [0, 1, 2, 3, nil, nil])

            let duplicate = try await cluster.put([1, 1, 2, 3])
            try cluster.corrupt(duplicate, on: 1)
            #expect(
                await cluster.nodes[0].missing(among: [chain.id, duplicate.id]) == [duplicate.id])
            #expect(await cluster.repair(duplicate, on: 0) == .settled)
            #expect(cluster.slots(duplicate) == [0, 1, 2, 3, nil, nil])
        }
    }

    @Test(arguments: [false, true])
    func `a cycle of misplaced fragments stays, and a move loses none of them`(isLost: Bool)
        async throws
    {
        try await CodedCluster.run { cluster in
            let cycle = try await cluster.put([1, 2, 0, 3, 4, 0])
            let pulls = cluster.nodes.prefix(3).map { node in
                Task { await node.repair([cycle.id: []]) }
            }
            for pull in pulls { _ = await pull.value }
            #expect(await cluster.repair(cycle, on: 0) == .present)
            #expect(await cluster.clearStrays(on: 5))
            #expect(cluster.slots(cycle) == [1, 2, 0, 3, 4, nil])
            cluster.setMap(next: [5, 1, 2, 3, 4], lost: isLost ? [0] : [])
            let reply = try await cluster.move(from: [1, 2, 3, 4])
            #expect(reply.failed.isEmpty && reply.unreachable.isEmpty)
            #expect(cluster.slots(cycle) == (isLost ? [1, 1, 2, 3, 4, 0] : [1, 2, 0, 3, 4, 1]))
        }
    }

    @Test func `if two nodes have the same slot, one of them replaces its fragment`() async throws {
        try await CodedCluster.run { cluster in
            let twice = try await cluster.put([1, 0, 0, 3])
            #expect(await cluster.repair(twice, on: 1) == .present)
            #expect(await cluster.repair(twice, on: 2) == .settled)
            #expect(cluster.slots(twice) == [1, 0, 2, 3, nil, nil])

            let stray = try await cluster.put([0, 2, 1, 3, 4, 1])
            cluster.setMap(next: [5, 1, 2, 3, 4])
            let reply = try await cluster.move(from: [0])
            #expect(reply.failed.isEmpty && reply.unreachable.isEmpty)
            #expect(cluster.slots(stray) == [0, 2, 1, 3, 4, 0])
        }
    }

    @Test func `transfers with many sources share the copy slots without deadlock`() async {
        let slots = CopySlots()
        await withTaskGroup(of: Void.self) { group in
            for count in 1...2 * CopyLimits.copiesAtOnce {
                group.addTask {
                    await slots.acquire(count: count)
                    await Task.yield()
                    #expect(slots.takenCount <= CopyLimits.copiesAtOnce)
                    slots.release(count: count)
                }
            }
        }
        #expect(slots.takenCount == 0)
    }
}
