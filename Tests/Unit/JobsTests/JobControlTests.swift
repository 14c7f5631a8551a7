import Core
import Testing

@testable import Jobs

@Suite(.timeLimit(.minutes(1))) struct JobControlTests {
    private struct LeaseLost: Error {}

    private let clocks = VirtualClocks()

    private func polled() -> JobControl<Int> {
        JobControl(0, clientTermMilliseconds: 30_000, clocks: clocks)
    }

    @Test func `a throttled job keeps to its rate`() async throws {
        let control = polled()
        control.throttle(to: 1_000)
        for _ in 0..<20 {
            control.charge(bytes: 500)
            try await control.checkpoint()
        }
        #expect(Double(clocks.elapsed) == 10_000 - JobState.burstMilliseconds)
    }

    @Test func `a paused job renews its lease and continues when resumed`() async throws {
        let renewals = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
        let lease = ScriptedJob(renew: { _ in renewals.continuation.yield() })
        let control = JobControl(0, clocks: clocks)
        control.pause()
        async let job: Void = JobRunner(clocks: clocks).renewing(lease) {
            try await control.checkpoint()
            control.update { $0 += 1 }
        }
        for await _ in renewals.stream.prefix(50) { #expect(control.progress == 0) }
        control.resume()
        try await job
        #expect(control.progress == 1)
    }

    @Test func `a lost lease cancels the job and waits for its end`() async {
        let lease = ScriptedJob(renew: { _ in throw LeaseLost() })
        let control = JobControl("running", clocks: clocks)
        control.pause()
        await #expect(throws: LeaseLost.self) {
            try await JobRunner(clocks: clocks).renewing(lease) {
                defer { control.update { $0 = "ended" } }
                try await control.checkpoint()
            }
        }
        #expect(control.progress == "ended")
    }

    @Test func `a client's lease lasts one term from its last poll`() async throws {
        let control = polled()
        for _ in 0..<3 {
            control.renewLease()
            try await clocks.sleep(for: .milliseconds(29_999))
            try control.checkRunning()
        }
        control.pause()
        await #expect(throws: JobStopped(description: "its client stopped polling")) {
            try await control.checkpoint()
        }
    }

    @Test func `a stopped job ends with the reason, even if paused`() async {
        let control = polled()
        control.pause()
        control.stop(because: "it was replaced")
        await #expect(throws: JobStopped(description: "it was replaced")) {
            try await control.checkpoint()
        }
    }
}
