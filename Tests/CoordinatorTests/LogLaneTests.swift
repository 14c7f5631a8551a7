import Core
import Raft
import RaftLog
import Testing

@testable import Coordinator

@Suite(.timeLimit(.minutes(2))) struct LogLaneTests {
    private let segmentBytes = 64 << 10
    private let term = Term(rawValue: 1)
    private let members = Membership(voters: [NodeID(high: 0, low: 1)])

    private func write(_ index: UInt64) -> LogLane.Request {
        let entry = RaftEntry(
            term: term, index: LogIndex(rawValue: index),
            payload: .command([UInt8](repeating: 1, count: segmentBytes / 8)))
        return .write(
            GroupWrite(
                range: testRange, hardState: HardState(term: term, votedFor: nil),
                entries: [entry]),
            LogLane.Acknowledgement(range: testRange, write: index, messages: []))
    }

    @Test func `a write that finds the disk full waits until a truncation makes room`() async throws
    {
        let disk = SimulatedDisk()
        let log = try RaftLog(disk: disk, segmentBytes: segmentBytes, seed: 1)
        try log.reset(testRange, to: SnapshotMark(position: .zero, membership: members))
        disk.setFreeBytes(2 * segmentBytes)
        let (wakeUps, waker) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        let inbox = HostInbox { waker.yield() }
        let lane = LogLane(
            log, room: HostRoom(freeBytes: { nil }, segmentBytes: segmentBytes), inbox: inbox)
        func perform(_ requests: LogLane.Request...) async throws -> LogLane.Report {
            lane.submit(requests)
            for await _ in wakeUps { break }
            let report: LogLane.Report? =
                if case .log(let report) = inbox.take().first { report } else { nil }
            return try #require(report)
        }
        var (index, report): (UInt64, _) = (0, LogLane.Report())
        while !report.isFull {
            index += 1
            report = try await perform(write(index))
        }
        #expect(report.acknowledgements.isEmpty)
        let last = LogPosition(index: LogIndex(rawValue: index - 1), term: term)
        report = try await perform(
            .truncate(testRange, SnapshotMark(position: last, membership: members)))
        // Segments go once that is durable: the next try finds their room.
        if report.isFull { report = try await perform() }
        #expect(report.acknowledgements.map(\.write) == [index])
        await lane.end()
    }
}
