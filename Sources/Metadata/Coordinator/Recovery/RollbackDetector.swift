import Catalogue
import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Wire

/// Detects that the catalogue is older than storage nodes and gateways have seen, as after the
/// coordinators' directories were replaced with older copies. Acts only on the system range's
/// leader. Each node sends its *mark*, the newest committed log positions that it has seen, with
/// every *watch*, the long poll by which it follows the system range. A range whose leader lacks a
/// marked entry was rolled back.
///
/// While another coordinator has the newer catalogue, or may have it, watches are refused, so the
/// cluster serves nothing. Otherwise a new *timeline* (history of the catalogue) begins, and the
/// cluster is put on hold, which pauses all background deletion. See decision 34.
actor RollbackDetector {
    private let me: NodeID
    private let consensus: any Consensus
    private let history: any LogHistory
    /// This node's in-memory copy of the system range.
    private let mirror: SystemMirror
    /// Handles this node's own part of a comparison, without a network call.
    private let local: MarkCompareService
    private let nodes: NodeController
    private let pool: WirePool
    private let clocks: any Clocks
    private let logger: Logger

    /// The marks that this replica lacks, merged. Usually the replica is only lagging. `nil` if
    /// there is nothing to investigate.
    private var suspectMark: ProtoCatalogueMark?
    /// For each range, a log index that this replica lacked and another replica had.
    private var heldElsewhere: [UInt32: UInt64] = [:]
    /// Set while a rollback is certain and unresolved.
    private var finding: RollbackPlan.Finding?
    /// Why no new timeline could begin, although no other coordinator can have the newer catalogue.
    private var timelineBlocker: String?

    static let pause = Duration.milliseconds(250)
    static let compareDeadline = TimeAmount.seconds(1)
    private static let problemPrefix =
        "the catalogue is older than storage nodes and gateways have seen"

    init(
        me: NodeID, consensus: any Consensus, history: any LogHistory, mirror: SystemMirror,
        nodes: NodeController, pool: WirePool, clocks: any Clocks, logger: Logger
    ) {
        self.me = me
        self.consensus = consensus
        self.history = history
        self.mirror = mirror
        self.local = MarkCompareService(consensus: consensus, history: history, mirror: mirror)
        self.nodes = nodes
        self.pool = pool
        self.clocks = clocks
        self.logger = logger
    }

    /// Why requests are refused, and what to do; `nil` if they are not.
    var refusalReason: String? {
        guard let finding else { return nil }
        let state = mirror.state
        let accept = "to go on without the newer changes, run `dstnode hold set --accept-rollback`"
        if !finding.newerNodes.isEmpty {
            return
                "\(Self.problemPrefix), and \(state.names(of: finding.newerNodes)) has the newer one, so "
                + "requests are refused. Stop all coordinators and run `dstnode recover` on that "
                + "one; or, \(accept)"
        }
        if !finding.unresponsive.isEmpty {
            return
                "\(Self.problemPrefix). Requests are refused until these coordinators answer, which "
                + "may have the newer one: \(state.names(of: finding.unresponsive)). Start them; if "
                + "one exits because it is newer, run `dstnode recover` on it; or, \(accept)"
        }
        return "\(Self.problemPrefix): " + (timelineBlocker ?? "putting the cluster on hold")
    }

    /// Checks the mark of a watch against the state that the leader has just read.
    ///
    /// - Returns: The caller's next mark.
    /// - Throws: If the caller must not follow this catalogue.
    func review(
        _ seen: ProtoCatalogueMark, against changes: ProtoChanges
    ) async throws -> ProtoCatalogueMark {
        let seen = RollbackPlan.relevant(
            seen, incarnation: pool.incarnation.value, timeline: changes.timeline)
        guard seen.incarnation == pool.incarnation.value else {
            throw WireFailure(
                .forbidden, "this coordinator was superseded by a restore or recovery")
        }
        guard seen.positions.count <= consensus.ranges.count,
            seen.voters.count <= Limits.nodeCountMax,
            seen.timeline < CatalogueLimits.timelineMax
        else { throw WireFailure(.badRequest, "the catalogue mark is out of range") }
        guard let survey = await history.survey(seen.positions) else {
            throw WireFailure(.unavailable, "the node is stopping")
        }
        // The caller has seen more than this replica has. A follower may just be lagging, but a
        // range's leader has every committed entry, so there it means a rollback.
        if seen.timeline > changes.timeline || !survey.lacking.isEmpty,
            !Mutation.isOnForTest(.rollbackUndetected)
        {
            suspectMark = suspectMark.map { RollbackPlan.merged($0, seen) } ?? seen
            if seen.timeline > changes.timeline
                || survey.lacking.contains(where: consensus.isLeader)
            {
                throw WireFailure(.forbidden, refusalReason ?? Self.problemPrefix)
            }
            if finding == nil, await !isMerelyLagging(behind: seen, survey) {
                throw WireFailure(
                    .unavailable, "no coordinator that answers has what this node has seen")
            }
        }
        if let refusalReason { throw WireFailure(.forbidden, refusalReason) }
        return RollbackPlan.advanced(seen, by: survey, featureVersion: changes.featureVersion)
    }

    /// Runs until cancelled.
    func run() async throws {
        while !Task.isCancelled {
            try await clocks.tick(every: Self.pause)
            if let suspectMark { await investigate(suspectMark) }
        }
    }

    /// Abandons the newer catalogue at the operator's request (`--accept-rollback`), and removes
    /// the coordinators that may have it.
    ///
    /// - Returns: The reason for a failure; `nil` on success.
    func accept() async -> String? {
        guard let finding, let suspectMark else {
            return "the cluster is not waiting for a decision about an older catalogue"
        }
        return await beginTimeline(
            after: suspectMark, removing: finding.newerNodes.union(finding.unresponsive))
    }

    /// Asks the coordinators which of them have the mark's entries. Begins a new timeline if none
    /// can have them, and stops those that do, before the leader overwrites their logs.
    private func investigate(_ mark: ProtoCatalogueMark) async {
        guard consensus.isLeader(.system), mirror.state.cluster != nil,
            let survey = await history.survey([])
        else { return reset() }
        let coordinators = survey.voters.union(mark.voters.compactMap { NodeID(bytes: $0) }).union([
            me
        ])
        let replies = await compare(.with { $0.positions = mark.positions }, on: coordinators)
        guard let timeline = replies[me]?.timeline, suspectMark != nil else { return }
        guard mark.timeline >= timeline,
            let found = RollbackPlan.finding(
                for: mark, timeline: timeline, replies: replies, earlier: finding)
        else {
            // This may drop a mark that arrived meanwhile, but the next watch sends it again.
            return reset()
        }
        let before = refusalReason
        finding = found
        if found.newerNodes.isEmpty, found.unresponsive.isEmpty {
            timelineBlocker = await beginTimeline(after: mark, removing: [])
        }
        if let refusalReason, refusalReason != before {
            logger.error("catalogue rollback detected", metadata: ["state": "\(refusalReason)"])
        }
        let stop = ProtoCompareRequest.with {
            $0.isAheadOfLeader = true
            $0.positions = mark.positions.filter { found.ranges.contains($0.range) }
        }
        _ = await compare(stop, on: found.newerNodes.intersection(replies.keys))
    }

    /// Whether other replicas have the marked entries that this one lacks. It does not wait for the
    /// ranges' leaders, so that it does not prolong a failover.
    private func isMerelyLagging(behind mark: ProtoCatalogueMark, _ survey: LogSurvey) async -> Bool
    {
        let positions = mark.positions.filter {
            survey.lacking.contains(RangeID(rawValue: $0.range))
                && heldElsewhere[$0.range, default: 0] < $0.index
        }
        if positions.isEmpty { return true }
        let isHeld: @Sendable ([NodeID: ProtoCompareReply]) -> Bool = { replies in
            Set(replies.values.flatMap(\.present)).isSuperset(of: positions.map(\.range))
        }
        let others = survey.voters.union(mark.voters.compactMap { NodeID(bytes: $0) })
        guard isHeld(await compare(.with { $0.positions = positions }, on: others, until: isHeld))
        else { return false }
        for position in positions { heldElsewhere[position.range] = position.index }
        return true
    }

    private func reset() {
        suspectMark = nil
        finding = nil
        timelineBlocker = nil
    }

    /// - Returns: The replies of the nodes that responded.
    private func compare(
        _ request: ProtoCompareRequest, on nodes: Set<NodeID>,
        until isEnough: @Sendable ([NodeID: ProtoCompareReply]) -> Bool = { _ in false }
    ) async -> [NodeID: ProtoCompareReply] {
        let deadline = pool.now + Self.compareDeadline
        return await withTaskGroup(of: (NodeID, ProtoCompareReply?).self) { group in
            for node in nodes.sorted() {
                group.addTask { [me, local, pool] in
                    if node == me {
                        return (node, try? await local.handle(request, deadline: deadline))
                    }
                    return (
                        node, try? await pool.call(.compare, to: node, request, deadline: deadline)
                    )
                }
            }
            var replies: [NodeID: ProtoCompareReply] = [:]
            for await (node, reply) in group {
                replies[node] = reply
                if isEnough(replies) { group.cancelAll() }
            }
            return replies
        }
    }

    /// - Returns: Why the timeline did not begin, or may not have; `nil` on success.
    private func beginTimeline(after mark: ProtoCatalogueMark, removing removed: Set<NodeID>) async
        -> String?
    {
        if let problem = await nodes.floorProblem { return problem }
        let timeline = max(
            UInt64(clamping: clocks.wall.milliseconds), mark.timeline + 1, mirror.state.timeline + 1
        )
        let result = await SystemProposal.propose(consensus, clocks, logger) {
            $0.beginTimeline.timeline = timeline
            $0.beginTimeline.cause = .rollback
            $0.beginTimeline.remove = removed.sorted().map(\.data)
        }
        guard let result else { return "the system range did not confirm the hold: try again" }
        guard result.failure == .none else { return result.failure.summary(result.detail) }
        reset()
        await mirror.waitFor(revision: result.revision)
        logger.warning(
            "cluster put on hold: the catalogue was rolled back to an older copy",
            metadata: ["timeline": "\(timeline)"])
        return nil
    }
}
