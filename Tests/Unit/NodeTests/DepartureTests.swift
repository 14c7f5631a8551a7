import Cloud
import Core
import Foundation
import Logging
import Synchronization
import Testing

@testable import NodeAssembly

private final class ManualClocks: Clocks {
    private let milliseconds = Mutex<UInt64>(0)
    var wall: WallTime { WallTime(milliseconds: Int64(milliseconds.withLock { $0 })) }
    var monotonic: MonotonicTime {
        MonotonicTime(milliseconds: milliseconds.withLock { $0 })
    }
    func advance(_ count: UInt64) { milliseconds.withLock { $0 += count } }
}

/// A cloud that announces what the test says, and remembers the answers.
private final class Watch: LifecycleWatch {
    let responses = Mutex<[LifecycleResult]>([])
    private let notice: LifecycleNotice

    init(_ notice: LifecycleNotice) { self.notice = notice }

    var pollInterval: Duration { .milliseconds(1) }
    var heartbeatPause: Duration? { nil }
    func poll() async throws(CloudError) -> LifecycleNotice? { notice }
    func heartbeat(_ notice: LifecycleNotice) async throws(CloudError) {}
    func acknowledge(
        _ notice: LifecycleNotice, _ result: LifecycleResult
    ) async throws(CloudError) {
        responses.withLock { $0.append(result) }
    }
}

@Suite(.timeLimit(.minutes(1))) struct DepartureTests {
    private let clocks = ManualClocks()

    private func watch(
        _ notice: LifecycleNotice, _ blocker: @escaping @Sendable () -> String? = { nil }
    ) -> (DepartureWatch, Watch) {
        let cloud = Watch(notice)
        let watch = DepartureWatch(
            watch: cloud, node: DepartureHooks(depart: { _ in }, departureBlocker: { blocker() }),
            clocks: clocks,
            logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))
        return (watch, cloud)
    }

    private func notice(deadline: Int64? = nil) -> LifecycleNotice {
        LifecycleNotice(
            kind: .groupTermination, detail: "test",
            deadline: deadline.map { WallTime(milliseconds: $0) })
    }

    @Test func `no verdict is given until leaders and load balancers have had time to react`() {
        let (watch, _) = watch(notice())
        #expect(watch.decide(notice(), nil, since: clocks.monotonic) == nil)
        let begun = clocks.monotonic
        clocks.advance(DepartureLimits.settleMilliseconds)
        #expect(watch.decide(notice(), nil, since: begun) == .safe)
    }

    @Test func `a node with a departure blocker is never reported as safe`() {
        let (watch, _) = watch(notice())
        let begun = clocks.monotonic
        clocks.advance(DepartureLimits.settleMilliseconds)
        #expect(watch.decide(notice(), "it holds", since: begun) == nil)
        let soon = notice(
            deadline: clocks.wall.milliseconds + DepartureLimits.ackMarginMilliseconds - 1)
        #expect(watch.decide(soon, "it holds", since: begun) == .unsafe)
        let late = notice(
            deadline: clocks.wall.milliseconds + DepartureLimits.ackMarginMilliseconds)
        #expect(watch.decide(late, "it holds", since: begun) == nil)
        clocks.advance(DepartureLimits.waitMillisecondsMax)
        #expect(watch.decide(notice(), "it holds", since: begun) == .unsafe)
    }

    @Test func `the cloud's notice is acknowledged once`() async throws {
        let (watch, cloud) = watch(notice())
        let running = Task { await watch.run() }
        while cloud.responses.withLock({ $0.isEmpty }) {
            clocks.advance(DepartureLimits.settleMilliseconds)
            try await Task.sleep(for: .milliseconds(5))
        }
        clocks.advance(DepartureLimits.ackRetryMilliseconds * 4)
        try await Task.sleep(for: DepartureLimits.pause * 2)
        running.cancel()
        await running.value
        #expect(cloud.responses.withLock { $0 } == [.safe])
    }

    @Test(arguments: [nil, "it holds"])
    func `the marker for systemd is created only if termination is safe`(blocker: String?)
        async throws
    {
        let path = NSTemporaryDirectory() + "dst-safe-\(UUID())"
        defer { unlink(path) }
        let (plain, cloud) = self.watch(notice(deadline: clocks.wall.milliseconds)) { blocker }
        var watch = plain
        watch.safeMarkerPath = path
        let running = Task { [watch] in await watch.run() }
        while cloud.responses.withLock({ $0.isEmpty }) {
            clocks.advance(DepartureLimits.settleMilliseconds)
            try await Task.sleep(for: .milliseconds(5))
        }
        running.cancel()
        await running.value
        #expect(FileManager.default.fileExists(atPath: path) == (blocker == nil))
    }

    @Test func `the shutdown notice is sent before the cloud's notice is acknowledged`()
        async throws
    {
        let cloud = Watch(notice())
        let responsesBefore = Mutex<[Int]>([])
        let node = DepartureHooks(
            depart: { _ in }, departureBlocker: { nil },
            sendShutdownNotice: {
                let count = cloud.responses.withLock { $0.count }
                responsesBefore.withLock { $0.append(count) }
            })
        let watch = DepartureWatch(
            watch: cloud, node: node, clocks: clocks,
            logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() }))
        let running = Task { await watch.run() }
        while cloud.responses.withLock({ $0.isEmpty }) {
            clocks.advance(DepartureLimits.settleMilliseconds)
            try await Task.sleep(for: .milliseconds(5))
        }
        running.cancel()
        await running.value
        #expect(responsesBefore.withLock { $0 } == [0])
    }

    @Test func `a restart is not a departure`() async throws {
        let (watch, cloud) = watch(LifecycleNotice(kind: .maintenance, detail: "reboot"))
        let running = Task { await watch.run() }
        clocks.advance(DepartureLimits.settleMilliseconds)
        try await Task.sleep(for: .milliseconds(50))
        running.cancel()
        await running.value
        #expect(cloud.responses.withLock { $0.isEmpty })
    }

    @Test func `the limits agree with each other`() { DepartureLimits.check() }
}
