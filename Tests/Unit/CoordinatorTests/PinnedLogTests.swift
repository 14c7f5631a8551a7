import Core
import Foundation
import Logging
import NIOCore
import Raft
import RaftLog
import Testing

@testable import Coordinator
@testable import RaftGroups

/// A coordinator that was replaced in one group while it was down. It has no contact with that
/// group's leader, so its last entries are neither committed nor truncated. It leads another group.
@Suite(.timeLimit(.minutes(5))) struct PinnedLogTests {
    private static let segmentBytes = 256 << 10
    private let me = NodeID(high: 0, low: 1)
    private let left = RangeID(rawValue: 2)
    private let disk = SimulatedDisk()
    private let entry = RaftEntry(
        term: Term(rawValue: 1), index: LogIndex(rawValue: 1), payload: .command([1, 2, 3]))

    private func openLog() throws -> RaftLog {
        try RaftLog(disk: disk, segmentBytes: Self.segmentBytes, seed: 1)
    }

    /// Writes the entry that the coordinator acknowledged before it went down.
    private func leaveEntry(_ members: Membership) throws {
        let log = try openLog()
        try log.reset(left, to: SnapshotMark(position: .zero, membership: members))
        let state = HardState(term: Term(rawValue: 1), votedFor: nil)
        try log.append([GroupWrite(range: left, hardState: state, entries: [entry])])
        try log.sync()
    }

    private func open(
        _ members: Membership, in directory: String, _ shared: TestNetwork.Shared
    ) async throws -> RaftHost {
        let groups = [(testRange, Membership(voters: [me])), (left, members)].map { range, first in
            RaftHost.Configuration.Group(range: range, firstMembership: first) {
                CounterStore(CounterDisk())
            }
        }
        var configuration = RaftHost.Configuration(
            me: me, directory: directory, groups: groups, seed: 1)
        configuration.raft.electionTimeoutMilliseconds = 300
        configuration.raft.heartbeatMilliseconds = 30
        configuration.checkpoints.bytes = 4 << 10
        configuration.checkpoints.keptEntries = 4
        configuration.maintenanceMilliseconds = 50
        configuration.logDisk = disk
        configuration.segmentBytes = Self.segmentBytes
        return try await RaftHost.open(
            configuration, transport: TestNetwork(me, shared), clocks: SystemClocks(),
            eventLoop: shared.group.next(), observer: TestObserver(),
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }

    @Test func `a group without a leader does not pin the log segments of other groups`()
        async throws
    {
        let directory = FileManager.default.temporaryDirectory
            .appendingPathComponent("pinned-\(UUID().uuidString)").path
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let members = Membership(voters: [me, NodeID(high: 0, low: 2), NodeID(high: 0, low: 3)])
        try leaveEntry(members)
        let shared = TestNetwork.Shared(seed: 1)
        let host = try await open(members, in: directory, shared)
        let isLeading = await TestCluster.wait { host.isLeader(testRange) }
        #expect(isLeading)
        let filler = String(repeating: "f", count: 50_000)
        // Ten segments.
        for number in 1...50 {
            let command = Array("add \(number)-\(filler) x".utf8)
            let outcome = await host.propose(testRange, command, deadline: host.now + .seconds(30))
            #expect(outcome == .done(Array("\(number)".utf8)))
        }
        let isShort = await TestCluster.wait { host.metrics.log.segmentCount <= 4 }
        #expect(isShort)
        await host.close()
        try await shared.group.shutdownGracefully()
        let kept = try openLog().entries(left, from: entry.index, bytesMax: .max)
        #expect(kept == [entry])
    }
}
