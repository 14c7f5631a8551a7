import Catalogue
import Core
import Foundation
import Logging
import Messages
import NIOCore
import Synchronization
import Testing

@testable import Coordinator
@testable import RaftGroups

/// A wall clock that tests set.
private final class WallClock: Clocks {
    private let time: Atomic<Int64>

    init(_ milliseconds: Int64) { time = Atomic(milliseconds) }

    var wall: WallTime { WallTime(milliseconds: time.load(ordering: .relaxed)) }
    var monotonic: MonotonicTime { MonotonicTime(milliseconds: 0) }
    func set(_ milliseconds: Int64) { time.store(milliseconds, ordering: .relaxed) }
}

/// One range with its store, led by this node alone.
private final class LoneRange: Consensus {
    private let store: RangeStore
    private let directory: URL
    private let random = Mutex(SeededRandom(seed: 1))

    init() throws {
        directory = FileManager.default.temporaryDirectory.appending(path: "uploads-\(UUID())")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        store = try RangeStore.open(
            path: directory.appending(path: "range").path, range: RangeID(rawValue: 1))
    }

    deinit {
        store.close()
        try? FileManager.default.removeItem(at: directory)
    }

    private func apply(_ command: [UInt8]) throws -> [UInt8] {
        try store.apply(
            [CatalogueEntry(index: store.appliedIndex + 1, payload: command)], note: nil)[0]
    }

    private func apply(
        at time: Int64, _ fill: (inout ProtoRangeCommand) -> Void
    ) throws {
        var command = ProtoRangeCommand()
        command.id = random.withLock { CommandID.random(using: &$0).data }
        command.timeMs = time
        fill(&command)
        let result = try ProtoRangeResult(serializedBytes: apply(command.serializedBytes()))
        #expect(result.failure == .none)
    }

    func begin(_ key: String, at time: Int64) throws -> Data {
        let upload = random.withLock { UploadID.random(using: &$0).data }
        try apply(at: time) {
            $0.createUpload.bucket = 1
            $0.createUpload.upload.id = upload
            $0.createUpload.upload.key = Data(key.utf8)
        }
        return upload
    }

    func put(_ number: UInt32, of upload: Data, _ key: String, at time: Int64) throws {
        try apply(at: time) {
            $0.putPart.bucket = 1
            $0.putPart.key = Data(key.utf8)
            $0.putPart.upload = upload
            $0.putPart.part.number = number
            $0.putPart.part.size = 1
            $0.putPart.part.body.inline.ciphertext = Data([1])
        }
    }

    func raiseFence(to milliseconds: Int64, at time: Int64) throws {
        try apply(at: time) { $0.raiseSweepFence.beforeS = UInt32(milliseconds / 1000) }
    }

    /// The keys of the uploads in progress.
    func uploads() throws -> [String] {
        let query = ProtoRangeQuery.with {
            $0.listUploads.bucket = 1
            $0.listUploads.limit = 1000
        }
        return try ProtoRangeResponse(serializedBytes: store.runQuery(query.serializedBytes()))
            .uploads.uploads.map { String(decoding: $0.key, as: UTF8.self) }
    }

    // MARK: Consensus

    func propose(
        _ range: RangeID, _ command: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        guard let result = try? apply(command) else { return .uncertain }
        return .done(result)
    }

    func query(
        _ range: RangeID, _ query: [UInt8], deadline: NIODeadline
    ) async -> ConsensusOutcome {
        guard let response = try? store.runQuery(query) else { return .uncertain }
        return .done(response)
    }

    func localQuery(_ range: RangeID, _ query: [UInt8]) async throws -> [UInt8] { [] }
    func isLeader(_ range: RangeID) -> Bool { true }
    func featureVersion(of range: RangeID) -> Int { 1 }
    var now: NIODeadline { .now() }
    var isBehind: Bool { false }
    var ranges: [RangeID] { [RangeID(rawValue: 1)] }
    func state(of range: RangeID) async -> ConsensusState? { nil }
    func change(
        _ range: RangeID, _ step: VoterPlan.Step, deadline: NIODeadline
    ) async -> Bool { false }
    func transferLeadership(_ range: RangeID, to node: NodeID) async {}
}

