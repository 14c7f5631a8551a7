import Core
import NIOCore

extension Consensus {
    /// The deadline for a commit that begins now: `timeout`, plus an allowance for slow log syncs.
    package func commitDeadline(_ timeout: TimeAmount) -> NIODeadline {
        let extra: UInt64 = (self as? any RunningConsensus)?.syncTime.allowanceMilliseconds ?? 0
        return now + timeout + .milliseconds(Int64(extra))
    }
}

/// The part of ``RunningConsensus`` through which the ``StallMonitor`` observes the host's threads
/// and moves leadership away from a *stalled* node, on which a thread or service makes no progress.
extension RaftHost {
    /// The reader threads, with `nil`, and each group's apply thread, with its range.
    package var threads: [(thread: DiskThread, range: RangeID?)] {
        var all: [(thread: DiskThread, range: RangeID?)] = readers.threads.map { ($0, nil) }
        for range in ranges {
            if let lane = handles[range]?.lane { all.append((lane.thread, range)) }
        }
        return all
    }

    package var logProgress: UInt64? { log.thread.progress }

    package func applyProgress(of range: RangeID) -> UInt64? { handles[range]?.lane.progress }

    package var syncTime: SyncTime { log.syncTime.withLock { $0 } }

    package var isLogSlow: Bool {
        clocks.monotonic.milliseconds < log.slowUntil.load(ordering: .relaxed)
    }

    /// Marks exactly these ranges as stalled, and offers those that this node leads to other
    /// voters.
    package func avoidLeading(_ ranges: Set<RangeID>) {
        let request = HostRequest(
            range: .system, bytes: [], deadline: .distantFuture, begun: now, done: { _ in })
        let update: @Sendable (HostLoop) -> Void = { [clocks] loop in
            let now = clocks.monotonic
            let canVote = !loop.isLogTooSlow(forSyncs: 1, now: now)
            for group in loop.groups {
                group.updateStall(ranges.contains(group.range), now: now)
                group.transferIfStalled(canVote: canVote, now: now)
            }
        }
        inbox.post(.control(request, update))
    }
}
