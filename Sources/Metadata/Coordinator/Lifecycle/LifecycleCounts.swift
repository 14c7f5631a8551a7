import Messages
import Synchronization

/// Counts of the actions that `LifecycleWorker` has taken, for its log and for metrics.
package struct LifecycleCounts: Equatable, Sendable {
    /// Versions and multipart uploads that were checked against the rules.
    package var examined = 0
    /// Current versions that were deleted, or replaced by a delete marker.
    package var current = 0
    package var noncurrent = 0
    /// Delete markers that were removed because no other version remained.
    package var markers = 0
    /// Multipart uploads that were aborted.
    package var uploads = 0
    /// The size of the versions that were removed permanently.
    package var bytes: UInt64 = 0
    /// Versions that were due, but were kept because of a retention or a legal hold.
    package var locked = 0
    /// Versions and uploads that were due, but changed before the command was applied.
    package var changed = 0
    package var passes = 0
    package var failures = 0

    var actions: Int { current + noncurrent + markers + uploads }

    mutating func add(_ outcome: ProtoDeleteOutcome, of action: ProtoExpiryAction) {
        bytes += outcome.removedBytes
        switch (outcome.failure, action) {
        case (.none, .current): current += 1
        case (.none, .noncurrent): noncurrent += 1
        case (.none, _): markers += 1
        case (.objectLocked, _): locked += 1
        default: changed += 1
        }
    }

    mutating func add(_ other: Self) {
        examined += other.examined
        current += other.current
        noncurrent += other.noncurrent
        markers += other.markers
        uploads += other.uploads
        bytes += other.bytes
        locked += other.locked
        changed += other.changed
        passes += other.passes
        failures += other.failures
    }
}

/// Shares `LifecycleWorker`'s progress with the code that exports metrics.
package final class LifecycleProgress: Sendable {
    package struct State: Sendable {
        /// Totals since the process started.
        package var counts = LifecycleCounts()
        /// The number of buckets with a lifecycle configuration, in the ranges that this node
        /// leads.
        package var buckets = 0
        /// How long the oldest unfinished pass has been due.
        package var backlogMilliseconds: Int64 = 0
    }

    private let shared = Mutex(State())

    package var state: State { shared.withLock { $0 } }

    func update(_ change: (inout State) -> Void) { shared.withLock { change(&$0) } }
}
