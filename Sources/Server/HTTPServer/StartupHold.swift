import Synchronization

/// Delays clients' requests until a starting node is ready, for a limited time. Scripts written for
/// MinIO take its first response as the sign that every request will work.
final class StartupHold: Sendable {
    private let isHolding: Atomic<Bool>
    private let deadline = ContinuousClock.now + HTTPLimits.startupHold

    init(isEnabled: Bool) { isHolding = Atomic(isEnabled) }

    /// One atomic load, for every request after the start.
    var isActive: Bool { isHolding.load(ordering: .relaxed) && .now < deadline }

    func run(until isReady: () async -> Bool) async {
        while isActive, !Task.isCancelled, await !isReady() { await pause() }
        isHolding.store(false, ordering: .relaxed)
    }

    func wait() async {
        while isActive, !Task.isCancelled { await pause() }
    }

    private func pause() async { try? await Task.sleep(for: HTTPLimits.startupPollInterval) }
}
