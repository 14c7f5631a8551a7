import ClusterView
import Core
import Messages
import NIOCore
import Wire

/// Stops a coordinator that a restore or recovery has replaced.
///
/// Nodes that know the new incarnation refuse it anyway. But old coordinators can still form a
/// quorum, which a gateway with a blank disk would follow.
struct SupersessionCheck: Sendable {
    let proposal: FormationProposal
    let follower: ClusterFollower
    let pool: WirePool
    let seeds: @Sendable () async -> [String]
    let clocks: any Clocks

    static let pause = Duration.seconds(2)
    static let deadline = TimeAmount.seconds(1)

    /// Goes on until cancelled.
    ///
    /// - Throws: ``CoordinatorSuperseded``.
    func run() async throws {
        while !Task.isCancelled {
            if !follower.hasStorageInService, let successor = await successor() {
                throw CoordinatorSuperseded(successor: successor)
            }
            try await clocks.sleep(for: Self.pause)
        }
    }

    /// A later incarnation counts only once storage nodes follow it, so that a trial restore does
    /// not stop a cluster that is starting.
    private func successor() async -> String? {
        let addresses = await seeds()
        let deadline = pool.now + Self.deadline
        return await withTaskGroup(of: String?.self) { group in
            for address in addresses {
                group.addTask {
                    let answer = try? await pool.call(
                        .formationProbe, address: address, ProtoProbeRequest(), deadline: deadline,
                        as: ProtoProbeReply.self)
                    guard let (peer, reply) = answer.map({ ($0.peer, $0.reply) }),
                        peer.role == .coordinator, reply.isInService,
                        reply.proposal.cluster == proposal.cluster.data,
                        reply.proposal.incarnation > proposal.incarnation ?? 0
                    else { return nil }
                    return address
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
            // Only a heartbeat brings figures: a new leader expects every node to be up.
            liveness.state == .up && liveness.usedBytes + liveness.freeBytes > 0
                && state.nodes[node]?.role == .storage
        }
    }
}

/// The cluster goes on from a restore or recovery that this coordinator was not part of.
package struct CoordinatorSuperseded: Error, CustomStringConvertible {
    let successor: String

    package var description: String {
        "this coordinator was superseded by a restore or recovery: the cluster now runs on "
            + "\(successor). Move its data directory aside, and start it with an empty one to "
            + "join as a new coordinator"
    }
}
