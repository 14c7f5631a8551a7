import Testing

@testable import ObjectStore

/// Who gets memory, who waits for it, and who is refused.
@Suite struct MemoryBudgetTests {
    private static let large = 1 << 20
    private static let small = ObjectStoreLimits.smallStreamBytesMax

    private let clocks = TestClocks()
    private let budget: MemoryBudget

    /// Seven large requests, or eight of any size.
    init() { budget = MemoryBudget(bytesMax: 8 * Self.large, clocks: clocks) }

    /// Asks for memory, and returns once that waits in line.
    private func waiter(for bytes: Int) async -> Task<MemoryBudget.Reservation, any Error> {
        let count = budget.waiterCount
        let task = Task { [budget] in try await budget.reserve(bytes) }
        while budget.waiterCount == count, !Task.isCancelled { await Task.yield() }
        return task
    }

    @Test func `a brief reservation uses the small requests' share and can shrink`() async throws {
        let large = try await budget.reserve(7 * Self.large)
        let brief = try await budget.reserve(2 * Self.small, isBrief: true)
        brief.shrink(to: 10)
        brief.shrink(to: 20)
        #expect(budget.usedBytes == large.bytes + 10 && brief.bytes == 10)
    }

    @Test func `large requests leave a share to small ones`() async throws {
        var held: [MemoryBudget.Reservation] = []
        for _ in 0..<7 { held.append(try await budget.reserve(Self.large)) }
        let large = await waiter(for: Self.large)
        for _ in 0..<4 { held.append(try await budget.reserve(Self.small)) }
        #expect(budget.usedBytes == 8 * Self.large)
        let small = await waiter(for: Self.small)
        held.removeLast()
        _ = try await small.value
        #expect(budget.waiterCount == 1)
        held.removeFirst()
        _ = try await large.value
        #expect(budget.waiterCount == 0 && held.count == 9)
    }

    @Test func `freed memory goes to waiters in arrival order`() async throws {
        var held = try await budget.reserve(7 * Self.large) as MemoryBudget.Reservation?
        let first = await waiter(for: 4 * Self.large)
        let second = await waiter(for: 2 * Self.large)
        let third = await waiter(for: 4 * Self.large)
        held = nil
        var taken = try await [first.value, second.value]
        #expect(held == nil && budget.usedBytes == 6 * Self.large)
        // There would be room for this one, but it is not its turn.
        clocks.advance(by: 1)
        let fourth = await waiter(for: Self.large)
        clocks.advance(by: ObjectStoreLimits.memoryWaitTimeout - 1)
        budget.tick(now: clocks.monotonic)
        await #expect(throws: ObjectStoreError.self) { try await third.value }
        taken.append(try await fourth.value)
        #expect(budget.waiterCount == 0)
        #expect(budget.usage.refusals == 1)
        #expect(budget.usedBytes == taken.map(\.bytes).reduce(0, +))
    }

    @Test func `a cancelled waiter leaves the queue`() async throws {
        var held = try await budget.reserve(7 * Self.large) as MemoryBudget.Reservation?
        let waiter = await waiter(for: Self.large)
        waiter.cancel()
        await #expect(throws: ObjectStoreError.self) { try await waiter.value }
        #expect(budget.usage.refusals == 0)
        #expect(budget.waiterCount == 0)
        held = nil
        #expect(held == nil && budget.usedBytes == 0)
    }

    /// Large ones took all places there were.
    @Test(.timeLimit(.minutes(1)))
    func `small requests can queue however many large ones are waiting`() async throws {
        var held = [try await budget.reserve(7 * Self.large)]
        for _ in 0..<4 { held.append(try await budget.reserve(Self.small)) }
        var line: [Task<MemoryBudget.Reservation, any Error>] = []
        for _ in 0..<ObjectStoreLimits.memoryWaitersMax {
            line.append(await waiter(for: Self.large))
        }
        let small = await waiter(for: Self.small)
        held.removeLast()
        _ = try await small.value
        #expect(budget.waiterCount == line.count && held.count == 4)
        for waiter in line { waiter.cancel() }
    }

    @Test func `a request is refused at once if it can never fit or the queue is full`()
        async throws
    {
        await #expect(throws: ObjectStoreError.self) { try await budget.reserve(8 * Self.large) }
        let held = try await budget.reserve(7 * Self.large)
        var waiters: [Task<MemoryBudget.Reservation, any Error>] = []
        for _ in 0..<ObjectStoreLimits.memoryWaitersMax {
            waiters.append(await waiter(for: Self.large))
        }
        await #expect(throws: ObjectStoreError.self) { try await budget.reserve(Self.large) }
        for waiter in waiters { waiter.cancel() }
        for waiter in waiters {
            await #expect(throws: ObjectStoreError.self) { try await waiter.value }
        }
        #expect(budget.usedBytes == held.bytes)
    }
}
