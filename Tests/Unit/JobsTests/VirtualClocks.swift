import Core
import Synchronization

/// Time passes only by sleeping, and at once.
final class VirtualClocks: Clocks {
    private static let start: UInt64 = 1_000_000
    private let passed = Mutex<UInt64>(0)

    var elapsed: UInt64 { passed.withLock { $0 } }
    var wall: WallTime { WallTime(milliseconds: Int64(elapsed)) }
    var monotonic: MonotonicTime { MonotonicTime(milliseconds: Self.start + elapsed) }

    func sleep(for duration: Duration) async throws {
        try Task.checkCancellation()
        passed.withLock { $0 += UInt64(duration.wholeMilliseconds) }
        await Task.yield()
    }
}
