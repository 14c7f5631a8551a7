import Core
import Testing

@testable import ObjectStore

@Suite struct AccountLimitTests {
    /// Every timeout expires at once.
    private struct ExpiredClocks: Clocks {
        let wall = WallTime(milliseconds: 0)
        let monotonic = MonotonicTime(milliseconds: 0)
        func sleep(for duration: Duration) async throws {}
    }

    private let clocks = TestClocks()

    @Test func `a write counts until a measurement that began after its end`() {
        var ledger = QuotaLedger()
        func verdicts() -> [QuotaLedger.Verdict] {
            [10, 20, 21].map { ledger.verdict(on: $0, quota: 100) }
        }
        ledger.admit(10)
        let early = ledger.checkpoint(at: clocks.monotonic)
        ledger.settle(10)
        ledger.record(80, since: early)
        #expect(verdicts() == [.fits, .undecided, .exceeds])
        ledger.record(80, since: ledger.checkpoint(at: clocks.monotonic))
        #expect(verdicts() == [.fits, .fits, .exceeds])
    }

    @Test func `a measurement is reused only briefly, and far from the quota`() {
        var ledger = QuotaLedger()
        func isReused(for bytes: Int) -> Bool {
            let quota = QuotaLedger.reuseFreeBytesMin + 100
            return ledger.fitsWithoutMeasuring(bytes, quota: quota, at: clocks.monotonic)
        }
        #expect(!isReused(for: 1))
        ledger.record(50, since: ledger.checkpoint(at: clocks.monotonic))
        ledger.admit(10)
        ledger.settle(10)
        #expect(isReused(for: 40) && !isReused(for: 41))
        clocks.advance(by: QuotaLedger.reuseMilliseconds)
        #expect(!isReused(for: 1))
    }

    @Test func `a failed measurement admits nothing, and the next one runs`() async throws {
        let meter = QuotaMeter(clocks: clocks)
        await #expect(throws: ObjectStoreError.slowDown("down")) {
            try await meter.admit(5, quota: 10) { () throws(ObjectStoreError) in
                throw .slowDown("down")
            }
        }
        #expect(try await meter.admit(5, quota: 10) { 5 } == .fits)
    }

    @Test(arguments: [(1, 100, 7), (1, 2, 2), (10, 100, 1)])
    func `paced transfers hold only their share`(mebibytes: Int, streams: Int, fit: Int)
        async throws
    {
        let budget = MemoryBudget(bytesMax: 32 << 20, clocks: clocks)
        let share = MemoryShare(bytes: 8 << 20, clocks: ExpiredClocks())
        let transfer = PacedTransfer(share: share, streamsMax: streams, timeout: .seconds(1)) { _ in
        }
        let caller = Caller(transfer: transfer)
        var held: [MemoryBudget.Reservation] = []
        for _ in 0..<fit { held.append(try await budget.reserve(mebibytes << 20, for: caller)) }
        await #expect(throws: ObjectStoreError.slowDown(.shareInUse)) {
            try await budget.reserve(mebibytes << 20, for: caller)
        }
        held.removeLast()
        held.append(try await budget.reserve(mebibytes << 20, for: caller))
        held.append(try await budget.reserve(1, for: caller))
        withExtendedLifetime(held) { #expect(budget.usedBytes == fit * (mebibytes << 20) + 1) }
        #expect(budget.usage.refusals == 0)
    }
}
