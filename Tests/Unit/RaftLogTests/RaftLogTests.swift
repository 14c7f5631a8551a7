import Core
import Foundation
import Raft
import Testing

@testable import RaftLog

private let a = RangeID(rawValue: 1)
private let b = RangeID(rawValue: 2)
private let members = Membership(voters: [NodeID(high: 1, low: 1)])
private let origin = SnapshotMark(position: .zero, membership: members)

private func entries(
    _ indexes: ClosedRange<UInt64>, term: UInt64 = 1, bytes: Int = 100
) -> [RaftEntry] {
    indexes.map {
        RaftEntry(
            term: Term(rawValue: term), index: LogIndex(rawValue: $0),
            payload: .command([UInt8](repeating: UInt8(truncatingIfNeeded: $0), count: bytes)))
    }
}

private func mark(_ index: UInt64, term: UInt64 = 1) -> SnapshotMark {
    SnapshotMark(
        position: LogPosition(index: LogIndex(rawValue: index), term: Term(rawValue: term)),
        membership: members)
}

struct RaftLogTests {
    private let disk = SimulatedDisk()

    private func open(segmentBytes: Int = 16 << 10) throws -> RaftLog {
        let log = try RaftLog(disk: disk, segmentBytes: segmentBytes, seed: 1)
        if log.groups.isEmpty {
            try log.reset(a, to: origin)
            try log.reset(b, to: origin)
            try log.sync()
        }
        return log
    }

    @Test func `writes that do not fit are returned, and no entry is written twice`() throws {
        let log = try open()
        disk.setFreeBytes(0)
        let state = HardState(term: Term(rawValue: 1), votedFor: nil)
        let last = GroupWrite(range: a, hardState: state, entries: entries(4...5))
        let rest = try log.appendWhatFits([
            GroupWrite(range: a, entries: entries(1...3)), GroupWrite(range: a),
            GroupWrite(range: b, hardState: state, entries: entries(1...200)), last,
        ])
        let written = try #require(log.group(b)?.last.index.rawValue)
        try #require(1..<200 ~= written)
        #expect(log.group(b)?.hardState == state)
        #expect(rest == [GroupWrite(range: b, entries: entries(written + 1...200)), last])
        #expect(try log.appendWhatFits(rest) == rest)
        disk.heal()
        #expect(try log.appendWhatFits(rest).isEmpty)
        #expect(log.metrics.entryCount == 205)
        #expect(try log.entries(b, from: .zero.next, bytesMax: .max) == entries(1...200))
    }

    @Test func `many groups share one sync`() throws {
        let log = try open()
        let before = disk.syncCount
        try log.append([
            GroupWrite(range: a, entries: entries(1...3)),
            GroupWrite(range: b, hardState: HardState(term: Term(rawValue: 2), votedFor: nil)),
            GroupWrite(range: a, entries: entries(4...5)),
        ])
        try log.sync()
        #expect(disk.syncCount == before + 1)
        try log.sync()
        #expect(disk.syncCount == before + 1, "nothing new, nothing to sync")
        #expect(log.group(a)?.last.index == LogIndex(rawValue: 5))
        #expect(log.group(b)?.hardState.term == Term(rawValue: 2))
    }

    @Test func `a new suffix replaces the old one`() throws {
        let log = try open()
        try log.append([GroupWrite(range: a, entries: entries(1...9))])
        try log.append([GroupWrite(range: a, entries: entries(4...5, term: 2))])
        let found = try log.entries(a, from: LogIndex(rawValue: 3), bytesMax: .max)
        #expect(found == entries(3...3) + entries(4...5, term: 2))
        #expect(log.term(a, at: LogIndex(rawValue: 6)) == nil)
    }

