import Backup
import Testing

@testable import BackupJobs
@testable import Jobs

@Suite(.timeLimit(.minutes(1))) struct ControlTests {
    private let fixture = Fixture()
    private let source = FakeSource()

    /// A backup that has written one block, and would wait days for the next.
    private func throttled() async throws -> (BackupJob, Task<BackupManifest, any Error>) {
        let job = source.job(to: fixture.target)
        job.control.throttle(to: 1)
        let task = Task { try await job.run() }
        while job.control.progress.done == 0 { try await Task.sleep(for: .milliseconds(5)) }
        #expect(job.control.progress.done < 2 * BackupLimits.blockBytes)
        return (job, task)
    }

    @Test func `a throttled backup completes once its limit is removed`() async throws {
        let (job, task) = try await throttled()
        job.control.throttle(to: nil)
        _ = try await task.value
        #expect(try await fixture.restore() == source.snapshots)
    }

    @Test func `a backup that is stopped while it waits cleans up`() async throws {
        let (job, task) = try await throttled()
        job.control.stop(because: "it was replaced")
        await #expect(throws: JobStopped.self) { try await task.value }
        #expect(source.outcome.withLock { $0 } == "failed")
        #expect(fixture.names.isEmpty)
    }
}
