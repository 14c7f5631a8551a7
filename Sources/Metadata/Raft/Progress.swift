import Core
import DequeModule

/// A leader's view of one member's replication progress, with flow control as in etcd's raft. The
/// leader has one for itself too, which only tracks its durable log.
struct Progress: Hashable, Sendable {
    enum State: Hashable, Sendable {
        /// The point where the logs match is unknown, so only one append is in flight at a time.
        case probe
        /// Appends are pipelined, up to the in-flight limits (Raft thesis §10.2.2).
        case replicate
        /// The member needs entries that were compacted, so the caller is sending it a snapshot.
        case snapshot
    }

    let node: NodeID
    var isVoter: Bool
    /// The last entry known to be durable on the member.
    var match = LogIndex.zero
    /// The next entry to send. Greater than `match`.
    var next: LogIndex
    private(set) var state = State.probe
    /// While probing: an append is in flight. A heartbeat reply allows another.
    var isProbeInFlight = false
    /// The entries from `next` are not in memory, and the caller is reading them from disk.
    var isWaitingForDisk = false
    /// When the leader sent the latest message that the member replied to; `nil` before any reply.
    private(set) var ackedAt: UInt64?
    /// When the leader began to track this member. Check-quorum uses it until `ackedAt` is set.
    let since: UInt64
    /// The latest ReadIndex round that the member has acknowledged.
    private(set) var ackedRound: UInt64 = 0
    private var window = InflightWindow()
    /// `match` at the last heartbeat reply. If it has not advanced by the next, appends may be
    /// lost.
    private var matchAtHeartbeat: LogIndex?

    init(node: NodeID, isVoter: Bool, next: LogIndex, since: UInt64) {
        self.node = node
        self.isVoter = isVoter
        self.next = next
        self.since = since
    }

    /// Records the send time and ReadIndex round that a reply echoes. A reply with the `zero` stamp
    /// echoes no message of this term, so it extends no lease and confirms no read.
    mutating func acknowledge(_ stamp: RaftMessage.Stamp) {
        guard stamp.sentAt > 0 else { return }
        ackedAt = max(ackedAt ?? 0, stamp.sentAt)
        ackedRound = max(ackedRound, stamp.round)
    }

    func canSend(_ configuration: RaftConfiguration) -> Bool {
        if isWaitingForDisk { return false }
        switch state {
        case .probe: return !isProbeInFlight
        case .snapshot: return false
        case .replicate:
            return window.count < configuration.inflightAppendsMax
                && window.bytes < configuration.inflightBytesMax
        }
    }

    /// Records that an append with entries up to `last` was sent.
    mutating func sent(through last: LogIndex, bytes: Int) {
        switch state {
        case .probe: isProbeInFlight = true
        case .snapshot: break
        case .replicate:
            guard last >= next else { return }
            next = last.next
            window.add(last: last, bytes: bytes)
        }
    }

    /// Records that the member's log matches up to `index`.
    ///
    /// - Returns: Whether `match` advanced.
    mutating func matched(_ index: LogIndex) -> Bool {
        window.release(through: index)
        let didAdvance = index > match
        if didAdvance { match = index }
        if next <= match { next = match.next }
        return didAdvance
    }

    mutating func becomeReplicate() {
        guard state != .replicate else { return }
        change(to: .replicate)
        next = match.next
    }

    mutating func becomeProbe(next: LogIndex) {
        change(to: .probe)
        self.next = max(next, match.next)
    }

    mutating func becomeSnapshot() { change(to: .snapshot) }

    private mutating func change(to state: State) {
        self.state = state
        isProbeInFlight = false
        isWaitingForDisk = false
        window = InflightWindow()
    }

    /// Records a heartbeat reply. `last` is the leader's last index.
    ///
    /// - Returns: Whether to send an append, even an empty one, to detect lost messages.
    mutating func recordHeartbeatReply(last: LogIndex) -> Bool {
        defer { matchAtHeartbeat = match }
        switch state {
        case .probe:
            isProbeInFlight = false
            return true
        case .replicate: return match < last && matchAtHeartbeat == match
        case .snapshot: return false
        }
    }
}

/// The unacknowledged appends to one member, oldest first.
struct InflightWindow: Hashable, Sendable {
    private struct Item: Hashable, Sendable {
        var last: LogIndex
        var bytes: Int
    }

    private var items: Deque<Item> = []
    private(set) var bytes = 0
    var count: Int { items.count }

    mutating func add(last: LogIndex, bytes: Int) {
        items.append(Item(last: last, bytes: bytes))
        self.bytes += bytes
    }

    mutating func release(through index: LogIndex) {
        while let item = items.first, item.last <= index {
            bytes -= item.bytes
            items.removeFirst()
        }
    }
}
