import Catalogue
import Core
import Synchronization

/// The thread-safe part of one Raft group. The rest is in ``GroupRunner``, which is confined to the
/// host's event loop and publishes its state here.
final class GroupHandle: Sendable {
    /// The group's state after the event loop last processed it.
    struct Published: Hashable, Sendable {
        /// This node leads, has applied an entry of its own term, and its replica is not
        /// *suspended*, that is, taken out of use because it is damaged or waits to be rebuilt.
        var isServing = false
        var term: UInt64 = 0
        var leader: NodeID?
        var voters: [NodeID] = []
        /// This node lags far behind the commit index, or has yet to learn it.
        var isBehind = true
    }

    let range: RangeID
    /// The group's store, with the job queue and the dedicated thread that apply entries to it.
    let lane: ApplyLane
    let fence = ReadFence()
    /// The last index of the log. On a leader it is at least every index that was ever committed.
    let lastIndex = Atomic<UInt64>(0)
    /// For metrics.
    let progress = Mutex(RaftGroupMetrics.Progress())
    private let published = Mutex(Published())

    init(range: RangeID, lane: ApplyLane) {
        self.range = range
        self.lane = lane
    }

    var store: any CatalogueStore { lane.store }

    var state: Published {
        get { published.withLock { $0 } }
        set { published.withLock { $0 = newValue } }
    }
}

/// Lets a query bypass the event loop while this node leads under a valid lease (Raft thesis
/// §6.4.1).
///
/// No other node can become leader before the lease ends. Every write acknowledged to a client was
/// therefore applied here first, and a query may read the applied state directly. The loop closes
/// the fence before a leadership transfer, which lets another node lead earlier.
final class ReadFence: Sendable {
    /// When the lease ends, in monotonic milliseconds; 0 while closed.
    private let end = Atomic<UInt64>(0)

    /// - Parameter end: When the lease ends; `nil` closes the fence.
    func setLeaseEnd(_ end: MonotonicTime?) {
        self.end.store(end?.milliseconds ?? 0, ordering: .sequentiallyConsistent)
    }

    /// Whether the lease is valid.
    ///
    /// - Parameter now: A closure, so that the clock is read after the lease's end is loaded. A
    ///   time read earlier would be stale if the thread paused in between, and an expired lease
    ///   could pass for a valid one.
    func isOpen(_ now: () -> MonotonicTime) -> Bool {
        let end = end.load(ordering: .sequentiallyConsistent)
        return end > 0 && now().milliseconds < end
    }
}
