import Core
import NIOCore
import Testing

@testable import Backup

struct JobTests {
    private let fixture = Fixture()

    @Test func `the newest complete backup is opened unless one is named`() async throws {
        #expect(await cause { _ = try await fixture.open() } == "notFound")
        var ids: [BackupID] = []
        for second: Int64 in 0..<3 {
            ids.append(try await fixture.write(FakeSource(second: second)).id)
        }
        try await fixture.target.remove("\(ids[2])/manifest")
        #expect(try await fixture.open().manifest.id == ids[1])
        #expect(try await fixture.open(ids[0]).manifest.id == ids[0])
        let own = BackupLocation.directory(fixture.location.path(of: "\(ids[0])"))
        #expect(try await StoredBackup.open(own, s3: S3TargetSettings()).manifest.id == ids[0])
        try fixture.edit("\(ids[1])/manifest") { $0[40] ^= 1 }
        #expect(await cause { _ = try await fixture.open() } == "altered")
    }

    @Test func `backups of several clusters need an ID`() async throws {
        let id = try await fixture.write(FakeSource()).id
        try await fixture.write(FakeSource(second: 1) { $0.cluster = 2 })
        #expect(await cause { _ = try await fixture.open() } == "ambiguous")
        #expect(try await fixture.open(id).manifest.cluster.low == 1)
    }

    private static let faults: [@Sendable ([BackupEvent]) -> ArraySlice<BackupEvent>] = [
        { $0.dropLast() },
        { $0.prefix(3) + [.failure("the coordinator stopped")] },
        { $0.prefix(2) + $0.dropFirst(3) },
        { $0.prefix(2) + [$0[3], $0[2]] + $0.dropFirst(4) },
        { $0.prefix(3) + $0.dropFirst(2) },
    ]

    @Test(arguments: faults.indices)
    func `a broken stream leaves only the earlier backup in the target`(fault: Int) async throws {
        let earlier = FakeSource()
        try await fixture.write(earlier)
        let before = fixture.names
        let source = FakeSource(second: 1) { $0.transit = { Array(Self.faults[fault]($0)) } }
        #expect(await cause { try await fixture.write(source) } == "source")
        #expect(source.outcome.withLock { $0 } == "failed")
        #expect(fixture.names == before)
        #expect(try await fixture.restore() == earlier.snapshots)
    }

    @Test func `a range that is sent again replaces the first attempt`() async throws {
        let source = FakeSource { $0.transit = { Array($0.prefix(3)) + $0 } }
        try await fixture.write(source)
        #expect(try await fixture.restore() == source.snapshots)
    }

    @Test func `complete files stay if the cluster cannot record them`() async throws {
        let source = FakeSource { $0.failsToComplete = true }
        #expect(await cause { try await fixture.write(source) } == "unrecorded")
        #expect(try await fixture.restore() == source.snapshots)
    }

    @Test func `leftovers are removed unless complete, and foreign files stay`() async throws {
        let complete = try await fixture.write(FakeSource()).id
        let partial = try await fixture.write(FakeSource(second: 1)).id
        try await fixture.target.remove("\(partial)/manifest")
        try await fixture.target.write("\(partial)/notes.txt", [1])
        try await fixture.write(FakeSource(second: 2), leftovers: [complete, partial])
        #expect(try await fixture.target.list("\(partial)").files == ["notes.txt": 1])
        #expect(try await fixture.open(complete).manifest.id == complete)
    }
}
