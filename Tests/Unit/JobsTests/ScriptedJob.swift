import Jobs
import Synchronization

/// A job that records the runner's calls. By default it works until it is cancelled.
final class ScriptedJob: LeasedJob {
    typealias Step = @Sendable (ScriptedJob) async throws -> Void

    let renewalInterval = Duration.seconds(10)
    let renewsAtOnce: Bool
    private let steps: (work: Step, renew: Step, release: Step)
    private let state = Mutex((events: [String](), renewals: 0))

    init(
        renewsAtOnce: Bool = false, work: @escaping Step = ScriptedJob.hang,
        renew: @escaping Step = { _ in }, release: @escaping Step = { _ in }
    ) {
        self.renewsAtOnce = renewsAtOnce
        steps = (work, renew, release)
    }

    static let hang: Step = { _ in try await Task.sleep(for: .seconds(3_600)) }

    var events: [String] { state.withLock { $0.events } }
    var renewals: Int { state.withLock { $0.renewals } }

    func note(_ event: String) { state.withLock { $0.events.append(event) } }

    func wait(forRenewals count: Int) async throws {
        while renewals < count { try await Task.sleep(for: .milliseconds(1)) }
    }

    func work() async throws -> Int {
        defer { note(Task.isCancelled ? "work cancelled" : "work ended") }
        try await steps.work(self)
        return 7
    }

    func renew() async throws {
        state.withLock { $0.renewals += 1 }
        try await steps.renew(self)
    }

    func release(after result: Result<Int, any Error>) async throws -> Int {
        note("released")
        try await steps.release(self)
        return try result.get()
    }
}
