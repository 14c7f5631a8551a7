import Testing

@testable import Core

@Suite struct SharedTicksTests {
    @Test func aTickIsTheNextMultipleOfThePeriod() {
        #expect(SharedTicks.next(after: 0, period: 250) == 250)
        #expect(SharedTicks.next(after: 249, period: 250) == 250)
        #expect(SharedTicks.next(after: 250, period: 250) == 500)
        #expect(SharedTicks.next(after: 1_900, period: 250) == 2_000)
        #expect(SharedTicks.next(after: 1_001, period: 1_000) == 2_000)
    }

    @Test func everyWaiterIsWokenEachTime() async throws {
        let ticks = SharedTicks()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for period in [1, 2, 2, 4, 4, 4] {
                group.addTask {
                    for _ in 0..<10 { try await ticks.wait(period: .milliseconds(period)) }
                }
            }
            try await group.waitForAll()
        }
        #expect(ticks.waiterCount == 0)
    }

    @Test(arguments: [false, true])
    func cancellationEndsTheWait(isWaiting: Bool) async throws {
        let ticks = SharedTicks()
        let task = Task { try await ticks.wait(period: .seconds(86_400)) }
        while isWaiting, ticks.waiterCount == 0 { try await Task.sleep(for: .milliseconds(1)) }
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
        #expect(ticks.waiterCount == 0)
    }
}
