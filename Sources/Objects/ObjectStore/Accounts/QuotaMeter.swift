import Core

/// Admits one account's writes against its quota, using a ``QuotaLedger``. Measuring the usage
/// queries every range with a bucket of the account, so concurrent writes share a measurement and
/// only one is in flight.
actor QuotaMeter {
    typealias Measure = @Sendable () async throws(ObjectStoreError) -> Int

    private let clocks: any Clocks
    private var ledger = QuotaLedger()
    private var running: Task<ObjectStoreError?, Never>?

    init(clocks: any Clocks) { self.clocks = clocks }

    /// If the bytes fit, they count against the quota until ``settle(_:)``.
    func admit(
        _ bytes: Int, quota: Int, measure: @escaping Measure
    ) async throws(ObjectStoreError) -> QuotaLedger.Verdict {
        if !ledger.fitsWithoutMeasuring(bytes, quota: quota, at: clocks.monotonic) {
            try await refresh(by: measure)
        }
        let verdict = ledger.verdict(on: bytes, quota: quota)
        if verdict == .fits { ledger.admit(bytes) }
        return verdict
    }

    func settle(_ bytes: Int) { ledger.settle(bytes) }

    /// Waits for a measurement that starts after this call: an earlier one may miss a write or a
    /// delete that has been acknowledged.
    private func refresh(by measure: @escaping Measure) async throws(ObjectStoreError) {
        _ = await running?.value
        let task = running ?? Task { await self.run(measure) }
        running = task
        if let failure = await task.value { throw failure }
    }

    private func run(_ measure: Measure) async -> ObjectStoreError? {
        defer { running = nil }
        let checkpoint = ledger.checkpoint(at: clocks.monotonic)
        do {
            let bytes = try await measure()
            ledger.record(bytes, since: checkpoint)
            return nil
        } catch {
            return error
        }
    }
}
