import ClusterView
import Core
import Messages
import NIOCore
import Wire

/// Stops a coordinator that a restore or recovery has replaced, or that is a clone of a running
/// one. It probes the seed addresses for as long as no storage node reports to this node's leader.
///
/// A restore or recovery raises the cluster's *incarnation*, and nodes that know the new one refuse
/// old coordinators anyway. But those can still form a quorum, which a gateway with a blank disk
/// would follow. So can the clone of a sole coordinator, which has no other leader to refuse it.
struct SupersessionCheck: Sendable {
    /// The record of this coordinator's cluster, with its id and incarnation.
    let proposal: FormationProposal
    /// This node's view of the cluster, as the system range's leader reports it. Not a Raft role.
    let follower: ClusterFollower
    let pool: WirePool
    let seeds: @Sendable () async -> [String]
    let clocks: any Clocks

    static let pause = Duration.seconds(2)
    /// The node stops after this many consecutive rounds that find its identity in use elsewhere.
    static let duplicatesMax = 2
    static let deadline = TimeAmount.seconds(1)

    /// Runs until cancelled.
    ///
    /// - Throws: ``CoordinatorSuperseded``, `DuplicateNode`.
    func run() async throws {
        var duplicates = 0
        while !Task.isCancelled {
            if !follower.hasStorageInService, let reason = await reasonToStop() {
                if reason is CoordinatorSuperseded { throw reason }
                // This process may have come into service and responded to its own probe.
                duplicates = follower.hasStorageInService ? 0 : duplicates + 1
                if duplicates == Self.duplicatesMax { throw reason }
            } else {
                duplicates = 0
            }
            if duplicates > 0 {
                try await clocks.sleep(for: Self.pause)
            } else {
                try await clocks.tick(every: Self.pause)
            }
        }
    }

    /// A later incarnation counts only once storage nodes report to it (`isInService`), so that a
    /// trial restore does not stop a cluster that is starting.
    private func reasonToStop() async -> (any Error)? {
        let addresses = await seeds()
        let deadline = pool.now + Self.deadline
        return await withTaskGroup(of: (any Error)?.self) { group in
            for address in addresses {
                group.addTask {
                    let response = try? await pool.call(
                        .formationProbe, address: address, ProtoProbeRequest(), deadline: deadline,
                        as: ProtoProbeReply.self)
                    guard let (peer, reply) = response.map({ ($0.peer, $0.reply) }),
                        peer.role == .coordinator, reply.isInService,
                        reply.proposal.cluster == proposal.cluster.data
                    else { return nil }
                    if reply.proposal.incarnation > proposal.incarnation ?? 0 {
                        return CoordinatorSuperseded(successor: address)
                    }
                    let isOriginal =
                        peer.node == pool.identity.node
                        && reply.proposal.incarnation == proposal.incarnation ?? 0
                    return isOriginal ? DuplicateNode(node: peer.node, address: address) : nil
                }
            }
            return await group.reduce(nil) { $0 ?? $1 }
        }
    }
}

extension ClusterFollower {
    /// Whether a storage node reports to the leader that this node follows.
    var hasStorageInService: Bool {
        guard isFresh else { return false }
        let state = state
        return state.liveness.contains { node, liveness in
            // A new leader assumes that every node is up. Only disk usage proves a real heartbeat.
            liveness.state == .up && liveness.usedBytes + liveness.freeBytes > 0
                && state.nodes[node]?.role == .storage
        }
    }
}

/// The cluster continues from a restore or recovery that this coordinator was not part of.
package struct CoordinatorSuperseded: Error, CustomStringConvertible {
    let successor: String

    package var description: String {
        "this coordinator was superseded by a restore or recovery: the cluster now runs on "
            + "\(successor). Move its data directory aside, and start it with an empty one to "
            + "join as a new coordinator"
    }
}
