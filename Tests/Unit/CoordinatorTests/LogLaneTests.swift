import Core
import Raft
import RaftLog
import Testing

@testable import Coordinator
@testable import RaftGroups

@Suite(.timeLimit(.minutes(2))) struct LogLaneTests {
    private let segmentBytes = 64 << 10
    private let members = Membership(voters: [NodeID(high: 0, low: 1)])
    private let otherRange = RangeID(rawValue: testRange.rawValue + 1)
    private let disk = SimulatedDisk()
    private let log: RaftLog
    private let wakeUps: AsyncStream<Void>
    private let inbox: HostInbox
    private let lane: LogLane

    init() throws {
        log = try RaftLog(disk: disk, segmentBytes: segmentBytes, seed: 1)
        for range in [testRange, otherRange] {
            try log.reset(range, to: SnapshotMark(position: .zero, membership: members))
        }
        disk.setFreeBytes(2 * segmentBytes)
        let (wakeUps, waker) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        self.wakeUps = wakeUps
        inbox = HostInbox { waker.yield() }
        lane = LogLane(
            log, diskSpace: HostDiskSpace(freeBytes: { nil }, segmentBytes: segmentBytes),
            inbox: inbox)
    }

    private func write(
        _ index: UInt64, of range: RangeID = testRange, term: UInt64 = 1, bytes: Int = 8 << 10
    ) -> LogLane.Request {
        let term = Term(rawValue: term)
        let entry = RaftEntry(
            term: term, index: LogIndex(rawValue: index),
            payload: .command([UInt8](repeating: 1, count: bytes)))
        return .write(
            GroupWrite(
                range: range, hardState: HardState(term: term, votedFor: nil), entries: [entry]),
            LogLane.Acknowledgement(range: range, write: index, messages: []))
    }

    private func mark(_ index: UInt64, term: UInt64 = 1) -> SnapshotMark {
        SnapshotMark(
            position: LogPosition(index: LogIndex(rawValue: index), term: Term(rawValue: term)),
            membership: members)
    }

    private func perform(_ requests: LogLane.Request...) async throws -> LogLane.Report {
        try await perform(requests)
    }

    private func perform(_ requests: [LogLane.Request]) async throws -> LogLane.Report {
        lane.submit(requests)
        for await _ in wakeUps { break }
        let report: LogLane.Report? =
            if case .log(let report) = inbox.take().first { report } else { nil }
        return try #require(report)
    }

    /// Segments are deleted only once the truncation is durable, so the space is free on the next
    /// try.
    ///
    /// - Returns: The combined report of both tries.
    private func freeSpace(_ request: LogLane.Request) async throws -> LogLane.Report {
        let first = try await perform(request)
        guard first.isFull else { return first }
        var both = try await perform()
        both.acknowledgements.insert(contentsOf: first.acknowledgements, at: 0)
        both.resets += first.resets
        return both
    }

    /// - Returns: The index of the entry that waits for free space.
    private func fill(with range: RangeID = testRange) async throws -> UInt64 {
        var (index, report): (UInt64, _) = (0, LogLane.Report())
        while !report.isFull {
            index += 1
            report = try await perform(write(index, of: range))
        }
        #expect(report.acknowledgements.isEmpty)
        return index
    }

    @Test func `a write on a full disk waits until a truncation frees space`() async throws {
        let index = try await fill()
        let report = try await freeSpace(.truncate(testRange, mark(index - 1)))
        #expect(report.acknowledgements.map(\.write) == [index])
        await lane.end()
    }

    /// A follower that catches up is sent much at once.
    @Test func `a batch larger than the free space is written in parts`() async throws {
        var report = try await perform((1...100).map { write($0) })
        var acknowledged = report.acknowledgements.map(\.write)
        for _ in 0..<100 where report.isFull {
            let last = try #require(acknowledged.last)
            let durable = try RaftLog.groups(on: disk.syncedCopy())
            #expect(durable[testRange]?.last.index.rawValue == last)
            report = try await perform(.truncate(testRange, mark(last)))
            acknowledged += report.acknowledgements.map(\.write)
        }
        #expect(acknowledged == Array(1...100))
        #expect(log.metrics.entryCount == 100)
        await lane.end()
    }

    /// A group that installs a snapshot does not truncate, so only its reset frees its segments.
    @Test func `a snapshot frees space for the writes that are queued before it`() async throws {
        let index = try await fill()
        _ = try await perform(write(index + 1, term: 2), write(1, of: otherRange))
        let report = try await freeSpace(.reset(testRange, mark(100, term: 2)))
        #expect(report.resets == [testRange])
        #expect(report.acknowledgements.map(\.write) == [index, index + 1, 1])
        let durable = try RaftLog.groups(on: disk.syncedCopy())
        #expect(durable[testRange]?.hardState.term == Term(rawValue: 2))
        #expect(durable[testRange]?.last == mark(100, term: 2).position)
        #expect(durable[otherRange]?.last == mark(1).position)
        await lane.end()
    }

    @Test func `if not even a snapshot mark fits, all requests wait and none is lost`() async throws
    {
        let index = try await fill()
        disk.setFreeBytes(0)
        var last: UInt64 = 1
        while try await !perform(.reset(otherRange, mark(last))).resets.isEmpty {
            last += 1
            try #require(last < segmentBytes, "marks take room")
        }
        let waiting = try await perform()
        #expect(waiting.isFull && waiting.resets.isEmpty && waiting.acknowledgements.isEmpty)
        disk.heal()
        let report = try await perform()
        #expect(report.resets == [otherRange] && report.acknowledgements.map(\.write) == [index])
        let durable = try RaftLog.groups(on: disk.syncedCopy())
        #expect(durable[otherRange]?.last == mark(last).position)
        #expect(durable[testRange]?.last == mark(index).position)
        await lane.end()
    }

    @Test func `entries that a snapshot replaced are not written again on a retry`() async throws {
        let last = try await fill(with: otherRange)
        _ = try await freeSpace(.truncate(otherRange, mark(last - 1)))
        // There is space for the small records, but not for all that follow them.
        disk.setFreeBytes(0)
        let report = try await perform(
            [write(1, bytes: 1), .reset(testRange, mark(100))]
                + (1...8).map { write(last + $0, of: otherRange) })
        #expect(report.isFull && report.resets == [testRange])
        disk.heal()
        #expect(try await !perform().isFull)
        #expect(log.group(testRange)?.last == mark(100).position)
        await lane.end()
    }
}
