import Core
import Jobs
import Testing

@Suite(.timeLimit(.minutes(1))) struct JobRunnerTests {
    private enum Fault: Error { case acquire, work, renew, release }

    private struct Candidate: LeaseCandidate {
        var attempts: [Result<ScriptedJob?, Fault>]
        let log = ScriptedJob()

        func waitForAttempt() -> Bool { !attempts.isEmpty }

        mutating func acquire() throws -> ScriptedJob? { try attempts.removeFirst().get() }

        func record(_ attempt: LeaseAttempt<ScriptedJob>) {
            switch attempt {
            case .notAcquired: log.note("not acquired")
            case .finished(_, let outcome): log.note("finished: \(outcome)")
            case .failed(let job, let error): log.note("\(job?.events.last ?? "no job"): \(error)")
            }
        }
    }

    private let clocks = VirtualClocks()
    private var runner: JobRunner { JobRunner(clocks: clocks) }

    @Test(arguments: [false, true])
    func `a lost lease cancels the work before the release`(renewsAtOnce: Bool) async {
        let job = ScriptedJob(
            renewsAtOnce: renewsAtOnce, renew: { if $0.renewals == 3 { throw Fault.renew } })
        await #expect(throws: Fault.renew) { try await runner.run(job) }
        #expect(job.events == ["work cancelled", "released"])
        #expect(clocks.elapsed == (renewsAtOnce ? 20_000 : 30_000))
    }

    @Test func `a failed renewal can stop the work without cancelling it`() async {
        let control = JobControl((), clocks: clocks)
        let job = ScriptedJob(
            work: {
                try await $0.wait(forRenewals: 3)
                try control.checkRunning()
            }, renew: { _ in control.stop(because: "timeout") })
        await #expect(throws: JobStopped(description: "timeout")) { try await runner.run(job) }
        #expect(job.events == ["work ended", "released"])
    }

    @Test func `the release waits for a renewal in flight`() async throws {
        let job = ScriptedJob(
            work: { try await $0.wait(forRenewals: 1) },
            renew: { job in
                defer { job.note("renewal ended") }
                try await ScriptedJob.hang(job)
            })
        #expect(try await runner.run(job) == 7)
        #expect(job.events == ["work ended", "renewal ended", "released"])
    }

    @Test func `cancellation releases the lease and makes no further attempt`() async throws {
        let job = ScriptedJob()
        let candidate = Candidate(attempts: [.success(job), .success(nil)])
        let task = Task { try await runner.compete(candidate) }
        try await job.wait(forRenewals: 1)
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
        #expect(job.events == ["work cancelled", "released"])
        #expect(candidate.log.events.isEmpty)
    }

    @Test func `each failure is recorded and followed by another attempt`() async throws {
        let candidate = Candidate(attempts: [
            .success(nil), .failure(.acquire),
            .success(ScriptedJob(work: { _ in throw Fault.work })),
            .success(ScriptedJob(renew: { _ in throw Fault.renew })),
            .success(ScriptedJob(work: { _ in }, release: { _ in throw Fault.release })),
            .success(ScriptedJob(work: { _ in })),
        ])
        try await runner.compete(candidate)
        let expected = [
            "not acquired", "no job: acquire", "released: work", "released: renew",
            "released: release", "finished: 7",
        ]
        #expect(candidate.log.events == expected)
    }
}