    @Test func `reading stops at the byte limit, after one entry at least`() throws {
        let log = try open()
        try log.append([GroupWrite(range: a, entries: entries(1...9))])
        #expect(try log.entries(a, from: LogIndex(rawValue: 2), bytesMax: 1) == entries(2...2))
        #expect(try log.entries(a, from: LogIndex(rawValue: 2), bytesMax: 300) == entries(2...3))
        #expect(try log.entries(a, from: LogIndex(rawValue: 10), bytesMax: 300).isEmpty)
        try log.truncate(a, to: mark(4))
        #expect(throws: RaftLogError.compacted(a, first: LogIndex(rawValue: 5))) {
            try log.entries(a, from: LogIndex(rawValue: 4), bytesMax: 1)
        }
    }

    @Test func `unneeded segments are deleted, and the group that pins the others is reported`()
        throws
    {
        let log = try open()
        try log.append([GroupWrite(range: b, entries: entries(1...1))])
        for index in 1...400 as ClosedRange<UInt64> {
            try log.append([GroupWrite(range: a, entries: entries(index...index))])
        }
        try log.sync()
        let count = log.metrics.segmentCount
        #expect(count > 3)
        try log.truncate(a, to: mark(390))
        try log.sync()
        #expect(log.metrics.segmentCount == count)
        #expect(log.pin == RaftLog.Pin(range: b, segmentCount: count - 1))
        try log.truncate(b, to: mark(1))
        #expect(log.metrics.segmentCount == count, "not before the mark is durable")
        try log.sync()
        #expect(log.metrics.segmentCount == 1)
        #expect(try disk.list().count == 1)
        #expect(log.pin == nil)
        let again = try open()
        #expect(again.group(b)?.mark == mark(1))
        #expect(
            try again.entries(a, from: LogIndex(rawValue: 391), bytesMax: .max)
                == entries(391...400))
    }

    @Test func `relocating a group's entries frees the segments that they pinned`() throws {
        var log = try open()
        try log.append([GroupWrite(range: b, entries: entries(1...3))])
        for index in 1...400 as ClosedRange<UInt64> {
            try log.append([GroupWrite(range: a, entries: entries(index...index))])
        }
        try log.truncate(a, to: mark(400))
        try log.sync()
        #expect(log.metrics.segmentCount > 3)
        try log.relocateEntries(b)
        #expect(log.metrics.segmentCount > 3, "not before it is durable again")
        try log.sync()
        #expect(log.metrics.segmentCount <= 2)
        log = try open()
        #expect(
            try log.entries(b, from: LogIndex(rawValue: 1), bytesMax: .max) == entries(1...3))
    }

    @Test func `the log holds the maximum number of groups, also after reopening`()
        throws
    {
        let crowd = Membership(
            voters: (1...RaftLimits.membersMax).map { NodeID(high: 1, low: UInt64($0)) })
        let ranges = (0..<RaftLogLimits.groupCountMax).map { RangeID(rawValue: UInt32($0)) }
        func openLarge() throws -> RaftLog {
            try RaftLog(disk: disk, segmentBytes: 1 << 20, seed: 1)
        }
        var log = try openLarge()
        for range in ranges {
            try log.reset(range, to: SnapshotMark(position: .zero, membership: crowd))
        }
        try log.sync()
        // Each opening creates a segment, whose head record lists all groups.
        for _ in 0..<2 { log = try openLarge() }
        #expect(log.groups.keys.sorted() == ranges)
        #expect(log.groups.values.allSatisfy { $0.mark.membership == crowd })
    }

    @Test func `after a failed sync the log refuses all writes`() throws {
        let log = try open()
        try log.append([GroupWrite(range: a, entries: entries(1...1))])
        disk.failSync(after: 1)
        #expect(throws: RaftLogError.self) { try log.sync() }
        #expect(throws: RaftLogError.poisoned) { try log.sync() }
        #expect(throws: RaftLogError.poisoned) {
            try log.append([GroupWrite(range: a, entries: entries(2...2))])
        }
    }

    @Test(arguments: 0..<8 as Range<UInt64>)
    func `reopening the log makes the entries of a failed sync durable`(
        seed: UInt64
    ) throws {
        let log = try open()
        try log.append([GroupWrite(range: a, entries: entries(1...3))])
        try log.sync()
        try log.append([GroupWrite(range: a, entries: entries(4...6))])
        disk.failSync(after: 1)
        #expect(throws: RaftLogError.self) { try log.sync() }
        disk.heal()
        // Without a reboot the next process reads all entries, and may acknowledge them to peers.
        #expect(try open().group(a)?.last.index == LogIndex(rawValue: 6))
        var random = SeededRandom(seed: seed)
        disk.crash(using: &random)
        let last = try open()
        #expect(try last.entries(a, from: .init(rawValue: 1), bytesMax: .max) == entries(1...6))
    }

    @Test func `a partial write on a full disk can be retried`() throws {
        let log = try open()
        try log.append([GroupWrite(range: a, entries: entries(1...1))])
        disk.failWrite(after: 1)
        let write = GroupWrite(range: a, entries: entries(2...4))
        #expect(throws: RaftLogError.full) { try log.append([write]) }
        #expect(log.group(a)?.last.index == LogIndex(rawValue: 1))
        try log.append([write])
        try log.sync()
        #expect(try open().group(a)?.last.index == LogIndex(rawValue: 4))
    }

    @Test func `a corrupt record before valid ones is reported with its file and offset`() throws {
        let log = try open()
        for index in 1...3 as ClosedRange<UInt64> {
            try log.append([GroupWrite(range: a, entries: entries(index...index))])
            try log.sync()
        }
        let name = try #require(disk.list().last)
        let bytes = try #require(disk.bytes(of: name))
        let second = try #require(
            bytes.indices.first { bytes[$0...].starts(with: [2, 2, 2, 2, 2]) })
        disk.flipBit(0, ofByte: second, in: name)
        do {
            _ = try open()
            Issue.record("a corrupt log was opened")
        } catch RaftLogError.corrupt(let file, let offset, let what) {
            #expect(file == name)
            #expect(offset < second)
            #expect(offset > second - 128)
            #expect(what == "corrupt record followed by valid records")
        }
    }

    @Test(arguments: Array(stride(from: 256, to: 512, by: RecordHeader.alignment)))
    func `a valid record after a corrupt one is found past any run of zeros`(zeros: Int) throws {
        let log = try open()
        var zeroed = entries(1...1)
        zeroed[0].payload = .command([9, 9, 9, 9, 9] + [UInt8](repeating: 0, count: zeros))
        for entries in [zeroed, entries(2...2)] {
            try log.append([GroupWrite(range: a, entries: entries)])
            try log.sync()
        }
        let name = try #require(disk.list().last)
        let bytes = try #require(disk.bytes(of: name))
        let place = try #require(bytes.firstRange(of: [9, 9, 9, 9, 9])).lowerBound
        disk.flipBit(0, ofByte: place, in: name)
        #expect(throws: RaftLogError.self) { try RaftLog.groups(on: disk) }
    }

    @Test func `the groups of a log can be read without creating a segment`() throws {
        let log = try open()
        try log.append([GroupWrite(range: a, entries: entries(1...3))])
        try log.sync()
        let names = try disk.list()
        #expect(try RaftLog.groups(on: disk) == log.groups)
        #expect(try disk.list() == names)
    }

    @Test func `reading a corrupt entry fails`() throws {
        let log = try open()
        try log.append([GroupWrite(range: a, entries: entries(1...3))])
        try log.sync()
        let name = try #require(disk.list().last)
        let bytes = try #require(disk.bytes(of: name))
        let second = try #require(
            bytes.indices.first { bytes[$0...].starts(with: [2, 2, 2, 2, 2]) })
        disk.flipBit(0, ofByte: second, in: name)
        #expect(throws: RaftLogError.self) {
            try log.entries(a, from: LogIndex(rawValue: 1), bytesMax: .max)
        }
        #expect(try log.entries(a, from: LogIndex(rawValue: 3), bytesMax: 1) == entries(3...3))
    }

    @Test func `a missing segment is reported by name`() throws {
        let log = try open()
        for index in 1...400 as ClosedRange<UInt64> {
            try log.append([GroupWrite(range: a, entries: entries(index...index))])
        }
        try log.sync()
        let names = try disk.list()
        try disk.remove(names[1])
        #expect(
            throws: RaftLogError.corrupt(file: names[1], offset: 0, what: "the file is missing")
        ) {
            try open()
        }
    }

    @Test func `records of a newer version are refused`() throws {
        let name = Segment.name(1)
        var builder = RecordBuilder()
        builder.append(field: UInt32(1))
        builder.append(field: UInt32(0))
        var record = builder.record(kind: .segmentHead, salt: 1, offset: 0, durable: 0)
        record[4] = 2
        let sum = RecordHeader.checksum(of: record, length: 8)
        for (index, byte) in sum.bigEndianBytes.reversed().enumerated() { record[index] = byte }
        let file = try disk.create(name, bytes: 16 << 10)
        try file.write(record, at: 0)
        #expect(throws: RaftLogError.unsupportedVersion(file: name, version: 2)) { try open() }
    }

    @Test func `memberships are known at every index`() throws {
        let log = try open()
        let later = Membership(voters: [NodeID(high: 2, low: 2)])
        var batch = entries(1...3)
        batch[1].payload = .membership(later)
        try log.append([GroupWrite(range: a, entries: batch)])
        #expect(log.membership(a, at: LogIndex(rawValue: 1)) == members)
        #expect(log.membership(a, at: LogIndex(rawValue: 2)) == later)
        try log.append([GroupWrite(range: a, entries: entries(2...3, term: 2))])
        #expect(log.membership(a, at: LogIndex(rawValue: 3)) == members)
    }
}

