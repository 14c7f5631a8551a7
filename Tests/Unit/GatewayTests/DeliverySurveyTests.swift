import AdminAPI
import Core
import Messages
import Testing

@testable import AdminServer

@Suite struct DeliverySurveyTests {
    private static let now: Int64 = 10_000_000

    /// Of one target with two equal queues.
    private func problems(_ edit: (inout ProtoTargetState, inout ProtoConsumer) -> Void) -> String {
        var (state, queue) = (ProtoTargetState(), ProtoConsumer())
        (state.target.name, state.target.queueBytesMax) = ("t", 100)
        (queue.spec.target, queue.spec.bucketName, queue.backlog) = ("t", "b", 1)
        edit(&state, &queue)
        return DeliverySurvey(
            targets: [state], consumers: [queue, queue], now: WallTime(milliseconds: Self.now)
        ).status.problems.joined()
    }

    @Test func `a failure counts once it lasts, and only while changes wait`() {
        var health = ProtoTargetHealth()
        (health.failure, health.failingSinceMs) = ("refused", Self.now - 9_999)
        #expect(problems { state, _ in state.health = health } == "")
        health.failingSinceMs -= 1
        #expect(problems { state, _ in state.health = health }.contains("backlog of 2 (refused)"))
        #expect(problems { ($0.health, $1.backlog) = (health, 0) } == "")
    }

    @Test func `lag counts unless the target is paused`() {
        #expect(problems { $1.oldestMs = Self.now - 900_000 } == "")
        #expect(problems { $1.oldestMs = Self.now - 900_001 }.contains("15 min behind"))
        #expect(problems { ($0.target.isPaused, $1.oldestMs) = (true, 1) } == "")
    }

    @Test func `full queues, unlisted failures and missing targets are problems`() {
        #expect(problems { $1.targetBytes = 69 } == "")
        #expect(problems { $1.targetBytes = 70 }.contains("70 %"))
        #expect(problems { $1.progress.scan.isResync = true } == "")
        #expect(problems { $1.progress.scan.isOverflow = true }.contains("a scan of b"))
        #expect(problems { ($0.target.type, $1.progress.gap) = (.s3, 1) }.contains("deletions"))
        #expect(problems { $1.progress.failedUnlisted = 3 }.contains("6 failed"))
        #expect(problems { $1.spec.target = "gone" }.hasPrefix("target gone does not exist"))
    }
}
