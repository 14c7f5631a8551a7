import Catalogue
import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import SwiftProtobuf
import Synchronization
import Wire

/// Maintains the catalogue's list of nodes and tracks their liveness. It processes heartbeats,
/// registers new nodes, and marks a node lost after `REPAIR_DELAY` without a heartbeat, which makes
/// the cluster rebuild its copies elsewhere.
///
/// It acts only on the system range's leader. Liveness is kept in memory and reset in each term.
actor NodeController {
    private let consensus: any Consensus
    /// This node's in-memory copy of the system range, which holds the list of nodes.
    private let mirror: SystemMirror
    private let clocks: any Clocks
    private let logger: Logger
    /// Wakes the watches: the long polls by which other nodes receive liveness changes.
    private let changed: ChangeSignal
    private var liveness = Liveness()
    private var repairDelay = RepairDelayPlan()
    /// The term in which this node last became the leader; 0 if it never has.
    private var term: UInt64 = 0
    /// The time of the last ``tick()``, which runs several times a second on the leader.
    private var tickedAt: UInt64?
    /// The nodes with a change of their record in flight, so that each change is proposed only
    /// once.
    private var registering: Set<NodeID> = []

    static let proposeDeadline = TimeAmount.seconds(3)
    /// A coordinator is low on space with less than this many times its reserve, the free space
    /// below which it refuses new objects.
    private static let lowSpaceReserves: UInt64 = 2

    init(
        consensus: any Consensus, mirror: SystemMirror, changed: ChangeSignal, clocks: any Clocks,
        logger: Logger
    ) {
        self.consensus = consensus
        self.mirror = mirror
        self.changed = changed
        self.clocks = clocks
        self.logger = logger
    }

    /// Called when this node has become the system range's leader.
    func becameLeader(term: UInt64) {
        self.term = term
        liveness = Liveness()
        repairDelay = RepairDelayPlan()
        tickedAt = nil
        expectKnown()
        changed.raise()
    }

    /// The liveness that watches and `dstnode status` report. It may be from an earlier term.
    var livenessSnapshot: (entries: [NodeID: Liveness.Entry], version: UInt64, term: UInt64) {
        (liveness.entries, liveness.version, term)
    }

    /// The liveness on which to base decisions. `nil` if this node is not the leader, or if its
    /// liveness is from an earlier term and therefore too old to act on.
    var currentEntries: [NodeID: Liveness.Entry]? {
        get async {
            guard consensus.isLeader(.system), let group = await consensus.state(of: .system),
                group.isLeader,
                group.term == term
            else { return nil }
            return liveness.entries
        }
    }

    /// The nodes that are not known to be down or stopped. That includes a node whose first
    /// heartbeat this leader still awaits.
    var running: [ClusterState.Node] {
        mirror.state.nodes.values.filter { node in
            guard node.membership != .left else { return false }
            guard let state = liveness.entries[node.id]?.state else {
                return node.membership != .lost
            }
            return state == .up || state == .suspect
        }
    }

    /// What the cluster waits for while it is below the floor; otherwise `nil`.
    var floorProblem: String? {
        let active = consensus.featureVersion(of: .system)
        return active < FeatureVersion.floor
            ? FeatureFloor.problem(at: active, running: running) : nil
    }

    /// Whether some node that is up is halfway to becoming suspect.
    var hasLateHeartbeat: Bool {
        let now = clocks.monotonic.milliseconds
        return liveness.entries.values.contains {
            $0.state == .up && now >= $0.lastHeartbeatAt + Liveness.suspectAfterMilliseconds / 2
        }
    }

    // MARK: Heartbeats

    /// Processes a heartbeat. The status `notLeader` also serves to make the sender retry.
    func handleHeartbeat(_ request: ProtoHeartbeatRequest, from peer: PeerIdentity) async throws
        -> ProtoHeartbeatReply
    {
        guard let node = ClusterState.Node(request.node), node.id == peer.node,
            node.role == peer.role
        else { throw WireFailure(.badRequest, "a node may send heartbeats only for itself") }
        guard consensus.isLeader(.system) else {
            let leader = await consensus.state(of: .system)?.leader
            return .with {
                $0.status = .notLeader
                $0.leader = leader?.data ?? $0.leader
            }
        }
        guard mirror.state.replicationFactor > 0 else {
            // The first leader has not initialized the cluster yet.
            return .with { $0.status = .notLeader }
        }
        guard term > 0 else {
            // `becameLeader(term:)` is about to reset the liveness. It would discard this report,
            // while the sender took the response to mean that the cluster lists it.
            return .with { $0.status = .notLeader }
        }
        if request.isLeaving, await currentEntries == nil {
            // The liveness is about to be reset, and a node does not repeat an acknowledged
            // shutdown notice.
            return .with { $0.status = .notLeader }
        }
        // Compute this before registration, whose duration would look like clock skew.
        let report = report(in: request, of: node.role)
        if isNameUndecided(node, uptime: request.uptimeMs) {
            return .with { $0.status = .notLeader }
        }
        if let refusal = await register(node, request.node, isLeaving: request.isLeaving) {
            return .with {
                $0.status = .done
                $0.refusal = refusal
                $0.membership = mirror.state.nodes[node.id]?.membership ?? .unknown
            }
        }
        let before = liveness.version
        liveness.recordHeartbeat(
            node.id, report, isLeaving: request.isLeaving,
            now: clocks.monotonic.milliseconds)
        if liveness.version != before { changed.raise() }
        let drainRefusal = request.wantsDrain ? await drain(node.id) : nil
        if request.cancelsDrain { await cancelDrain(node.id) }
        let state = mirror.state
        let membership = state.nodes[node.id]?.membership ?? .member
        // Counting partitions is slow and every node sends a heartbeat each second, so count them
        // only for a node that is leaving.
        let isLeaving = request.wantsDrain || membership == .draining
        return .with {
            $0.status = .done
            $0.membership = membership
            $0.drainRefusal = drainRefusal ?? ""
            $0.partitions = isLeaving ? UInt32(state.partitionCount(of: node.id)) : 0
        }
    }

    private func report(in request: ProtoHeartbeatRequest, of role: NodeRole) -> Liveness.Report {
        var report = Liveness.Report(request)
        report.uptimeMilliseconds = request.uptimeMs
        report.clockOffsetMilliseconds =
            request.timeMs > 0 ? request.timeMs - max(0, clocks.wall.milliseconds) : nil
        if role == .storage { report.pressure = ProtoSpacePressure(storage: DiskUse(report)) }
        guard role == .coordinator else { return report }
        report.repairDelayMilliseconds = request.repairDelayMs
        report.undoWindowMilliseconds = request.hasUndoWindowMs ? request.undoWindowMs : nil
        (report.pressure, report.canEvictChunks) = (request.pressure, request.canEvictChunks)
        // All coordinators have the same reserve. One that cannot measure its free space reports 0.
        let reserve = UInt64(
            clamping: (consensus as? any RunningConsensus)?.diskSpace?.reservedBytes ?? 0)
        report.isLowOnSpace =
            request.isBelowReserve
            || request.freeBytes > 0 && request.freeBytes < reserve * Self.lowSpaceReserves
        return report
    }

    /// Starts draining a storage node whose machine is about to be terminated. It drains only if
    /// other machines have a disk for every copy and fragment; otherwise its termination is handled
    /// as a failure. A node without partitions always drains, so that it is assigned none.
    ///
    /// - Returns: Why it cannot drain yet. Each heartbeat repeats the request.
    private func drain(_ node: NodeID) async -> String? {
        let state = mirror.state
        guard let known = state.nodes[node], known.role == .storage, known.isMember,
            !registering.contains(node)
        else { return nil }
        if let shortage = state.shortage(without: state.machine(of: known)),
            state.partitionCount(of: node) > 0
        {
            return "without this machine \(shortage)"
        }
        registering.insert(node)
        defer { registering.remove(node) }
        logger.notice(
            "draining node: its machine is about to be terminated",
            metadata: ["node": "\(known.name)"])
        _ = await propose { $0.setMembership = .of(node, .draining) }
        return nil
    }

    /// Cancels the drain of a storage node that is back after a termination notice. A cloud
    /// provider may restart the same machine, or attach its disk to another one.
    private func cancelDrain(_ node: NodeID) async {
        guard let known = mirror.state.nodes[node], known.membership == .draining,
            !registering.contains(node)
        else { return }
        registering.insert(node)
        defer { registering.remove(node) }
        logger.notice(
            "drain cancelled: the node is back after a termination notice",
            metadata: ["node": "\(known.name)"])
        _ = await propose { $0.setMembership = .of(node, .member) }
    }

    /// Updates the node's catalogue record to match its heartbeat, and readmits it if it was lost.
    ///
    /// - Returns: Why the cluster refuses the node, or `nil`.
    private func register(
        _ node: ClusterState.Node, _ message: ProtoNode, isLeaving: Bool
    ) async -> String? {
        if let refusal = refusal(ofVersion: node.featureVersionMax) { return refusal }
        let known = mirror.state.nodes[node.id]
        if known?.membership == .left {
            return "node \(node.id) was removed from the cluster; a node with an empty data "
                + "directory may join instead"
        }
        if node.role == .coordinator, let known, known.address != node.address {
            // Use the new address at once: the commit that records it may need this node for its
            // quorum.
            mirror.addresses.set(node.address, of: node.id)
        }
        guard !isLeaving, !registering.contains(node.id) else { return nil }
        registering.insert(node.id)
        defer { registering.remove(node.id) }
        if known.map({ isSame($0, node) }) != true {
            if let refusal = await put(node, message) { return refusal }
            // The node was downgraded, so restart the upgrade's waiting period. The upgrade
            // controller polls, and would miss a short downgrade.
            if let known, node.featureVersionMax < known.featureVersionMax {
                await recordUpgradeReady(since: 0)
            }
        }
        if let known, known.membership == .lost {
            // A replacement may have taken its name in the meantime.
            if let refusal = await claimName(of: node) { return refusal }
            logger.notice("lost node rejoined", metadata: ["node": "\(node.name) \(node.id)"])
            let membership: ProtoMembership = known.wasDraining ? .draining : .member
            let result = await propose { $0.setMembership = .of(node.id, membership) }
            // The record of a lost gateway may have been evicted for others. Register it as a new
            // node then.
            if result?.failure == .noSuchNode { return await put(node, message) }
        }
        return nil
    }

    /// Returns why a node that supports only feature versions up to `version` is refused, or `nil`.
    nonisolated func refusal(ofVersion version: Int) -> String? {
        let active = consensus.featureVersion(of: .system)
        guard version < active else { return nil }
        return "the catalogue uses feature version \(active), and this binary supports "
            + "only up to \(version): upgrade dstnode on this node"
    }

    /// Writes into the coordinators' records since when all nodes have supported a newer feature
    /// version, or 0 if they do not. The upgrade's waiting period counts from then. The previous
    /// release keeps the field, and a coordinator that changes its binary clears it.
    func recordUpgradeReady(since time: Int64) async {
        for id in mirror.state.nodes(of: .coordinator).map(\.id) {
            guard let node = mirror.state.nodes[id], node.upgradeReadyMilliseconds != time,
                node.isMember, registering.insert(id).inserted
            else { continue }
            let result = await propose { command in
                command.putNode.node = .with {
                    $0.id = id.data
                    $0.name = node.name
                    $0.role = .coordinator
                    $0.address = node.address
                    $0.zone = node.zone
                    $0.version = node.version
                    $0.featureVersionMax = UInt32(node.featureVersionMax)
                    $0.upgradeReadyMs = time
                    $0.machine = node.machine
                    $0.disk = node.disk
                }
            }
            if let result { await mirror.waitFor(revision: result.revision) }
            registering.remove(id)
        }
    }

    private func isSame(_ known: ClusterState.Node, _ reported: ClusterState.Node) -> Bool {
        known.name == reported.name && known.zone == reported.zone
            && known.address == reported.address
            && known.capacityBytes == reported.capacityBytes && known.version == reported.version
            && known.featureVersionMax == reported.featureVersionMax
            && known.machine == reported.machine && known.disk == reported.disk
    }

    /// Writes the node's catalogue record.
    ///
    /// - Returns: Why the cluster refuses the node. `nil` on success, and also if the outcome is
    ///   unknown: the next heartbeat then tries again.
    private func put(_ node: ClusterState.Node, _ message: ProtoNode) async -> String? {
        // Below feature version 4, the catalogue would store any length.
        guard max(node.machine.utf8.count, node.disk.utf8.count) <= CatalogueLimits.textBytesMax
        else {
            return "the machine name or the DATA_PATHS entry of \(node.name) is longer than "
                + "\(CatalogueLimits.textBytesMax) bytes: shorten it"
        }
        if let refusal = await claimName(of: node) { return refusal }
        if let refusal = await claimDisk(of: node) { return refusal }
        let result = await propose { command in
            command.putNode.node = message
            command.putNode.node.membership = .member
            command.putNode.node.joinedMs = command.timeMs
        }
        switch result?.failure {
        case nil: return nil
        case .some(.none):
            logger.notice(
                "a node was registered",
                metadata: [
                    "node": "\(node.name) \(node.id)", "role": "\(node.role)",
                    "address": "\(node.address)", "zone": "\(node.zone)",
                ])
            return nil
        case .some(let failure):
            return "the catalogue refuses node \(node.name) \(node.id): "
                + failure.summary(result?.detail ?? "")
        }
    }

    /// Whether it is too early to tell if a new node's name or disk path is free. That is so while
    /// the previous owner is not down yet, and has either sent no heartbeat to this leader (as
    /// after a restore) or just lost its address to the new node. The new node then retries,
    /// because a refusal would make it exit.
    private func isNameUndecided(_ node: ClusterState.Node, uptime: UInt64) -> Bool {
        let state = mirror.state
        guard state.nodes[node.id]?.isMember != true else { return false }
        if DiskClaim(of: node, in: state, liveness.entries) == .undecided { return true }
        return state.nodes.values.contains { owner in
            guard owner.name == node.name, owner.id != node.id,
                let entry = liveness.entries[owner.id]
            else { return false }
            let isReplaced =
                owner.address == node.address && entry.state != .stopped
                && uptime < CoordinatorLimits.replacementMilliseconds
            return (!entry.isReported || isReplaced) && entry.state != .down
        }
    }

    /// Enforces that live nodes have unique names. A node with the same name that is down or
    /// stopped is marked lost, since its disk has been replaced.
    ///
    /// - Returns: Why the cluster refuses the node, or `nil`.
    private func claimName(of node: ClusterState.Node) async -> String? {
        let owners = mirror.state.nodes.values.filter {
            $0.name == node.name && $0.id != node.id
                && ($0.membership == .member || $0.membership == .draining)
        }
        for owner in owners {
            let state = liveness.entries[owner.id]?.state
            guard state == .down || state == .stopped else {
                return "NODE_ID '\(node.name)' belongs to another live node (\(owner.id) at "
                    + "\(owner.address)): give this node a unique NODE_ID, or wait until the "
                    + "other is down"
            }
            logger.notice(
                "node marked lost: it is down and a new node has taken its NODE_ID",
                metadata: ["label": "\(node.name)", "old": "\(owner.id)", "new": "\(node.id)"])
            _ = await propose { $0.setMembership = .of(owner.id, .lost) }
        }
        return nil
    }

    /// - Returns: Why the cluster refuses this disk of a machine, or `nil`.
    private func claimDisk(of node: ClusterState.Node) async -> String? {
        switch DiskClaim(of: node, in: mirror.state, liveness.entries) {
        case .refused(let reason): return reason
        case .undecided: return "the previous disk at \(node.disk) is not down yet"
        case .granted(let replaced):
            for old in replaced {
                logger.notice(
                    "disk marked lost: it is down and a new disk has taken its path",
                    metadata: ["disk": "\(node.machine):\(node.disk)", "old": "\(old)"])
                _ = await propose { $0.setMembership = .of(old, .lost) }
            }
            return nil
        }
    }

    // MARK: Failure detection

    /// Enough for all disks of one machine.
    private static let lossesPerTickMax = 64

    /// Updates the nodes' states, and marks those without a heartbeat for `REPAIR_DELAY` as lost.
    func tick() async {
        guard await currentEntries != nil else { return }
        let before = liveness.version
        expectKnown()
        let now = clocks.monotonic.milliseconds
        // Do not count a pause of this process, as on a suspended machine, as missed heartbeats.
        let gap = now - min(now, tickedAt ?? now)
        if gap >= Liveness.suspectAfterMilliseconds { liveness.discountPause(gap, now: now) }
        tickedAt = now
        liveness.tick(now: now)
        if liveness.version != before { changed.raise() }
        guard consensus.featureVersion(of: .system) >= FeatureVersion.floor else { return }
        await applyRepairDelaySetting()
        await applyUndoWindowSetting()
        await markLost(now: now)
    }

    /// Applies the coordinators' `REPAIR_DELAY` once they have all been restarted with a new value.
    private func applyRepairDelaySetting() async {
        guard let delay = RepairDelayPlan.newSetting(in: mirror.state, liveness.entries) else {
            return
        }
        let result = await propose { command in
            command.setRepairDelay = .with { ($0.delayMs, $0.configuredMs) = (delay, delay) }
        }
        guard let result, result.failure == .none else { return }
        await mirror.waitFor(revision: result.revision)
        logger.notice(
            "REPAIR_DELAY changed: all live coordinators have a new setting",
            metadata: ["value": "\(DurationText.format(.milliseconds(delay)))"])
    }

    private func applyUndoWindowSetting() async {
        guard let window = UndoWindow.newSetting(in: mirror.state, liveness.entries) else { return }
        let result = await propose { command in
            command.setUndoWindow = .with { ($0.windowMs, $0.isConfigured) = (window, true) }
        }
        guard let result, result.failure == .none else { return }
        await mirror.waitFor(revision: result.revision)
        logger.notice(
            "UNDO_WINDOW changed: all live coordinators have a new setting",
            metadata: ["value": "\(UndoWindow.format(window))"])
    }

    /// - Parameter now: The time at which the liveness was last updated.
    private func markLost(now: UInt64) async {
        let state = mirror.state
        repairDelay.observe(state, now: clocks.monotonic.milliseconds)
        guard state.repairDelayMilliseconds > 0, !Mutation.isOnForTest(.neverMarkLost) else {
            return
        }
        var changes: [ProtoSetMembership] = []
        for node in liveness.unresponsive(for: UInt64(state.repairDelayMilliseconds), now: now) {
            guard changes.count < Self.lossesPerTickMax, let known = state.nodes[node],
                known.membership == .member || known.membership == .draining,
                let lastContact = liveness.entries[node]?.lastHeartbeatAt,
                now >= lastContact + repairDelay.lostAfterMilliseconds(of: known.role, now: now)
            else { continue }
            if known.membership == .draining, state.partitionCount(of: node) == 0 {
                logger.notice(
                    "drained node removed: no heartbeat within REPAIR_DELAY",
                    metadata: ["node": "\(known.name) \(node)"])
                changes.append(.of(node, .left))
                continue
            }
            logger.warning(
                "node marked lost: no heartbeat within REPAIR_DELAY",
                metadata: ["node": "\(known.name) \(node)", "role": "\(known.role)"])
            changes.append(.of(node, .lost))
        }
        // Together, so that the loss of a machine is planned once, and not once for each disk.
        await withTaskGroup(of: Void.self) { group in
            for change in changes {
                group.addTask { _ = await self.propose { $0.setMembership = change } }
            }
        }
    }

    /// Starts tracking the registered nodes, so that one that never sends a heartbeat times out.
    private func expectKnown() {
        let now = clocks.monotonic.milliseconds
        for node in mirror.state.nodes.values where node.isMember || node.membership == .draining {
            liveness.expect(node.id, now: now)
        }
    }

    private func propose(
        _ fill: @Sendable (inout ProtoSystemCommand) -> Void
    ) async -> ProtoSystemResult? {
        await SystemProposal.propose(consensus, clocks, logger, fill)
    }
}
