import Foundation
import Testing

@testable import Backup

/// Opening a named pipe blocks until it has a writer, as a call on a hung mount does.
@Suite(.timeLimit(.minutes(1))) struct HungDirectoryTests {
    private let fixture = Fixture()

    init() throws {
        try FileManager.default.createDirectory(
            atPath: fixture.path, withIntermediateDirectories: true)
        try #require(mkfifo(fixture.path + "/pipe", 0o600) == 0)
    }

    private func unblock() { close(open(fixture.path + "/pipe", O_WRONLY)) }

    @Test func `a hung call times out, blocks no other target, and the target recovers`()
        async throws
    {
        let target = DirectoryTarget(path: fixture.path, timeout: .milliseconds(100))
        #expect(await cause { _ = try await target.read("pipe", 0..<1) } == "unreachable")
        let source = FakeSource()
        #expect(await cause { _ = try await source.job(to: target).run() } == "unreachable")
        #expect(source.outcome.withLock { $0 } == "failed")
        try await fixture.write(FakeSource())
        unblock()
        while await cause({ _ = try await target.list("") }) != "none" {
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    @Test func `a hung call can be cancelled`() async {
        let target = DirectoryTarget(path: fixture.path, timeout: .seconds(3_600))
        let read = Task { try await target.read("pipe", 0..<1) }
        read.cancel()
        await #expect(throws: CancellationError.self) { try await read.value }
        unblock()
    }
}
