import RaftLog
import Synchronization

/// The metrics of a ``RaftHost`` since it started.
package struct RaftHostMetrics: Hashable, Sendable {
    /// The log's own counters.
    package var log = RaftLogMetrics()
    /// The duration of each sync of the log.
    package var syncLatency = LatencyCounts()
    /// From a proposal's arrival to its commit.
    package var proposeLatency = LatencyCounts()
    package var messagesDropped: UInt64 = 0
    package var messagesMalformed: UInt64 = 0
    package var requestsRefused: UInt64 = 0
    /// Queries served under a leader lease, bypassing the event loop.
    package var leaseReads: UInt64 = 0
    /// Comparisons of replicas that this node has led, and the differing replicas they found.
    package var comparisons: UInt64 = 0
    package var differences: UInt64 = 0
    /// Replicas of this node that were rebuilt.
    package var rebuilds: UInt64 = 0
    /// The disk's free space at the last measurement; `nil` if unknown.
    package var diskSpace: HostDiskSpace.Reading?
}

/// Collects ``RaftHostMetrics`` from any thread.
final class HostCounters: Sendable {
    private let state = Mutex(RaftHostMetrics())
    private let leaseReads = Atomic<UInt64>(0)

    var value: RaftHostMetrics {
        var value = state.withLock { $0 }
        value.leaseReads = leaseReads.load(ordering: .relaxed)
        return value
    }

    func add(_ report: LogLane.Report) {
        state.withLock { state in
            state.log = report.metrics
            if let micros = report.syncMicroseconds { state.syncLatency.add(microseconds: micros) }
        }
    }

    func add(commitMicroseconds: [UInt64]) {
        state.withLock { state in
            for micros in commitMicroseconds { state.proposeLatency.add(microseconds: micros) }
        }
    }

    func set(_ diskSpace: HostDiskSpace.Reading?) { state.withLock { $0.diskSpace = diskSpace } }
    func messageWasDropped() { state.withLock { $0.messagesDropped += 1 } }
    func messageWasMalformed() { state.withLock { $0.messagesMalformed += 1 } }
    func requestWasRefused() { state.withLock { $0.requestsRefused += 1 } }
    func replicaWasRebuilt() { state.withLock { $0.rebuilds += 1 } }
    func comparisonWasLed(differences: Int) {
        state.withLock {
            $0.comparisons += 1
            $0.differences += UInt64(differences)
        }
    }
    func readUsedLease() { leaseReads.wrappingAdd(1, ordering: .relaxed) }
}
