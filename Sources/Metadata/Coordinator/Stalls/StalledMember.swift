import Core

/// Decides on the leadership of one group while this node is stalled. Pure.
///
/// A stalled leader may still serve in part, which is better than no leader. So it gives up its
/// leadership only to a voter that takes it, and campaigns only when no other voter has won.
struct StalledMember {
    /// When the stall was detected, or this node last led.
    private var since: UInt64
    private var tried: Set<NodeID> = []
    private var triedAt: UInt64 = 0

    init(now: UInt64) { since = now }

    mutating func mayLead(isLeader: Bool, leaderHeardAt: UInt64?, now: UInt64) -> Bool {
        if isLeader { since = now }
        return isLeader
            || now >= max(since, leaderHeardAt ?? 0) + StallLimits.leaderlessMilliseconds
    }

    /// The voter to transfer to now. Each gets a turn, because a stalled one declines.
    mutating func successor(among candidates: [NodeID], now: UInt64) -> NodeID? {
        if now >= triedAt + StallLimits.transferPauseMilliseconds { tried = [] }
        guard let next = candidates.first(where: { !tried.contains($0) }) else { return nil }
        tried.insert(next)
        triedAt = now
        return next
    }
}
