import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Wire

/// The dependencies shared by the services and background jobs of a running coordinator.
struct CoordinatorContext: Sendable {
    let me: NodeID
    /// The node's data directory.
    let directory: String
    let consensus: any RunningConsensus
    /// This node's in-memory copy of the system range: nodes, buckets, keys and the cluster map.
    let mirror: SystemMirror
    /// Long-polls the system range's leader for the cluster state and each node's liveness. It is
    /// unrelated to the Raft follower role.
    let follower: ClusterFollower
    /// The RPC connections to other nodes.
    let pool: WirePool
    let clocks: any Clocks
    let logger: Logger

    /// A client that routes each request to the leader of its range.
    var client: LeaderClient {
        LeaderClient(pool: pool, clocks: clocks) { [mirror] in
            mirror.state.nodes(of: .coordinator).filter { $0.membership != .left }.map(\.id)
        }
    }

    /// Queries the system range and has a second replica (a witness) confirm the response. Use it
    /// when the result decides whether data is deleted.
    func confirmedResponse(to query: ProtoSystemQuery) async throws -> ProtoSystemResponse {
        try await client.query(
            query, of: .system, deadline: pool.now + LeaderStateReader.callDeadline,
            isConfirmed: true)
    }
}
