import ClusterView
import Core
import Logging
import Messages
import Synchronization

/// Runs the census, the check that every referenced chunk is on its replica nodes, for the ranges
/// that this node leads, one range at a time. It also reports every range's census status to
/// metrics and `cluster.status`.
final class CensusService: Sendable {
    private let context: CoordinatorContext
    /// The time between scheduled runs (`FSCK_INTERVAL`); `nil` if there are none.
    private let intervalMilliseconds: Int64?
    /// Each range's status, refreshed periodically from the local replicas.
    private let statuses = Mutex<[RangeID: ProtoCensusStatus]>([:])
    private let running = Mutex<(range: RangeID, progress: ProtoCensusProgress)?>(nil)

    init(_ context: CoordinatorContext, intervalMilliseconds: Int64?) {
        self.context = context
        self.intervalMilliseconds = intervalMilliseconds
    }

    private var ranges: [RangeID] { context.consensus.ranges.filter { $0 != .system } }

    /// For metrics; empty until all ranges have been read.
    var totals: [ProtoCensusStatus] {
        let all = statuses.withLock { Array($0.values) }
        return all.count == context.consensus.ranges.count - 1 ? all : []
    }

    /// Adds the census status to this coordinator's response to `cluster.status`.
    func describe(in reply: inout ProtoStatusReply) async {
        let ranges = Set(ranges)
        for index in reply.groups.indices {
            let range = RangeID(rawValue: reply.groups[index].range)
            guard ranges.contains(range), var status = await refresh(range) else { continue }
            if let running = running.withLock({ $0 }), running.range == range {
                status.running = running.progress
            }
            reply.groups[index].census = status
        }
    }

    func run() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.lead() }
            group.addTask {
                while true {
                    for range in self.ranges { await self.refresh(range) }
                    try await self.context.clocks.tick(every: CensusLimits.refreshPause)
                }
            }
            try await group.waitForAll()
        }
    }

    @discardableResult
    private func refresh(_ range: RangeID) async -> ProtoCensusStatus? {
        do {
            let query = ProtoRangeQuery.with { $0.getCensus = ProtoGetCensus() }
            let bytes = try await context.consensus.localQuery(range, try query.serializedBytes())
            let status = try ProtoRangeResponse(serializedBytes: bytes).census
            statuses.withLock { $0[range] = status }
            return status
        } catch {
            // The other coordinators report the range too.
            context.logger.debug(
                "cannot read the census of a range",
                metadata: ["range": "\(range)", "error": "\(error)"])
            return nil
        }
    }

    /// Runs each census that is due. The cached status may be stale, so it is read again first.
    private func lead() async throws {
        var schedules: [RangeID: CensusSchedule] = [:]
        while true {
            try await context.clocks.tick(every: CensusLimits.tick)
            for range in ranges {
                guard context.consensus.isLeader(range) else {
                    schedules[range] = nil
                    continue
                }
                var schedule =
                    schedules[range]
                    ?? CensusSchedule(
                        intervalMilliseconds: intervalMilliseconds, now: context.clocks.monotonic)
                if isDue(statuses.withLock { $0[range] } ?? ProtoCensusStatus(), by: schedule),
                    let status = await refresh(range), isDue(status, by: schedule)
                {
                    try await census(of: range, after: status, &schedule)
                }
                schedules[range] = schedule
            }
        }
    }

    private func isDue(_ status: ProtoCensusStatus, by schedule: CensusSchedule) -> Bool {
        schedule.isDue(
            status, request: context.mirror.state.censusRequest, wall: context.clocks.wall,
            now: context.clocks.monotonic, conditions: conditions(status))
    }

    private func conditions(_ status: ProtoCensusStatus) -> CensusSchedule.Conditions {
        // `follower` is this node's view of the cluster, which includes each node's liveness.
        let state = context.follower.state
        let storage = state.nodes.filter { $1.role == .storage }
        return CensusSchedule.Conditions(
            up: Set(storage.keys.filter { state.liveness[$0]?.state == .up }),
            memberships: storage.mapValues(\.membership),
            isMoving: state.allPlaces.contains { !$0.next.isEmpty },
            hasRepairs: status.repairsLeft > 0, damaged: status.damaged)
    }

    private func census(
        of range: RangeID, after before: ProtoCensusStatus, _ schedule: inout CensusSchedule
    ) async throws {
        let request = context.mirror.state.censusRequest
        var conditions = conditions(ProtoCensusStatus())
        func show(_ objects: UInt64) {
            running.withLock {
                $0 = (
                    range,
                    .with {
                        $0.request = request
                        $0.objects = objects
                    }
                )
            }
        }
        defer { running.withLock { $0 = nil } }
        do {
            var census = CensusRun(context, range: range, request: request, status: before)
            try await census.run(progress: show)
            guard let status = await refresh(range) else { throw CensusRun.Interrupted() }
            conditions.hasRepairs = status.repairsLeft > 0
            conditions.damaged = status.damaged
            schedule.completed(status, conditions, now: context.clocks.monotonic)
            log(status, of: range)
        } catch {
            try Task.checkCancellation()
            schedule.failed(now: context.clocks.monotonic)
            context.logger.info(
                "census interrupted; the range's leader will continue it",
                metadata: ["range": "\(range)", "reason": "\(error)"])
        }
    }

    private func log(_ status: ProtoCensusStatus, of range: RangeID) {
        let last = status.last
        let missing = last.nodes.reduce(0) { $0 + $1.missing }
        context.logger.log(
            level: missing > 0 || status.damaged > 0 ? .warning : last.chunks > 0 ? .info : .debug,
            "census completed",
            metadata: [
                "range": "\(range)", "chunks": "\(last.chunks)", "copies.missing": "\(missing)",
                "copies.unknown": "\(last.nodes.reduce(0) { $0 + $1.unknown })",
                "objects.damaged": "\(status.damaged)", "milliseconds": "\(last.durationMs)",
            ])
    }
}
