import ClusterView
import Core
import Messages
import NIOCore
import Wire

/// The coordinators' current status replies, combined with this gateway's view of the cluster. The
/// status report is computed from it. It needs no quorum.
struct ClusterSurvey {
    /// The replies of the coordinators that responded.
    let replies: [ProtoStatusReply]
    /// The system leader's reply.
    let leader: ProtoStatusReply?
    /// What the leader knows of the nodes that are up, beyond their liveness.
    let details: [NodeID: ProtoNodeDetail]
    /// The best state that is known. It has no liveness if ``isStale``.
    let state: ClusterState
    /// Whether this gateway's watch is current, so that it serves requests.
    let isFresh: Bool
    /// Why the watch is not current; `nil` also before its first attempt has ended.
    var contactProblem: ContactProblem?
    /// Addresses of coordinators that ``state`` may lack.
    var addresses: [NodeID: String] = [:]
    /// Coordinators that run on a catalogue from before the last restore or recovery.
    var superseded: Set<NodeID> = []

    /// Whether neither a leader nor a current watch confirms ``state``.
    var isStale: Bool { leader == nil && !isFresh }

    /// Whether ``state`` has every change that the leader had applied when it responded.
    var isCurrent: Bool { leader.map { state.revision >= $0.state.revision } ?? false }

    var unresolvedRollback: String? {
        leader.flatMap { $0.unresolvedRollback.isEmpty ? nil : $0.unresolvedRollback }
    }

    /// - Parameter watched: The cluster's state according to this gateway's watch.
    init(_ replies: [ProtoStatusReply], watched: ClusterState, isFresh: Bool) {
        self.replies = replies
        self.isFresh = isFresh
        // A deposed leader may not know it yet.
        let leader = replies.filter(\.isSystemLeader).max {
            ($0.systemGroup?.term ?? 0) < ($1.systemGroup?.term ?? 0)
        }
        self.leader = leader
        let details = leader?.details.compactMap { one in NodeID(bytes: one.node).map { ($0, one) }
        }
        self.details = Dictionary(details ?? []) { first, _ in first }
        var state = isFresh ? watched : Self.best(watched, replies, leader)
        if let leader, !leader.liveness.isEmpty {
            // This gateway may not have found a new leader yet.
            state.apply(leader.liveness)
        } else if !isFresh {
            state.apply([ProtoNodeLiveness]())
        }
        self.state = state
    }

    private static func best(
        _ watched: ClusterState, _ replies: [ProtoStatusReply], _ leader: ProtoStatusReply?
    ) -> ClusterState {
        // After a rollback the leader's state counts although it is older.
        let offered =
            leader?.state
            ?? replies.map(\.state).filter {
                $0.revision > watched.revision || watched.nodes.isEmpty
            }
            .max { ($0.revision, $0.nodes.count) < ($1.revision, $1.nodes.count) }
        var state = ClusterState()
        guard let offered, !offered.nodes.isEmpty, state.apply(offered) else { return watched }
        return state
    }

    private static let secondRound = TimeAmount.nanoseconds(
        AdminLimits.statusDeadline.nanoseconds / 2)

    /// Asks all coordinators at once; those that do not respond in time are left out.
    static func take(_ pool: WirePool, _ follower: ClusterFollower) async -> ClusterSurvey {
        var queried = Set(follower.state.nodes(of: .coordinator).filter(\.isMember).map(\.id))
        let wasFresh = follower.isFresh
        if !wasFresh { queried.formUnion(follower.coordinators) }
        var (replies, superseded) = await collect(
            queried, pool, within: AdminLimits.statusDeadline, omitsMap: wasFresh)
        let isFresh = follower.isFresh
        if wasFresh, !isFresh {
            // The watch has failed meanwhile, so the leader's map is needed after all.
            let leaders = replies.filter(\.isSystemLeader).compactMap { NodeID(bytes: $0.node) }
            replies.removeAll(where: \.isSystemLeader)
            replies += await collect(leaders, pool, within: secondRound).replies
        }
        var survey = ClusterSurvey(replies, watched: follower.state, isFresh: isFresh)
        // The watch lags behind the leader, so it can lack a node that already reports ready.
        if isFresh, !survey.isCurrent, let revision = survey.leader?.state.revision {
            _ = await follower.wait(atMost: Duration(secondRound)) { $0.revision >= revision }
            survey = ClusterSurvey(replies, watched: follower.state, isFresh: isFresh)
        }
        // Discovery may find only some coordinators, whose replies list the others.
        let others = survey.state.nodes(of: .coordinator).filter {
            $0.membership != .left && !queried.contains($0.id)
        }
        if !survey.isFresh, !others.isEmpty {
            for node in others where follower.addresses.address(of: node.id) == nil {
                follower.addresses.set(node.address, of: node.id)
            }
            let more = await collect(others.map(\.id), pool, within: secondRound)
            replies += more.replies
            superseded.formUnion(more.superseded)
            survey = ClusterSurvey(replies, watched: follower.state, isFresh: follower.isFresh)
        }
        survey.superseded = superseded
        survey.contactProblem = follower.contactProblem
        for id in queried { survey.addresses[id] = follower.addresses.address(of: id) }
        return survey
    }

    private static func collect(
        _ nodes: some Sequence<NodeID>, _ pool: WirePool, within timeout: TimeAmount,
        omitsMap: Bool = false
    ) async -> (replies: [ProtoStatusReply], superseded: Set<NodeID>) {
        let deadline = pool.now + timeout
        return await withTaskGroup(of: (ProtoStatusReply?, NodeID?).self) { group in
            for node in nodes {
                group.addTask {
                    do throws(WireError) {
                        let reply: ProtoStatusReply = try await pool.call(
                            .status, to: node, ProtoStatusRequest.with { $0.omitsMap = omitsMap },
                            deadline: deadline)
                        return (reply, nil)
                    } catch {
                        // The report names each coordinator that did not respond.
                        return (nil, error.isPeerSuperseded ? node : nil)
                    }
                }
            }
            var replies = [ProtoStatusReply]()
            var superseded = Set<NodeID>()
            for await (reply, node) in group {
                if let reply { replies.append(reply) }
                if let node { superseded.insert(node) }
            }
            return (replies, superseded)
        }
    }
}

extension ProtoStatusReply {
    var systemGroup: ProtoGroupStatus? { groups.first { $0.range == RangeID.system.rawValue } }
}
