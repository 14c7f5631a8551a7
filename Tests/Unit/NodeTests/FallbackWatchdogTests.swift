import Core
import Foundation
import Synchronization
import Testing

@testable import NodeAssembly

@Suite(.timeLimit(.minutes(1))) struct FallbackWatchdogTests {
    /// Ten seconds pass with each look.
    private final class QuickClocks: Clocks {
        private let looks = Atomic<UInt64>(0)
        var wall: WallTime { WallTime(milliseconds: 0) }
        var monotonic: MonotonicTime {
            MonotonicTime(milliseconds: looks.wrappingAdd(1, ordering: .relaxed).newValue * 10_000)
        }
    }

    @Test func `a node exits when it has been unhealthy for half a minute, not sooner`() async {
        let reason = Mutex<String?>(nil)
        // What each look finds.
        let found = Mutex(["slow", "slow", nil, "dead", "dead", "dead", "dead", "too late"])
        let watchdog = FallbackWatchdog(clocks: QuickClocks()) { text in
            reason.withLock { $0 = text }
        }
        await watchdog.run { found.withLock { $0.removeFirst() } }
        #expect(reason.withLock { $0 } == "dead")
        #expect(found.withLock { $0 } == ["too late"])
    }
}
