import Core

/// Decides on the leadership of one Raft group while this node is *stalled*: it still exchanges
/// Raft messages, but a thread or service that it needs to serve requests makes no progress (see
/// ``StallMonitor``). Times are monotonic milliseconds.
///
/// A stalled leader may still serve in part, which is better than no leader. So it steps down only
/// for a voter that accepts a transfer, and campaigns only if no other voter has won an election.
struct StalledMember {
    /// When the stall was detected, or this node last led.
    private var since: UInt64
    /// The voters that were offered leadership; `triedAt` is the time of the last offer.
    private var tried: Set<NodeID> = []
    private var triedAt: UInt64 = 0

    init(now: UInt64) { since = now }

    /// A leader may keep leading. Any other node may campaign only after a time without a leader.
    mutating func mayLead(isLeader: Bool, lastLeaderContact: UInt64?, now: UInt64) -> Bool {
        if isLeader { since = now }
        return isLeader
            || now >= max(since, lastLeaderContact ?? 0) + StallLimits.leaderlessMilliseconds
    }

    /// The next voter to try a transfer to. They are tried in turn, because a stalled one declines.
    ///
    /// - Returns: `nil` if all have been tried, until `transferPauseMilliseconds` have passed.
    mutating func successor(among candidates: [NodeID], now: UInt64) -> NodeID? {
        if now >= triedAt + StallLimits.transferPauseMilliseconds { tried = [] }
        guard let next = candidates.first(where: { !tried.contains($0) }) else { return nil }
        tried.insert(next)
        triedAt = now
        return next
    }
}
