import Core
import Logging
import NIOCore
import Synchronization
import Wire

/// Moves leadership away from a coordinator that sends Raft heartbeats but cannot serve, as when a
/// thread hangs. Once a second (a *round*), it samples a ``StallProbe`` for each component.
///
/// It runs on the event loop of the Raft groups and needs no other thread. If that loop stalls,
/// the heartbeats stop too, and the other voters hold an election.
final class StallMonitor: Sendable {
    private let consensus: any RunningConsensus
    private let logger: Logger
    private let probes = Mutex<[StallProbe]>([])
    /// The components that were stalled in the last round.
    private let names = Mutex<[String]>([])
    private let calls = Mutex<[ServerCall]>([])

    init(consensus: any RunningConsensus, logger: Logger) {
        self.consensus = consensus
        self.logger = logger
    }

    /// For operators; `nil` while nothing is stalled.
    var problem: String? {
        guard let name = names.withLock({ $0.first }) else { return nil }
        return "the coordinator is stalled (\(name)), so other coordinators lead where they can: "
            + "check its disk, CPU and open file limit, or restart it"
    }

    /// The ``problem``, once it has outlasted request timeouts. The node then fails its readiness
    /// check.
    var unreadiness: String? {
        probes.withLock { $0.contains(where: \.makesUnready) } ? problem : nil
    }

    /// Whether a query of a local replica could hang.
    var blocksReads: Bool { probes.withLock { $0.contains { $0.isReader && $0.isStalled } } }

    /// Probes until the returned task is cancelled.
    func start(_ probes: [StallProbe]) -> RepeatedTask {
        self.probes.withLock { $0 = probes }
        return consensus.eventLoop.scheduleRepeatedTask(
            initialDelay: StallLimits.interval, delay: StallLimits.interval
        ) { _ in self.round() }
    }

    /// Tracks a call to the system range's leader. During a stall it is refused once this node no
    /// longer leads, so that the caller finds the new leader before its deadline.
    func track(_ call: ServerCall) {
        calls.withLock { if $0.count < StallLimits.callsMax { $0.append(call) } }
    }

    private func round() {
        calls.withLock { $0.removeAll(where: \.isOver) }
        let allowance: TimeAmount = .milliseconds(Int64(consensus.syncTime.allowanceMilliseconds))
        let slowRounds: Int = Int(allowance.nanoseconds / StallLimits.interval.nanoseconds)
        let stalled = probes.withLock { probes in
            for index in probes.indices { probes[index].sample(slowRounds: slowRounds) }
            return probes.filter(\.isStalled)
        }
        let current = stalled.map(\.name)
        let previous = names.withLock { exchange(&$0, with: current) }
        if current.isEmpty, previous.isEmpty { return }
        let ranges = consensus.ranges.filter { range in
            stalled.contains { $0.movesLeadership && ($0.range == nil || $0.range == range) }
        }
        consensus.avoidLeading(Set(ranges))
        if current.isEmpty { return logger.notice("coordinator no longer stalled") }
        if current != previous {
            logger.warning(
                "coordinator stalled: leaving leadership to other coordinators",
                metadata: ["components": "\(current.joined(separator: ", "))"])
        }
        consensus.eventLoop.scheduleTask(in: StallLimits.refusalDelay) { self.refuseCalls() }
    }

    private func refuseCalls() {
        guard !consensus.isLeader(.system) else { return }
        for call in calls.withLock({ exchange(&$0, with: []) }) {
            call.fail(WireFailure(.unavailable, "the coordinator is stalled"))
        }
    }
}
