import AdminAPI
import ArgumentParser
import Core

/// Follows a migration with progress on standard error, and prints where it ended up.
struct MigrationWait {
    struct Options: ParsableArguments {
        @Option(help: "How long to wait. The migration continues after that.")
        var timeout: DurationOption = "30d"

        func validate() throws { _ = try timeout.value(of: "--timeout") }
    }

    static let exitCodeHelp = """
        with code 2 if a version or a bucket could not be copied, and with code 1 if the migration \
        is paused or cancelled, is blocked for \(DurationText.format(blockedMax)), or outlasts \
        --timeout
        """
    /// The job itself waits without limit for the source or for free space.
    private static let blockedMax = Duration.seconds(600)
    private static let failuresShown = 20
    private static let waitAgain = "`dstnode migrate status --wait` waits again"

    private let isJSON: Bool
    private let timeout: DurationOption
    private let end: ContinuousClock.Instant
    private let id: String?
    private var client: RetryingClient
    private var status: MigrationStatus
    private var line = ProgressLine()
    private var blocked: (reason: String, since: ContinuousClock.Instant)?

    init(from first: MigrationStatus, client: SignedClient, options: Options, isJSON: Bool) throws {
        status = first
        id = first.id
        timeout = options.timeout
        self.isJSON = isJSON
        end = try .now + options.timeout.value(of: "--timeout")
        self.client = RetryingClient(client: client, hasResponded: true, deadline: end)
    }

    /// Returns only if each goal is reached in turn.
    consuming func run(until goals: [MigrationGoal]) async throws {
        var outcome = MigrationGoal.Outcome.reached
        for goal in goals where outcome == .reached { outcome = try await wait(for: goal) }
        try MigrationText.show(status, isJSON: isJSON)
        if case .stopped(let text) = outcome { throw CommandFailure(text) }
        if outcome != .reached || status.state == .finished && status.failures > 0 {
            await listFailures()
        }
        guard case .failures(let text) = outcome else { return }
        Terminal.printError("Error: \(text)")
        throw ExitCode(2)
    }

    /// The outcome stands without the list, which only an administrator may read.
    private mutating func listFailures() async {
        do {
            let list = try await client.call(adminAPI.migration.failures)
            let text = MigrationText.text(of: list, atMost: Self.failuresShown)
            if isJSON { Terminal.printError(text) } else { Terminal.print("\n" + text) }
        } catch {
            Terminal.printError("cannot list the failures: \(error)")
        }
    }

    private mutating func wait(for goal: MigrationGoal) async throws -> MigrationGoal.Outcome {
        defer { Terminal.endProgress() }
        var backoff = Backoff(from: .milliseconds(50), to: .seconds(1), factor: 1.25)
        while true {
            if let outcome = goal.outcome(of: status, id: id) { return outcome }
            if let reason = status.waitingReason, reason != blocked?.reason {
                ProgressLine.note("waiting: \(reason)")
            }
            blocked = status.waitingReason.map { ($0, blocked?.since ?? .now) }
            if let blocked, blocked.since.duration(to: .now) >= Self.blockedMax {
                return .stopped(
                    "the migration is blocked (\(blocked.reason)). It continues once that is "
                        + "fixed; \(Self.waitAgain)")
            }
            guard ContinuousClock.now < end else {
                return .stopped("the migration continues after \(timeout); \(Self.waitAgain)")
            }
            line.show(MigrationText.progress(of: status))
            try await Task.sleep(for: backoff.next())
            do {
                status = try await client.call(adminAPI.migration.show)
            } catch {
                throw CommandFailure(
                    "the migration's progress is unknown (\(error)); \(Self.waitAgain)")
            }
        }
    }
}
