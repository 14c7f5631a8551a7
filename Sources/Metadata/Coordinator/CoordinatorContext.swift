import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Wire

/// What the services and background work of a running coordinator share.
struct CoordinatorContext: Sendable {
    let me: NodeID
    /// The node's data directory.
    let directory: String
    let consensus: any RunningConsensus
    let mirror: SystemMirror
    let follower: ClusterFollower
    let pool: WirePool
    let clocks: any Clocks
    let logger: Logger

    /// Reaches the leader of any range.
    var client: CatalogueClient {
        CatalogueClient(pool: pool, clocks: clocks) { [mirror] in
            mirror.state.nodes(of: .coordinator).filter { $0.membership != .left }.map(\.id)
        }
    }

    /// An answer of the system range on which something may be deleted.
    func confirmedAnswer(to query: ProtoSystemQuery) async throws -> ProtoSystemAnswer {
        try await client.query(
            query, of: .system, deadline: pool.now + NewestMap.callDeadline, isConfirmed: true)
    }
}
