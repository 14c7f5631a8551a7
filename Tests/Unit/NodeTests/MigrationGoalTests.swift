import AdminAPI
import Testing

@testable import CLI

struct MigrationGoalTests {
    private func outcome(
        _ goal: MigrationGoal, _ state: MigrationStatus.State,
        _ change: (inout MigrationStatus) -> Void = { _ in }
    ) -> String {
        var status = MigrationStatus(state: state)
        status.id = "ours"
        status.lastPass = .init(number: 1, startedMilliseconds: 0)
        status.lastPass?.isAfterRequest = true
        change(&status)
        return switch goal.outcome(of: status, id: "ours") {
        case nil: "waits"
        case .reached: "reached"
        case .failures: "failures"
        case .stopped: "stopped"
        }
    }

    @Test func onlyACleanPassAfterTheRequestSucceeds() {
        #expect(outcome(.pass, .running) == "reached")
        #expect(outcome(.pass, .running) { $0.lastPass?.isAfterRequest = false } == "waits")
        #expect(outcome(.pass, .running) { $0.lastPass?.failures = 1 } == "failures")
        #expect(outcome(.pass, .running) { $0.failures = 1 } == "failures")
        #expect(outcome(.pass, .running) { $0.id = "another" } == "stopped")
        #expect(outcome(.pass, .cancelling) == "stopped")
    }

    @Test func startWaitsUntilEveryBucketIsOpen() {
        var bucket = MigrationStatus.Bucket(name: "photos")
        #expect(outcome(.open, .starting) == "waits")
        #expect(outcome(.open, .running) { $0.buckets = [bucket] } == "waits")
        bucket.problem = "it holds other data"
        #expect(outcome(.open, .running) { $0.buckets = [bucket] } == "failures")
    }

    @Test func aFinishThatIsWithdrawnOrPausedDoesNotSucceed() {
        let goal = MigrationGoal.finished(acceptsFailures: true)
        #expect(outcome(goal, .finishing) == "waits")
        #expect(outcome(goal, .running) == "stopped")
        #expect(outcome(goal, .finishing) { $0.isPaused = true } == "stopped")
        #expect(outcome(.cancelled, .cancelling) { $0.isPaused = true } == "waits")
        #expect(outcome(.cancelled, .finished) == "stopped")
    }
}
