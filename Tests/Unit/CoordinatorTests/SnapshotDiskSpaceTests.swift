import Core
import Messages
import Synchronization
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite(.serialized, .timeLimit(.minutes(5))) struct SnapshotDiskSpaceTests {
    /// A disk whose free space the test sets, and that counts how often it is sampled.
    private final class Disk: Sendable {
        private struct State {
            var freeBytes = 0
            var sampleCount = 0
        }
        private let state = Mutex(State())

        func sample() -> Int {
            state.withLock { state -> Int in
                state.sampleCount += 1
                return state.freeBytes
            }
        }

        var sampleCount: Int { state.withLock { $0.sampleCount } }
        func grow() { state.withLock { $0.freeBytes = .max } }
    }

    @Test func `a snapshot must leave free space for the reserved log segments`() throws {
        let diskSpace = HostDiskSpace(
            freeBytes: { 10 * (RaftHostLimits.segmentsReserved + 6) }, segmentBytes: 10)
        try diskSpace.check(forSnapshotOf: 60)
        #expect(throws: NoSpaceForSnapshot.self) { try diskSpace.check(forSnapshotOf: 61) }
        try HostDiskSpace(freeBytes: { nil }, segmentBytes: 10).check(forSnapshotOf: 61)
    }

    @Test func `the log retained for a snapshot is bounded by the snapshot's size`() {
        let diskSpace = HostDiskSpace(freeBytes: { nil }, segmentBytes: 10)
        let usual = RaftHostLimits.segmentsKeptForSnapshots
        #expect(diskSpace.segmentsKept(forSnapshotsOf: 0) == usual)
        #expect(diskSpace.segmentsKept(forSnapshotsOf: 10 * usual + 50) == usual + 5)
        #expect(!diskSpace.isTooLowToRetainEntries)
        let little = 10 * usual - 1
        #expect(HostDiskSpace(freeBytes: { little }, segmentBytes: 10).isTooLowToRetainEntries)
    }

    /// SQLite files do not shrink, so if only free disk space counted, deleting objects would never
    /// end the shortage.
    @Test func `space freed by deleted rows is reusable only within their range`()
        async throws
    {
        try await withCluster(TestCluster(rangeCount: 2)) { cluster in
            try await cluster.startAll()
            let leader = try #require(await cluster.leader())
            let isSampled = await TestCluster.wait { leader.diskSpace != nil }
            #expect(isSampled)
            let half = UInt64(try #require(leader.diskSpace).reservedBytes / 2)
            let stores = cluster.node(leader.me).stores
            let voters = cluster.founders
            leader.setLowSpaceNodes([voters[0]: half, voters[1]: half])
            func set(_ bytes: Int, in range: RangeID) {
                stores[range]?.reusableBytes.store(bytes, ordering: .relaxed)
            }
            set(.max, in: RangeID(rawValue: 2))
            #expect(!leader.hasReusableSpace(testRange))
            set(RaftHostLimits.reusableBytesMin, in: testRange)
            #expect(leader.hasReusableSpace(testRange))
            // The log also needs some free disk space.
            leader.setLowSpaceNodes([voters[0]: half, voters[1]: half - 1])
            #expect(leader.hasReusableSpace(testRange))
            leader.setLowSpaceNodes([voters[0]: half - 1, voters[1]: half - 1])
            #expect(!leader.hasReusableSpace(testRange))
        }
    }

    @Test func `a disk is low on space when less than the reserve is free`() {
        let reserved = RaftHostLimits.segmentsForDeletions * 10
        #expect(
            HostDiskSpace(freeBytes: { reserved }, segmentBytes: 10).reading?.isBelowReserve
                == false)
        #expect(
            HostDiskSpace(freeBytes: { reserved - 1 }, segmentBytes: 10).reading?.isBelowReserve
                == true)
        #expect(HostDiskSpace(freeBytes: { nil }, segmentBytes: 10).reading == nil)
    }

    @Test func `while most voters are low on space, additions are refused and deletions allowed`()
        async throws
    {
        try await withCluster(TestCluster()) { cluster in
            try await cluster.startAll()
            let leader = try #require(await cluster.leader())
            let voters = cluster.founders
            leader.setLowSpaceNodes([voters[0]: 0])
            #expect(!leader.isLowOnSpace(testRange))
            leader.setLowSpaceNodes([voters[0]: 0, voters[1]: 0])
            #expect(leader.isLowOnSpace(testRange))
            leader.setLowSpaceNodes([:])
            #expect(!leader.isLowOnSpace(testRange))

            func adds(_ fill: (inout ProtoRangeCommand) -> Void) throws -> Bool {
                leader.addsData(
                    try ProtoRangeCommand.with(fill).serializedData(), to: testRange)
            }
            #expect(try adds { $0.putObject.bucket = 1 })
            #expect(try adds { $0.createUpload.bucket = 1 })
            #expect(try adds { $0.putPart.bucket = 1 })
            #expect(try !adds { $0.deleteObjects.bucket = 1 })
            #expect(try !adds { $0.completeUpload.bucket = 1 })
            #expect(try !adds { $0.abortUpload.bucket = 1 })
            let create = try ProtoSystemCommand.with { $0.createBucket = .init() }.serializedData()
            #expect(leader.addsData(create, to: .system))
            let delete = try ProtoSystemCommand.with { $0.deleteBucket.id = 1 }.serializedData()
            #expect(!leader.addsData(delete, to: .system))
        }
    }

    /// The log must retain the entries written during the transfer, as long as they take less space
    /// than another snapshot. Otherwise the newcomer would need one snapshot after another.
    @Test func `a large snapshot is sent once, however much is written meanwhile`() async throws {
        let cluster = try TestCluster(count: 4) {
            TestCluster.smallLog(&$0)
            $0.segmentBytes = 16 << 10
            $0.raft.tailBytesMax = 64 << 10
            $0.raft.appendBytesMax = 64 << 10
            // Avoid a leader change: a new leader would not have retained the entries.
            $0.raft.electionTimeoutMilliseconds = 5_000
        }
        try await withCluster(cluster) { cluster in
            try await cluster.startAll()
            let filler = String(repeating: "f", count: 2_500)
            let writer = Task {
                var number = 0
                while !Task.isCancelled {
                    number += 1
                    _ = await cluster.add("x", id: "\(number)-\(filler)")
                }
            }
            defer { writer.cancel() }
            let isLarge = await TestCluster.wait {
                let store = cluster.nodes[0].stores[testRange]?.current
                return store?.byteCount ?? 0 > 2 << 20
            }
            #expect(isLarge)
            cluster.shared.state.withLock {
                $0.snapshotGate = {
                    guard !writer.isCancelled else { return }
                    let applied = await cluster.leader()?.state(of: testRange)?.appliedIndex ?? 0
                    let isKept = await TestCluster.wait {
                        let first = await cluster.leader()?.state(of: testRange)?.logFirstIndex ?? 0
                        #expect(first <= applied + 1, "what follows the snapshot is gone")
                        let count = await cluster.leader()?.metrics.log.segmentCount ?? 0
                        return count > RaftHostLimits.segmentsKeptForSnapshots + 8
                    }
                    #expect(isKept)
                    writer.cancel()
                }
            }
            try await cluster.join(cluster.nodes[3].id)
            #expect(cluster.shared.state.withLock { $0.snapshotCount } == 1)
        }
    }

    @Test func `a newcomer waits until its leader has free space for a snapshot`() async throws {
        let disk = Disk()
        let cluster = try TestCluster(count: 4) {
            TestCluster.smallLog(&$0)
            $0.freeBytes = { disk.sample() }
        }
        try await withCluster(cluster) { cluster in
            try await cluster.startAll()
            _ = await cluster.writeUntilTruncated()
            let newcomer = cluster.nodes[3].id
            try await cluster.start(newcomer)
            try await cluster.change(.addLearner(newcomer))
            // The snapshot is refused and retried. All four nodes also sample the disk 20 times a
            // second.
            let before = disk.sampleCount
            let isTriedAgain = await TestCluster.wait { disk.sampleCount > before + 300 }
            #expect(isTriedAgain)
            #expect(cluster.shared.state.withLock { $0.snapshotCount } == 0)
            disk.grow()
            await cluster.expectCaughtUp(newcomer)
        }
    }
}
