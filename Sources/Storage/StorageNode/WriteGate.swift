import ClusterView
import Core
import Synchronization

/// Admits or refuses chunk writes according to this node's cluster map, and counts the writes in
/// flight per partition, so that a partition can be listed for a move without missing a chunk.
///
/// One lock guards both the map and the counts. A write that an older map admitted is therefore
/// counted before any caller sees a newer map.
package final class WriteGate: Sendable {
    package enum Admission: Equatable, Sendable {
        /// The write may proceed. The caller must call ``end(_:)`` exactly once.
        case admitted
        /// The write is refused for one of these reasons:
        /// - The partition is moving or is not this node's, according to a map at least as new as
        ///   the writer's.
        /// - The write lease has expired: this node may have been marked lost, and its partitions
        ///   reassigned.
        /// - The writer's map predates a raise of the replication factor, or the last change to an
        ///   erasure-coded partition.
        case refused
        /// The partition is moving or is not this node's, but the writer has a newer map. Wait for
        /// that map, then try again.
        case behind
        case stopping
    }

    private struct State {
        var map = ClusterState()
        var inFlight: [PartitionID: Int] = [:]
        var isStopping = false
        /// When this node sent the last heartbeat that the leader responded to.
        var lastHeartbeatAckAt: MonotonicTime
        /// When this node sent the last request that confirmed its map as current.
        var mapConfirmedAt: MonotonicTime

        /// Whether the write lease has expired. The leader, whose clock may run faster, may then
        /// have seen no heartbeat for `REPAIR_DELAY` and reassigned this node's partitions, without
        /// this node's map showing it. The lease is capped because the delay may have been
        /// shortened meanwhile (decision 16).
        func isWriteLeaseExpired(_ now: MonotonicTime) -> Bool {
            let delay = UInt64(
                clamping: min(map.repairDelayMilliseconds, RepairDelay.writeLeaseMillisecondsMax))
            let lease = delay * StorageNodeLimits.writeLeasePercent / 100
            let since = min(lastHeartbeatAckAt, mapConfirmedAt).milliseconds
            return delay > 0 && now.milliseconds >= since + lease
        }
    }

    let me: NodeID
    private let clocks: any Clocks
    private let state: Mutex<State>

    package init(me: NodeID, clocks: any Clocks = SystemClocks()) {
        self.me = me
        self.clocks = clocks
        let now = clocks.monotonic
        state = Mutex(State(lastHeartbeatAckAt: now, mapConfirmedAt: now))
    }

    package var epoch: Epoch { state.withLock { $0.map.epoch } }
    package var map: ClusterState { state.withLock { $0.map } }
    var hasMap: Bool { state.withLock { $0.map.cluster != nil } }
    package var inFlightCount: Int { state.withLock { $0.inFlight.values.reduce(0, +) } }

    /// Records that the leader has responded to a heartbeat that this node sent at `time`.
    package func noteHeartbeatAck(_ time: MonotonicTime) {
        state.withLock { $0.lastHeartbeatAckAt = max($0.lastHeartbeatAckAt, time) }
    }

    /// Records that the installed map was current at `time` or later.
    package func noteMapConfirmed(_ time: MonotonicTime) {
        state.withLock { $0.mapConfirmedAt = max($0.mapConfirmedAt, time) }
    }

    /// Installs a newer map.
    package func updateMap(_ map: ClusterState) { state.withLock { $0.map = map } }

    /// Decides whether a write may begin, and counts it if so.
    ///
    /// - Parameter slot: For an erasure-coded fragment, its position in the chunk, which the map
    ///   must assign to this node.
    /// - Parameter writerEpoch: The version of the gateway's map.
    package func begin(
        _ partition: PartitionID, slot: Int? = nil, writerEpoch: Epoch
    ) -> Admission {
        let now = clocks.monotonic
        return state.withLock { state in
            if state.isStopping { return .stopping }
            if state.isWriteLeaseExpired(now) { return .refused }
            let place = state.map[partition]
            let isAtRest = place.next.isEmpty || Mutation.isOnForTest(.writeDuringMove)
            let isMine = place.nodes.contains(me) && (slot == nil || slot == place.slot(of: me))
            guard isAtRest && isMine || Mutation.isOnForTest(.skipEpochCheck) else {
                return writerEpoch > state.map.epoch ? .behind : .refused
            }
            // A fragment needs a writer that knows the partition's last change. Otherwise another
            // slot may have moved: the writer would count a fragment on the former node, and queue
            // no repair for the new one.
            let oldest =
                place.profile == nil
                ? state.map.oldestWriterEpoch(of: partition) : state.map.epoch(of: partition)
            guard writerEpoch >= oldest else { return .refused }
            state.inFlight[partition, default: 0] += 1
            return .admitted
        }
    }

    /// Begins to drop strays, the leftovers of a partition that has moved, if `isStray` holds for
    /// the current map. The drop counts as a write until ``end(_:)``, so ``fence(_:at:atMost:)``
    /// waits, and no move relies on a copy that is being dropped.
    ///
    /// - Returns: Whether the drop may proceed. Only then must the caller call ``end(_:)``.
    func beginDrop(_ partition: PartitionID, if isStray: (ClusterState) -> Bool) -> Bool {
        state.withLock { state in
            guard isStray(state.map) else { return false }
            state.inFlight[partition, default: 0] += 1
            return true
        }
    }

    package func end(_ partition: PartitionID) {
        state.withLock { state in
            let count = state.inFlight[partition, default: 0]
            precondition(count > 0, "a write ends once, after it was admitted")
            state.inFlight[partition] = count == 1 ? nil : count - 1
        }
    }

    /// Refuses all further writes.
    package func stop() { state.withLock { $0.isStopping = true } }

    /// Waits until the map has reached `epoch` and, if the partition accepts no writes here under
    /// that map, until its earlier writes have ended. A listing of such a partition is then
    /// complete.
    ///
    /// - Returns: `false` if that takes longer than `timeout`.
    package func fence(
        _ partition: PartitionID, at epoch: Epoch, atMost timeout: Duration
    ) async -> Bool {
        await wait(atMost: timeout) { state in
            let place = state.map[partition]
            let takesWrites = place.next.isEmpty && place.nodes.contains(self.me)
            return state.map.epoch >= epoch && (takesWrites || state.inFlight[partition] == nil)
        }
    }

    /// Waits until the map has reached `epoch`. Returns `false` on timeout.
    package func waitForEpoch(_ epoch: Epoch, atMost timeout: Duration) async -> Bool {
        await wait(atMost: timeout) { $0.map.epoch >= epoch }
    }

    /// Waits until no write is in flight. Returns `false` on timeout.
    package func waitForWrites(atMost timeout: Duration) async -> Bool {
        await wait(atMost: timeout) { $0.inFlight.isEmpty }
    }

    /// Polling is enough: moves are rare, and the waits take milliseconds.
    private func wait(
        atMost timeout: Duration, until condition: @Sendable (borrowing State) -> Bool
    ) async -> Bool {
        let begun = clocks.monotonic.milliseconds
        while true {
            if state.withLock({ condition($0) }) { return true }
            let waited = clocks.monotonic.milliseconds - begun
            if waited >= timeout.wholeMilliseconds || Task.isCancelled { return false }
            try? await clocks.sleep(for: .milliseconds(10))
        }
    }
}
