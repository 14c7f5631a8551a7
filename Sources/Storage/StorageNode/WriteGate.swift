import ClusterView
import Core
import Synchronization

/// Decides whether a new chunk may be written here, and knows which writes are under way, so that a
/// partition can be listed for a move without missing one.
///
/// The map and the writes are looked at under one lock: a write that was admitted by an older map
/// is counted before a newer map is seen.
package final class WriteGate: Sendable {
    package enum Admission: Equatable, Sendable {
        /// Go on, and call ``end(_:)`` exactly once.
        case admitted
        /// Moving, or not this node's, by a map as new as the writer's or newer; or this node may
        /// have been given up, and what it holds by its map be others'; or the writer's map is
        /// from before the replication factor was raised, or an erasure-coded partition changed.
        case refused
        /// The writer knows a newer map: wait for it, then ask again.
        case behind
        case stopping
    }

    private struct State {
        var map = ClusterState()
        var underWay: [PartitionID: Int] = [:]
        var isStopping = false
        /// When this node sent the last heartbeat that the leader answered, and when it asked
        /// whether the map is right.
        var heardAt: MonotonicTime
        var confirmedAt: MonotonicTime

        /// Whether the leader may have missed this node for REPAIR_DELAY, by a clock that is
        /// faster, and given its partitions to others, with no word of it in the map. The
        /// delay may have been shortened meanwhile, so a long one is not relied on (decision 16).
        func mayBeGivenUp(_ now: MonotonicTime) -> Bool {
            let delay = UInt64(
                clamping: min(map.repairDelayMilliseconds, RepairDelay.writeLeaseMillisecondsMax))
            let trusted = delay * StorageNodeLimits.trustPercent / 100
            let since = min(heardAt, confirmedAt).milliseconds
            return delay > 0 && now.milliseconds >= since + trusted
        }
    }

    let me: NodeID
    private let clocks: any Clocks
    private let state: Mutex<State>

    package init(me: NodeID, clocks: any Clocks = SystemClocks()) {
        self.me = me
        self.clocks = clocks
        let now = clocks.monotonic
        state = Mutex(State(heardAt: now, confirmedAt: now))
    }

    package var epoch: Epoch { state.withLock { $0.map.epoch } }
    package var map: ClusterState { state.withLock { $0.map } }
    package var underWayCount: Int { state.withLock { $0.underWay.values.reduce(0, +) } }

    /// The leader has answered a heartbeat that this node sent at `time`.
    package func heard(_ time: MonotonicTime) {
        state.withLock { $0.heardAt = max($0.heardAt, time) }
    }

    /// The map, as it was taken last, was right at `time` or later.
    package func confirmed(_ time: MonotonicTime) {
        state.withLock { $0.confirmedAt = max($0.confirmedAt, time) }
    }

    /// A newer map has come.
    package func take(_ map: ClusterState) { state.withLock { $0.map = map } }

    /// - Parameter slot: Of a fragment: it must be this node's.
    package func begin(
        _ partition: PartitionID, slot: Int? = nil, writerEpoch: Epoch
    ) -> Admission {
        let now = clocks.monotonic
        return state.withLock { state in
            if state.isStopping { return .stopping }
            if state.mayBeGivenUp(now) { return .refused }
            let place = state.map[partition]
            let isAtRest = place.next.isEmpty || Mutation.isOn(.writeDuringMove)
            let isMine = place.nodes.contains(me) && (slot == nil || slot == place.slot(of: me))
            guard isAtRest && isMine || Mutation.isOn(.skipEpochCheck) else {
                return writerEpoch > state.map.epoch ? .behind : .refused
            }
            // Another slot may have moved: the writer would count a fragment on the former node,
            // and queue no repair for the new one.
            let oldest =
                place.profile == nil
                ? state.map.oldestWriterEpoch(of: partition) : state.map.epoch(of: partition)
            guard writerEpoch >= oldest else { return .refused }
            state.underWay[partition, default: 0] += 1
            return .admitted
        }
    }

    /// Begins to drop what is left here of a partition, if `isAway` by the map as it is now. Until
    /// ``end(_:)`` nobody counts on what is here: ``fence(_:at:atMost:)`` waits.
    func beginDrop(_ partition: PartitionID, if isAway: (ClusterState) -> Bool) -> Bool {
        state.withLock { state in
            guard isAway(state.map) else { return false }
            state.underWay[partition, default: 0] += 1
            return true
        }
    }

    package func end(_ partition: PartitionID) {
        state.withLock { state in
            let count = state.underWay[partition, default: 0]
            precondition(count > 0, "a write ends once, after it was admitted")
            state.underWay[partition] = count == 1 ? nil : count - 1
        }
    }

    /// Nothing new from here on.
    package func stop() { state.withLock { $0.isStopping = true } }

    /// Waits until the map is at `epoch` and, where the partition takes no writes by it, those that
    /// began before have ended.
    ///
    /// - Returns: `false` if that takes longer than `timeout`.
    package func fence(
        _ partition: PartitionID, at epoch: Epoch, atMost timeout: Duration
    ) async -> Bool {
        await wait(atMost: timeout) { state in
            let place = state.map[partition]
            let takesWrites = place.next.isEmpty && place.nodes.contains(self.me)
            return state.map.epoch >= epoch && (takesWrites || state.underWay[partition] == nil)
        }
    }

    /// Waits until the map is at `epoch`.
    package func reached(_ epoch: Epoch, atMost timeout: Duration) async -> Bool {
        await wait(atMost: timeout) { $0.map.epoch >= epoch }
    }

    /// Waits until no write is under way.
    package func drained(atMost timeout: Duration) async -> Bool {
        await wait(atMost: timeout) { $0.underWay.isEmpty }
    }

    /// Looks again and again: moves are rare, and what is waited for takes milliseconds.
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