struct FileDiskTests {
    private func withDirectory(_ body: (String) throws -> Void) throws {
        let directory = FileManager.default.temporaryDirectory
            .appendingPathComponent("raftlog-\(UUID().uuidString)").path
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try body(directory)
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func `a log on real files matches the model`(seed: UInt64) throws {
        try withDirectory { directory in
            var work = LogWorkload(random: SeededRandom(seed: seed))
            var model = LogModel()
            for _ in 0..<5 {
                let log = try RaftLog(
                    disk: FileDisk(directory: directory), segmentBytes: 16 << 10,
                    seed: work.random.next())
                #expect(try LogModel.read(log) == model)
                for _ in 0..<100 { try work.step(&model, log) }
                try log.sync()
                #expect(try LogModel.read(log) == model)
            }
        }
    }

    @Test func `a truncated closed segment is an error, not a torn tail`() throws {
        try withDirectory { directory in
            func open() throws -> RaftLog {
                try RaftLog(disk: FileDisk(directory: directory), segmentBytes: 16 << 10, seed: 1)
            }
            let log = try open()
            try log.reset(a, to: origin)
            for index in 1...300 as ClosedRange<UInt64> {
                try log.append([GroupWrite(range: a, entries: entries(index...index))])
            }
            try log.sync()
            let disk = FileDisk(directory: directory)
            let name = try #require(disk.list().min())
            let file = try disk.open(name)
            try file.truncate(to: file.size() - 8)
            #expect(throws: RaftLogError.self) { try open() }
        }
    }

    @Test func `opening a log in a missing directory fails`() {
        let disk = FileDisk(directory: "/nonexistent-\(UUID().uuidString)")
        #expect(throws: RaftLogError.self) {
            try RaftLog(disk: disk, segmentBytes: 16 << 10, seed: 1)
        }
    }
}

