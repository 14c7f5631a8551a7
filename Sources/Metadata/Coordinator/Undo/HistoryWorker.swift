import ClusterView
import Core
import Logging
import Messages
import Synchronization

/// Maintains the undo history of the ranges that this node leads: passes the cluster's window on to
/// them, expires removed versions, and evicts some when disks run short. `Housekeeper` runs it
/// between the rounds of garbage collection, which deletes the chunks that it gives up.
struct HistoryWorker: Sendable {
    /// What the worker has found, for this node's heartbeats.
    final class Report: Sendable {
        let state = Mutex<(pressure: ProtoSpacePressure, canEvictChunks: Bool)>((.none, false))
    }

    /// Pages of one range's buckets that are read per round, and commands per range and round.
    private static let pagesMax: Int = 200
    private static let commandsMax: Int = 16
    /// How long evicted chunks may take to leave the disks, and how long a write waits for that.
    private static let reclaimMilliseconds: Int64 = 20_000
    /// Rows are worth evicting for chunks once they are this fraction of the chunks' size.
    private static let notableRowDivisor: UInt64 = 64
    private static let logMilliseconds: UInt64 = 600_000

    private let context: CoordinatorContext
    private let report: Report
    private let graceMilliseconds: Int64
    /// Expiry needs a second clock, like lifecycle rules.
    private var clock: LifecycleClock
    private var plan = EvictionPlan()
    private var evictedAt: MonotonicTime?

    init(_ context: CoordinatorContext, report: Report, graceMilliseconds: Int64) {
        self.context = context
        self.report = report
        self.graceMilliseconds = graceMilliseconds
        clock = LifecycleClock(context)
    }

    /// - Parameter isCollecting: Garbage collection is behind, so the disks do not yet show the
    ///   effect of earlier evictions.
    /// - Returns: The number of rows dropped.
    mutating func round(isCollecting: Bool) async throws -> Int {
        var histories: [(range: RangeID, all: [ProtoHistory])] = []
        for range in context.consensus.ranges
        where range != .system && context.consensus.store(of: range) != nil {
            histories.append((range, try await read(range)))
        }
        let all: [ProtoHistory] = histories.flatMap(\.all)
        let pressure: EvictionPlan.Pressure = pressure(on: all)
        try await updateReport(all, hasLargeRows: pressure.rowsDisplaceChunks)
        guard context.mirror.allowsDeletion else { return 0 }
        var trim = ProtoTrimHistory()
        if !isCollecting || pressure.highest == .critical {
            trim = plan.trim(of: all, under: pressure, at: context.clocks.monotonic)
        }
        trim.graceMs = graceMilliseconds
        var count: Int = 0
        for (range, ofRange) in histories where context.consensus.isLeader(range) {
            count += await apply(trim, to: ofRange, in: range)
        }
        return count
    }

    /// Reads the local replica, and corrects its window if this node leads it.
    private func read(_ range: RangeID) async throws -> [ProtoHistory] {
        var histories: [ProtoHistory] = []
        var query = ProtoRangeQuery.with { $0.listHistories = ProtoListHistories() }
        for page in 0..<Self.pagesMax {
            let list: ProtoHistoryList = try ProtoRangeResponse(
                serializedBytes: await context.consensus.localQuery(range, query.serializedBytes())
            ).histories
            if page == 0, context.consensus.isLeader(range) {
                await correctWindow(of: range, from: list.windowMs)
            }
            histories += list.histories.filter { $0.oldestUs > 0 || $0.hasDeleted }
            guard list.hasNext else { break }
            query.listHistories.from = list.next
        }
        return histories
    }

    private func correctWindow(of range: RangeID, from stored: Int64) async {
        let state: ClusterState = context.mirror.state
        let window: Int64 = state.undoWindowMilliseconds
        guard window != stored else { return }
        if window < stored {
            // A shorter window deletes data, so a second replica must have it too.
            let query = ProtoSystemQuery.with { $0.getChanges.nodesOnly = true }
            guard let confirmed = try? await context.confirmedResponse(to: query).changes,
                confirmed.hasSettings, confirmed.settings.undoWindowMs == window
            else { return }
        }
        _ = await SystemProposal.propose(range, context.consensus, context.clocks, context.logger) {
            $0.changeHistory.clusterWindow.windowMs = window
            $0.changeHistory.clusterWindow.revision = state.revision
        }
    }

