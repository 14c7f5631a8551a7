import Cloud
import Core
import Logging
import Synchronization
import Testing

@testable import NodeAssembly

/// A hook that records its calls, on a clock that sleeping advances.
private final class Hook: LaunchHook, Clocks {
    private let now = Mutex<UInt64>(0)
    let calls = Mutex<[String]>([])
    private let script: @Sendable (_ seconds: UInt64) -> Result<LaunchState, CloudError>

    init(_ script: @escaping @Sendable (UInt64) -> Result<LaunchState, CloudError>) {
        self.script = script
    }

    var seconds: UInt64 { monotonic.milliseconds / 1000 }
    var wall: WallTime { WallTime(milliseconds: 0) }
    var monotonic: MonotonicTime { MonotonicTime(milliseconds: now.withLock { $0 }) }
    func sleep(for duration: Duration) { now.withLock { $0 += duration.wholeMilliseconds } }

    func state() throws(CloudError) -> LaunchState { try script(seconds).get() }
    func heartbeat() throws(CloudError) { try record("heartbeat") }
    func complete() throws(CloudError) { try record("complete") }

    private func record(_ call: String) throws(CloudError) {
        guard try state() == .waiting else { throw .refused("test", status: 400, detail: "") }
        calls.withLock { $0.append("\(call) \(seconds)") }
    }

    func run(isCaughtUp: @escaping @Sendable (UInt64) -> Bool) async -> [String] {
        await LaunchWatch(
            hook: self, blocker: { isCaughtUp(self.seconds) ? nil : "behind" }, clocks: self,
            logger: Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() })
        ).run()
        return calls.withLock { $0 }
    }
}

@Suite(.timeLimit(.minutes(1))) struct LaunchWatchTests {
    @Test func `the hook is extended until the node has stayed caught up`() async {
        let calls = await Hook { _ in .success(.waiting) }.run {
            (10...11).contains($0) || $0 >= 45
        }
        #expect(calls == ["heartbeat 20", "heartbeat 40", "complete 48"])
    }

    @Test func `a node that restarts in service sends nothing`() async {
        #expect(await Hook { _ in .success(.over("InService")) }.run { _ in true } == [])
    }

    @Test func `a hook that an operator completed is left alone`() async {
        let hook = Hook { .success($0 < 30 ? .waiting : .over("InService")) }
        #expect(await hook.run { _ in false } == ["heartbeat 20"])
    }

    @Test func `an instance that is not listed yet polls again`() async {
        let hook = Hook {
            $0 < 100 ? .failure(.notFound("group")) : .success($0 < 130 ? .pending : .waiting)
        }
        #expect(await hook.run { _ in true }.last?.hasPrefix("complete 13") == true)
    }
}
