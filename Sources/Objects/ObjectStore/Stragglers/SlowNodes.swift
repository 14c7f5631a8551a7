import Core
import Synchronization

/// Tracks the storage nodes that this gateway has seen fall behind the others, so that reads and
/// writes can avoid them.
///
/// A *slow* node was late for a request, and others are preferred to it. A *stalled* node was so
/// late that a write went on without it, and has acknowledged no write since. Writes avoid it even
/// if they must fall back from erasure coding to copies.
final class SlowNodes: Sendable {
    private struct Record {
        let firstLateAt: UInt64
        var lateAt: UInt64
        var lateCount: Int = 0
        var stalledAt: UInt64?

        /// The node was late repeatedly, and still after it had been avoided for a while.
        var isPersistent: Bool {
            lateCount >= 3 && lateAt >= firstLateAt + ObjectStoreLimits.avoidanceDuration
        }
    }

    private struct State {
        var records: [NodeID: Record] = [:]
        var ackedAt: [NodeID: UInt64] = [:]
    }

    private let state: Mutex<State> = Mutex(State())

    func noteLate(_ node: NodeID, isStalled: Bool = false, now: MonotonicTime) {
        let now = now.milliseconds
        state.withLock { state in
            Self.expire(&state, now: now)
            var record = state.records[node] ?? Record(firstLateAt: now, lateAt: now)
            record.lateAt = now
            record.lateCount += 1
            if isStalled { record.stalledAt = now }
            state.records[node] = record
        }
    }

    func noteAck(from node: NodeID, now: MonotonicTime) {
        state.withLock { state in
            // Entries of replaced nodes would otherwise accumulate.
            if state.ackedAt.count > Limits.nodeCountMax { state.ackedAt = [:] }
            state.ackedAt[node] = now.milliseconds
            if !state.records.isEmpty { state.records[node]?.stalledAt = nil }
        }
    }

    func slow(now: MonotonicTime) -> Set<NodeID> {
        nodes(now: now) {
            now.milliseconds < $0.lateAt
                + ($0.isPersistent
                    ? ObjectStoreLimits.longAvoidanceDuration : ObjectStoreLimits.avoidanceDuration)
        }
    }

    func stalled(now: MonotonicTime) -> Set<NodeID> {
        nodes(now: now) { record in
            record.stalledAt.map { now.milliseconds < $0 + ObjectStoreLimits.avoidanceDuration }
                ?? false
        }
    }

    /// The nodes that `dstnode status` reports as slow.
    func persistentlySlow(now: MonotonicTime) -> Set<NodeID> {
        nodes(now: now, where: \.isPersistent)
    }

    /// Whether a write that has waited for the node since `start` should go on without it. A node
    /// that acknowledges other writes is merely busy, and leaving it out would only add repairs.
    ///
    /// - Parameters:
    ///   - timeout: Milliseconds without any acknowledgement.
    ///   - shortTimeout: The same for a node that has stalled recently.
    func isUnresponsive(
        _ node: NodeID, since start: UInt64, timeout: UInt64, shortTimeout: UInt64,
        now: MonotonicTime
    ) -> Bool {
        state.withLock { state in
            Self.expire(&state, now: now.milliseconds)
            let wait = state.records[node]?.stalledAt == nil ? timeout : shortTimeout
            return now.milliseconds >= max(start, state.ackedAt[node] ?? 0) + wait
        }
    }

    private func nodes(now: MonotonicTime, where matches: (Record) -> Bool) -> Set<NodeID> {
        state.withLock { state in
            if state.records.isEmpty { return [] }
            Self.expire(&state, now: now.milliseconds)
            return Set(state.records.filter { matches($0.value) }.keys)
        }
    }

    private static func expire(_ state: inout State, now: UInt64) {
        for (node, record) in state.records
        where now >= record.lateAt + ObjectStoreLimits.slowHistory {
            state.records[node] = nil
        }
    }
}