struct RaftLogMisuseTests {
    @Test func `appending after a gap traps`() async {
        await #expect(processExitsWith: .failure) {
            let range = RangeID(rawValue: 1)
            let log = try RaftLog(disk: SimulatedDisk(), segmentBytes: 16 << 10, seed: 1)
            try log.reset(range, to: SnapshotMark(position: .zero, membership: .none))
            let entry = RaftEntry(
                term: Term(rawValue: 1), index: LogIndex(rawValue: 2), payload: .empty)
            try log.append([GroupWrite(range: range, entries: [entry])])
        }
    }

    @Test func `writing to an unknown group traps`() async {
        await #expect(processExitsWith: .failure) {
            let log = try RaftLog(disk: SimulatedDisk(), segmentBytes: 16 << 10, seed: 1)
            try log.append([GroupWrite(range: RangeID(rawValue: 1), hardState: .empty)])
        }
    }

    @Test func `truncating to a missing entry traps`() async {
        await #expect(processExitsWith: .failure) {
            let range = RangeID(rawValue: 1)
            let log = try RaftLog(disk: SimulatedDisk(), segmentBytes: 16 << 10, seed: 1)
            try log.reset(range, to: SnapshotMark(position: .zero, membership: .none))
            let position = LogPosition(index: LogIndex(rawValue: 4), term: Term(rawValue: 1))
            try log.truncate(range, to: SnapshotMark(position: position, membership: .none))
        }
    }
}