/// Abandoned multipart uploads, with an expiry of seven days and a sweep age of one day.
@Suite struct StaleUploadTests {
    private static let day: Int64 = 86_400_000
    private static let start: Int64 = 20_000 * day
    private let range = RangeID(rawValue: 1)

    private func worker(
        _ group: LoneRange, _ clock: WallClock, expiry: Int64? = 7 * Self.day,
        witness: FakeWitness = FakeWitness()
    ) -> StaleUploadWorker {
        StaleUploadWorker(
            consensus: group, witnesses: witness, clocks: clock,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() },
            expiryMilliseconds: expiry, sweepAgeMilliseconds: Self.day)
    }

    /// Three uploads, and the fence as it is after eight days.
    private func threeUploads() throws -> LoneRange {
        let group = try LoneRange()
        let abandoned = try group.begin("abandoned", at: Self.start)
        let alive = try group.begin("alive", at: Self.start)
        try group.put(2, of: abandoned, "abandoned", at: Self.start + 1000)
        try group.put(9, of: alive, "alive", at: Self.start + 1000)
        _ = try group.begin("young", at: Self.start + 5 * Self.day)
        // The newest part isn't the last one.
        try group.put(3, of: alive, "alive", at: Self.start + 6 * Self.day)
        try group.raiseFence(to: Self.start + 7 * Self.day, at: Self.start + 8 * Self.day)
        return group
    }

    @Test func `only an upload without recent parts is aborted`() async throws {
        let group = try threeUploads()
        let clock = WallClock(Self.start + 8 * Self.day)
        let worker = worker(group, clock)
        var place = StaleUploadCursor()
        // A new leader has not read the sweep fence yet.
        #expect(try await worker.round(range, &place) == 0)
        #expect(try await worker.round(range, &place) == 1)
        #expect(try group.uploads() == ["alive", "young"])
        #expect(try await worker.round(range, &place) == 0)
    }

    @Test func `an upload that only one replica finds stale is kept`() async throws {
        let group = try threeUploads()
        let worker = worker(
            group, WallClock(Self.start + 8 * Self.day), witness: .init(isEmpty: true))
        var place = StaleUploadCursor()
        _ = try await worker.round(range, &place)
        await #expect(throws: Unconfirmed.disputed) { try await worker.round(range, &place) }
        #expect(try group.uploads().count == 3)
    }

    @Test func `a single clock that is ahead does not make an upload stale`() async throws {
        let group = try threeUploads()
        let clock = WallClock(Self.start + 100 * Self.day)
        let worker = worker(group, clock)
        var place = StaleUploadCursor()
        for _ in 0..<3 { _ = try await worker.round(range, &place) }
        #expect(try group.uploads() == ["alive", "young"])
        // The sweep fence confirms that the time is right.
        try group.raiseFence(to: Self.start + 99 * Self.day, at: Self.start + 100 * Self.day)
        for _ in 0..<2 { _ = try await worker.round(range, &place) }
        #expect(try group.uploads() == [])
    }

    @Test func `without an expiry, all uploads are kept`() async throws {
        let group = try threeUploads()
        let worker = worker(group, WallClock(Self.start + 100 * Self.day), expiry: nil)
        var place = StaleUploadCursor()
        for _ in 0..<3 { #expect(try await worker.round(range, &place) == 0) }
        #expect(try group.uploads() == ["abandoned", "alive", "young"])
    }

    @Test func `each round resumes where the last one ended, and wraps around`() async throws {
        let group = try LoneRange()
        let count = CoordinatorLimits.uploadsPerRound + 1
        for number in 0..<count { _ = try group.begin("\(number)", at: Self.start) }
        try group.raiseFence(to: Self.start + 8 * Self.day, at: Self.start + 9 * Self.day)
        let worker = worker(group, WallClock(Self.start + 9 * Self.day))
        var place = StaleUploadCursor()
        var aborted: [Int] = []
        for _ in 0..<3 { aborted.append(try await worker.round(range, &place)) }
        #expect(aborted == [0, 1, count - 1])
        #expect(try group.uploads() == [])
    }
}
