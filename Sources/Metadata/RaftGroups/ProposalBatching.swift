import Core
import Raft

/// Decides when a leader's queued proposals enter the log.
///
/// While one batch is being committed, later proposals collect into the next batch and share its
/// messages, syncs and transaction. A proposal never waits if no batch is in flight. If commits are
/// slow, as between regions, waiting a round would cost too much, so batches are pipelined instead.
struct ProposalBatching {
    /// Proposals wait only behind a batch younger than this, and only if the previous batch
    /// committed within this time.
    static let roundMillisecondsMax: UInt64 = 8
    /// This many proposals make a full batch, which never waits.
    static let heldMax = 64

    private var inFlight: (last: LogIndex, since: MonotonicTime)?
    private var wasFast = false

    /// Whether `count` queued proposals should keep waiting.
    func holds(_ count: Int, now: MonotonicTime) -> Bool {
        guard wasFast, count < Self.heldMax, let inFlight else { return false }
        return Self.isFast(since: inFlight.since, now: now)
    }

    /// Only the oldest uncommitted batch is timed.
    mutating func proposed(through last: LogIndex, now: MonotonicTime) {
        if inFlight == nil { inFlight = (last, now) }
    }

    mutating func committed(through index: LogIndex, now: MonotonicTime) {
        guard let inFlight, index >= inFlight.last else { return }
        wasFast = Self.isFast(since: inFlight.since, now: now)
        self.inFlight = nil
    }

    /// Stops holding proposals until a batch commits quickly again.
    mutating func stopHolding() { wasFast = false }

    private static func isFast(since: MonotonicTime, now: MonotonicTime) -> Bool {
        now.milliseconds < since.milliseconds + roundMillisecondsMax
    }
}
