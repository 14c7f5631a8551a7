import Catalogue
import Core
import Foundation
import Messages
import S3Lifecycle
import Testing

@testable import Coordinator

@Suite struct LifecyclePlanTests {
    private let now = WallTime(milliseconds: 1_800_000_000_000)

    private func plan(_ versions: [ProtoWalkVersion]) throws -> LifecyclePlan {
        let text = """
            <LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>\
            <Expiration><Days>1</Days></Expiration><NoncurrentVersionExpiration>\
            <NewerNoncurrentVersions>2</NewerNoncurrentVersions></NoncurrentVersionExpiration>\
            </Rule></LifecycleConfiguration>
            """
        let rules = try LifecycleConfiguration(document: Array(text.utf8)).rules
        return LifecyclePlan(.with { $0.versions = versions }, by: .init(rules), now: now)
    }

    @Test func onlyWhatIsDueAndUnlockedIsProposed() throws {
        let plan = try plan([
            .with { ($0.isLatest, $0.head.legalHold) = (true, .on) },
            .with { ($0.isLatest, $0.head.modifiedMs) = (true, now.milliseconds) },
            .with { ($0.isLatest, $0.isDeleteMarker) = (true, true) },
            .with { ($0.isLatest, $0.isDeleteMarker, $0.isOnlyVersion) = (true, true, true) },
            .with { $0.newerNoncurrent = 1 },
            .with { ($0.newerNoncurrent, $0.head.legalHold) = (2, .on) },
            .with { ($0.newerNoncurrent, $0.head.retention.untilMs) = (3, now.milliseconds + 1) },
            .with { ($0.newerNoncurrent, $0.noncurrentSinceMs) = (4, 7) },
        ])
        #expect(plan.expiries.map(\.action) == [.current, .marker, .noncurrent])
        #expect(plan.lockedCount == 2)
        #expect(plan.expiries.last?.newerMin == 2 && plan.expiries.last?.noncurrentMs == 7)
    }

    @Test func longKeysFitCommands() throws {
        let version = ProtoWalkVersion.with { ($0.isLatest, $0.key) = (true, Data(count: 1024)) }
        let batches = try plan(Array(repeating: version, count: 1000)).batches
        #expect(batches.joined().count == 1000)
        for batch in batches {
            let bytes = try ProtoExpireVersions.with { $0.expiries = batch }.serializedData()
            #expect(bytes.count <= CoordinatorLimits.lifecycleCommandBytesMax)
        }
        #expect(LifecycleConfiguration.bytesMax == CatalogueLimits.lifecycleBytesMax)
    }

    @Test func onlyNewRulesRestartAPass() {
        var pass = LifecyclePass(dueAt: 0)
        pass.read(rules: [1], revision: 1, now: 0)
        pass.begin(nextDueAt: 100)
        pass.advance(past: .with { $0.next.chunk = 1 })
        pass.read(rules: [1], revision: 2, now: 5)
        pass.begin(nextDueAt: 105)
        #expect(pass.cursor != nil && pass.revision == 2)
        pass.finish(now: 10)
        #expect(pass.dueAt == 100 && pass.cursor == nil)
        pass.read(rules: [2], revision: 3, now: 20)
        #expect(pass.dueAt == 20)
    }

    @Test func passesFollowMidnightAndTheRate() {
        let settings = LifecycleSettings()
        let next = now.milliseconds + settings.interval(afterPassAt: now)
        #expect(next % settings.dayMilliseconds == LifecycleSettings.marginMilliseconds)
        #expect(next - now.milliseconds < settings.dayMilliseconds)
        #expect(settings.pageMilliseconds(examined: 1000, deletions: 1000) == 100)
        #expect(settings.pageMilliseconds(examined: 1000, deletions: 0) == 20)
    }

    @Test func oneWrongWitnessIsNeverAhead() {
        #expect(LifecycleClock.median([]) == nil)
        #expect(LifecycleClock.median([900, 10]) == 10)
        #expect(LifecycleClock.median([900, 10, 11]) == 11)
        #expect(LifecycleClock.median([1, 10, 11]) == 10)
    }
}
