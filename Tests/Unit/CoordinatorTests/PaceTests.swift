import Core
import Synchronization
import Testing

@testable import Coordinator

private final class ManualClocks: Clocks {
    let now = Atomic<UInt64>(0)
    var wall: WallTime { WallTime(milliseconds: 0) }
    var monotonic: MonotonicTime { MonotonicTime(milliseconds: now.load(ordering: .relaxed)) }
}

@Suite struct PaceTests {
    @Test func `only an unchanged and quiescent cluster is idle`() {
        var pace = Pace(now: MonotonicTime(milliseconds: 0))
        func mode(
            at now: UInt64, changes: UInt64, isAlone: Bool = true, hasMap: Bool = true,
            isCalm: Bool = true
        )
            -> Pace.Mode
        {
            pace.mode(
                isAlone: isAlone, hasMap: hasMap, isQuiescent: isCalm, changeCount: changes,
                now: MonotonicTime(milliseconds: now))
        }
        #expect(mode(at: 10, changes: 0, hasMap: false) == .forming)
        #expect(mode(at: 20, changes: 0, isAlone: false, hasMap: false) == .normal)
        #expect(mode(at: 5_000, changes: 0, hasMap: false) == .normal)
        #expect(mode(at: 6_000, changes: 1) == .normal)
        #expect(mode(at: 11_000, changes: 1) == .idle)
        #expect(mode(at: 12_000, changes: 2) == .normal)
        #expect(mode(at: 99_000, changes: 2, isAlone: false) == .idle)
        #expect(mode(at: 99_500, changes: 2, isCalm: false) == .normal)
    }

    @Test func `an idle task wakes by time, by a change and by cancellation`() async throws {
        let base = ManualClocks()
        let clocks = PacedClocks(base, mode: .idle)
        func waitingTask() async -> Task<Void, any Error> {
            clocks.update(.idle)
            let task = Task { try await clocks.tick(every: .milliseconds(1)) }
            _ = await TestCluster.wait { clocks.waiterCount == 1 }
            clocks.update(.idle)
            #expect(clocks.waiterCount == 1)
            return task
        }
        let timed = await waitingTask()
        base.now.store(PacedClocks.idleMilliseconds, ordering: .relaxed)
        clocks.update(.idle)
        try await timed.value
        let changed = await waitingTask()
        clocks.noteChange()
        try await changed.value
        let cancelled = await waitingTask()
        cancelled.cancel()
        await #expect(throws: CancellationError.self) { try await cancelled.value }
    }
}
