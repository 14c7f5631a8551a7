import Core

/// One member's settings. All members of a group must agree on `electionTimeoutMilliseconds` and
/// `clockDriftPercentMax`, or a new leader could be elected while the old one's lease is valid.
package struct RaftConfiguration: Hashable, Sendable {
    package var id: NodeID
    /// A follower campaigns after 1 to 2 timeouts without a message from a leader, and refuses
    /// votes within one timeout of such a message. A leader steps down after one timeout without
    /// replies from a majority, or after up to three if it is short of CPU time itself.
    package var electionTimeoutMilliseconds: UInt64 = 1000
    package var heartbeatMilliseconds: UInt64 = 200
    /// How much slower the slowest clock may run than the fastest: a lease lasts
    /// (100 - this) % of the election timeout.
    package var clockDriftPercentMax: UInt64 = 10
    /// The most unacknowledged append messages to one follower.
    package var inflightAppendsMax = 64
    /// Bytes of entries in one append message; one entry may exceed it.
    package var appendBytesMax = 256 << 10
    /// Bytes of entries in all unacknowledged appends to one follower.
    package var inflightBytesMax = 4 << 20
    /// Bytes of entries not yet applied; beyond it, proposals are refused.
    package var unappliedBytesMax = 16 << 20
    /// Bytes of committed entries in one batch, and in all batches that the caller has yet to
    /// apply.
    package var commitBatchBytesMax = 1 << 20
    /// Bytes of entries kept in memory after they were applied, for slow followers.
    package var tailBytesMax = 4 << 20
    /// The most ReadIndex reads that may wait for confirmation; further ones are refused.
    package var pendingReadsMax = 4096

    package init(id: NodeID) { self.id = id }

    /// Traps if the settings are inconsistent, which is a programmer error.
    package func check() {
        precondition(heartbeatMilliseconds > 0)
        precondition(heartbeatMilliseconds * 3 <= electionTimeoutMilliseconds, "two may get lost")
        precondition(clockDriftPercentMax < 100, "a lease must have a positive length")
        precondition(leaseMilliseconds >= heartbeatMilliseconds * 2, "heartbeats renew the lease")
        precondition(inflightAppendsMax > 0)
        precondition(appendBytesMax > 0)
        precondition(appendBytesMax <= inflightBytesMax)
        precondition(inflightBytesMax <= unappliedBytesMax, "a window fits the follower's memory")
        precondition(commitBatchBytesMax > 0)
        precondition(
            tailBytesMax >= appendBytesMax, "a follower that keeps up is served from memory")
        precondition(pendingReadsMax > 0)
    }

    var leaseMilliseconds: UInt64 {
        electionTimeoutMilliseconds * (100 - clockDriftPercentMax) / 100
    }
}
