import Core
import Testing

@testable import Backup

struct OrderTests {
    private let fixture = Fixture()

    @discardableResult
    private func write(second: Int64, index: UInt64) async throws -> BackupID {
        let source = FakeSource(second: second) {
            ($0.appliedIndex, $0.dataBytes) = (index, 100)
            $0.createdMilliseconds = 1_700_000_000_000 + second * 1000
        }
        return try await fixture.write(source).id
    }

    @Test func `a wrong date does not make a backup the newest`() async throws {
        try await write(second: 1 << 32, index: 1)
        try await write(second: 5, index: 2)
        let last = try await write(second: -100, index: 3)
        #expect(try await fixture.open().manifest.id == last)
        try await fixture.target.removeBackup(last)
        #expect(!fixture.names.contains("\(last)"))
    }

    @Test func `a backup ID is required if dates of an earlier release contradict the catalogue`()
        async throws
    {
        let wrong = try await write(second: 9, index: 1)
        let last = try await write(second: 5, index: 2)
        // Releases before 0.5.0 did not write this file.
        try await fixture.target.remove("\(last)/\(BackupOrder.fileName)")
        let error = await #expect(throws: BackupError.self) { try await fixture.open() }
        for part in ["\(wrong)", "\(last)", "--id"] {
            #expect(error?.description.contains(part) == true)
        }
        #expect(try await fixture.open(last).manifest.id == last)
    }

    @Test(arguments: [(9, 1), (1 << 32, 3)] as [(Int64, UInt64)])
    func `after a rollback, or with a date in the future, none is the newest`(
        second: Int64, index: UInt64
    ) async throws {
        try await write(second: 5, index: 2)
        try await write(second: second, index: index)
        #expect(await cause { _ = try await fixture.open() } == "unordered")
    }

    @Test func `a sample detects a damaged block`() async throws {
        let id = try await write(second: 0, index: 1)
        func read() async throws {
            try await BackupSample(try await fixture.open().authenticate(with: [Fixture.key]))
                .read()
        }
        try await read()
        try fixture.edit("\(id)/range-1.db.enc") { $0[50] ^= 1 }
        #expect(await cause(read) == "altered")
    }
}
