import Core
import Synchronization

/// Checks the fragment fetches in flight a few times a second, so that none needs a timer.
final class StragglerWatch: Sendable {
    /// Reads avoid them for a moment. Writes do not: they would fall back to copies.
    let slowNodes = AvoidedNodes()
    // At most two for each stream, so the memory budget bounds them.
    private let watched = Mutex<[UInt64: FragmentFetches]>([:])
    private let lastTicket = Atomic<UInt64>(0)

    func add(_ fetches: FragmentFetches) -> UInt64 {
        let ticket = lastTicket.add(1, ordering: .relaxed).newValue
        watched.withLock { $0[ticket] = fetches }
        return ticket
    }

    func remove(_ ticket: UInt64) { watched.withLock { $0[ticket] = nil } }

    func tick(now: MonotonicTime) {
        for (_, fetches) in watched.withLock({ $0.sorted { $0.key < $1.key } }) {
            fetches.abandonStragglers(now: now)
        }
    }
}
