import Core
import NIOCore

/// Every bound of this module, and how they relate.
package enum ClusterViewLimits {
    /// How long the leader may hold a watch open while nothing changes.
    package static let watchWaitMilliseconds: UInt32 = 1_000
    static let watchDeadline = TimeAmount.milliseconds(2_500)
    /// After a watch that timed out, while the view is stale anyway.
    static let slowWatchDeadline = TimeAmount.seconds(10)
    /// A view that the leader has not confirmed for this long is stale: gateways refuse requests,
    /// and storage nodes report not ready. Storage nodes accept writes until their write lease
    /// expires, after 90% of `REPAIR_DELAY` and at most 27 s (decision 16).
    package static let staleAfterMilliseconds: UInt64 = 5_000
    /// The least time between two writes of the high-water mark.
    package static let markSaveMilliseconds: UInt64 = 1_500
    /// The same on a disk whose process has others that save theirs promptly.
    static let lazyMarkSaveMilliseconds: UInt64 = 60_000
    static let heartbeatPause = Duration.seconds(1)
    /// A node is not ready before its first heartbeat is accepted, so it retries sooner at first.
    static let startingMilliseconds: UInt64 = 10_000
    /// For this long after its start, a node expects the coordinators to be starting too: it
    /// retries sooner, and does not warn.
    static let firstContactMilliseconds: UInt64 = 1_000
    static let heartbeatDeadline = TimeAmount.milliseconds(2_000)
    /// For the retry of a heartbeat whose reply waits for a commit.
    static let slowHeartbeatDeadline: TimeAmount = .seconds(8)
    /// How long a stopping node looks for a leader to send its shutdown notice to, and the pause
    /// between two attempts.
    static let shutdownNoticeMilliseconds: UInt64 = 2_000
    static let shutdownNoticePause = Duration.milliseconds(50)
    /// The pause between two rounds of the search for a leader. Jitter is added.
    static let retryBackoff = Backoff(from: .milliseconds(10), to: .milliseconds(250))
    /// One attempt of a command or query. It is short, so that the client moves on from a stuck
    /// leader.
    static let attemptDeadline = TimeAmount.seconds(5)
    /// After so many checks without a response from a leader, each check probes for another one.
    static let leaderChecksBeforeProbe = 3
    static let leaderCheckInterval = TimeAmount.milliseconds(150)
    /// Before a look-up within the process or in a batch is repeated as an ordinary query, which
    /// finds a new leader. No batches are sent for the pause that follows.
    static let fastLookupTimeout = TimeAmount.milliseconds(250)
    static let fastLookupPause = TimeAmount.seconds(5)
    /// Some simulation runs send every look-up as an ordinary query.
    static var batchesLookups: Bool { ProcessOverrides.limit(true, tight: false) }
    static let leaderProbeDeadline = TimeAmount.seconds(1)
    /// After a watch has timed out, only other coordinators are tried for this long. If the leader
    /// has stopped, their election ends within it; a second timeout would make the view stale.
    static let electionWaitMilliseconds: UInt64 = 800
    /// How often a node checks whether its certificate is due for renewal.
    static let renewalCheckPause = Duration.seconds(1)
    /// Between two rounds of asking for a certificate.
    static let enrolmentBackoff = Backoff(from: .milliseconds(250), to: .seconds(30))
    /// The pause after receiving a certificate that is already due for renewal, because the clocks
    /// differ.
    static let clockSkewPause = Duration.seconds(600)
    /// Coordinators asked in one round.
    static let enrolmentAddressesMax = 64
    /// Tasks that may wait in ``ClusterFollower/wait(atMost:until:)`` at the same time.
    static let waitersMax = 4_096

    /// The errors of one round of attempts that are listed in its log line.
    static let contactErrorsMax = 8
    /// The least time between two such log lines, in milliseconds.
    static let contactErrorLogMilliseconds: UInt64 = 5_000

    /// Between a starting node's attempts to join: a tenth of the time that it has waited.
    static func startingPause(after milliseconds: UInt64) -> Duration {
        .milliseconds(min(max(milliseconds / 10, 10), 200))
    }

    /// A storage node's pause after a watch that brought news. In a large cluster, it joins a burst
    /// of changes into few replies, about a thousand a second for all nodes together.
    static func watchPause(nodeCount: Int) -> Duration? {
        nodeCount > 50 ? .milliseconds(min(nodeCount, 500)) : nil
    }

    /// Multiplies the pauses of the search for a leader, for each of a process's disks.
    static func retryFactor(diskCount: Int) -> Int { min(max(1, diskCount / 4), 8) }

    /// Run once at start-up and once in a test.
    package static func check() {
        precondition(
            watchDeadline > .milliseconds(Int64(watchWaitMilliseconds)),
            "the watch deadline must exceed the time that the leader may hold a watch")
        precondition(
            staleAfterMilliseconds > UInt64(watchDeadline.nanoseconds / 1_000_000) + 1_000,
            "the staleness threshold must exceed the watch deadline by more than 1 s")
        precondition(
            shutdownNoticePause < .milliseconds(shutdownNoticeMilliseconds),
            "the shutdown notice timeout must allow a retry")
        precondition(
            retryBackoff.initial <= retryBackoff.maximum,
            "the initial retry backoff must not exceed the maximum")
        precondition(
            enrolmentBackoff.initial <= enrolmentBackoff.maximum,
            "the initial enrolment backoff must not exceed the maximum")
    }
}