    private func updateReport(_ histories: [ProtoHistory], hasLargeRows: Bool) async throws {
        let own: ProtoSpacePressure =
            histories.isEmpty ? .none : try await context.consensus.spacePressure()
        let age: Int64 = graceMilliseconds - Self.reclaimMilliseconds / 2
        let hasChunks: Bool =
            histories.filter { $0.hasRow(olderThan: age, at: context.clocks.wall) }
            .reduce(0) { $0 + $1.chunkBytes } > EvictionPlan.sparedBytes
        let canEvict: Bool =
            context.mirror.allowsDeletion
            && (hasChunks || hasLargeRows || hasEvicted(within: UInt64(Self.reclaimMilliseconds)))
        report.state.withLock { $0 = (own, canEvict) }
    }

    private func hasEvicted(within milliseconds: UInt64) -> Bool {
        evictedAt.map { context.clocks.monotonic.milliseconds < $0.milliseconds + milliseconds }
            ?? false
    }

    /// A node that is down takes no writes, so evicting would gain nothing for it.
    private func pressure(on histories: [ProtoHistory]) -> EvictionPlan.Pressure {
        let state: ClusterState = context.follower.state
        func highest(of role: NodeRole) -> ProtoSpacePressure {
            .highest(
                state.nodes(of: role).filter(\.isMember).compactMap { state.liveness[$0.id] }
                    .filter(\.isConfirmedUp).map(\.pressure))
        }
        let coordinators = Set(state.nodes(of: .coordinator).filter(\.isMember).map(\.address))
        let rowBytes = UInt64(clamping: histories.reduce(0) { $0 + $1.catalogueBytes })
        let rowsDisplaceChunks: Bool = state.nodes(of: .storage).contains { node in
            guard coordinators.contains(node.address), let report = state.liveness[node.id] else {
                return false
            }
            return rowBytes
                > max(UInt64(EvictionPlan.sparedBytes), report.usedBytes / Self.notableRowDivisor)
        }
        return EvictionPlan.Pressure(
            storage: highest(of: .storage), coordinators: highest(of: .coordinator),
            isOneDisk: state.isOneProcess, rowsDisplaceChunks: rowsDisplaceChunks)
    }

    private mutating func apply(
        _ limits: ProtoTrimHistory, to histories: [ProtoHistory], in range: RangeID
    ) async -> Int {
        let now: WallTime = context.clocks.wall
        var trim: ProtoTrimHistory = limits
        // Without a second clock nothing expires, but eviction goes on.
        if histories.contains(where: { $0.hasExpired(at: now) }) {
            trim.timeMs = (try? await clock.now())?.milliseconds ?? 0
        }
        let evicted: [ProtoHistory] = histories.filter {
            trim.hasBytesKept && trim.bytes(of: $0) > trim.bytesKept
                && (trim.evictsRecent || $0.hasRow(olderThan: graceMilliseconds, at: now))
        }.sorted { trim.bytes(of: $0) > trim.bytes(of: $1) }
        if !evicted.isEmpty { noteEviction() }
        let expired: [ProtoHistory] = histories.filter {
            $0.hasExpired(at: WallTime(milliseconds: trim.timeMs))
        }.sorted { $0.oldestUs < $1.oldestUs }
        var count: Int = 0
        for history in (evicted + expired).prefix(Self.commandsMax)
        where context.mirror.allowsDeletion {
            let result: ProtoRangeResult? = await SystemProposal.propose(
                range, context.consensus, context.clocks, context.logger
            ) { [trim] in ($0.changeHistory.bucket, $0.changeHistory.trim) = (history.bucket, trim)
            }
            guard let result else { break }
            count += Int(result.deletedCount)
        }
        return count
    }

    private mutating func noteEviction() {
        if !hasEvicted(within: Self.logMilliseconds) {
            context.logger.warning(
                "undo history shortened: a disk has less than a quarter free; add space to keep it")
        }
        evictedAt = context.clocks.monotonic
    }
}
