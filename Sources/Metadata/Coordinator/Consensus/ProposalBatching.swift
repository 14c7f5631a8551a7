import Core
import Raft

/// Decides when a leader's queued proposals enter the log.
///
/// While one batch is being committed, later proposals collect and go as the next, sharing its
/// messages, syncs and transaction. A proposal that finds no batch in flight never waits. Where
/// commits are slow, as between regions, a round is too long to wait, and batches are pipelined.
struct ProposalBatching {
    /// Proposals wait only behind a batch younger than this, and if the one before was as fast.
    static let roundMillisecondsMax: UInt64 = 8
    /// This many proposals are a batch already.
    static let heldMax = 64

    private var inFlight: (last: LogIndex, since: MonotonicTime)?
    private var wasFast = false

    func holds(_ count: Int, now: MonotonicTime) -> Bool {
        guard wasFast, count < Self.heldMax, let inFlight else { return false }
        return Self.isFast(since: inFlight.since, now: now)
    }

    /// The oldest uncommitted batch is the one that is timed.
    mutating func proposed(through last: LogIndex, now: MonotonicTime) {
        if inFlight == nil { inFlight = (last, now) }
    }

    mutating func committed(through index: LogIndex, now: MonotonicTime) {
        guard let inFlight, index >= inFlight.last else { return }
        wasFast = Self.isFast(since: inFlight.since, now: now)
        self.inFlight = nil
    }

    /// Until the next fast round.
    mutating func stopHolding() { wasFast = false }

    private static func isFast(since: MonotonicTime, now: MonotonicTime) -> Bool {
        now.milliseconds < since.milliseconds + roundMillisecondsMax
    }
}
