import Core
import Synchronization

/// The storage nodes on which a request of this gateway has just failed. Reads and writes prefer
/// other nodes for ``ObjectStoreLimits/avoidanceDuration``, which bridges the time until the
/// cluster's health state shows the failure.
final class AvoidedNodes: Sendable {
    // Expiry times in monotonic milliseconds. At most one entry per storage node.
    private let until = Mutex<[NodeID: UInt64]>([:])
    /// Lets the common case skip the lock.
    private let isEmpty = Atomic<Bool>(true)

    /// Records that a request to the node has failed.
    func note(_ node: NodeID, now: MonotonicTime) {
        until.withLock { $0[node] = now.milliseconds + ObjectStoreLimits.avoidanceDuration }
        isEmpty.store(false, ordering: .releasing)
    }

    func current(now: MonotonicTime) -> Set<NodeID> {
        guard !isEmpty.load(ordering: .acquiring) else { return [] }
        return until.withLock { until in
            until = until.filter { $0.value > now.milliseconds }
            if until.isEmpty { isEmpty.store(true, ordering: .releasing) }
            return Set(until.keys)
        }
    }
}
