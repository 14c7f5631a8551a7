import ClusterView
import Core
import Messages
import NIOCore
import Wire

/// Reads the current cluster state from the system range's leader.
///
/// Background jobs act on `SystemMirror`, this node's in-memory copy of the system range, which may
/// lag. Before they record their work as done, they use this type to check that the cluster map has
/// not changed.
struct LeaderStateReader: Sendable {
    let consensus: any Consensus
    let mirror: SystemMirror
    let pool: WirePool
    let clocks: any Clocks

    static let callDeadline = TimeAmount.seconds(10)

    /// - Parameter state: A known state, to which the changes since its revision are applied.
    /// - Throws: If the leader does not respond.
    func state(since state: ClusterState) async throws -> ClusterState {
        let response = try await queryLeader(.with { $0.getChanges.since = state.revision })
        var newest = state
        guard newest.apply(response.changes) else {
            throw SystemMirrorError.unreadable(
                "the system range contains a record that cannot be decoded")
        }
        return newest
    }

    /// Queries the system range's leader, which may be this node.
    func queryLeader(_ query: ProtoSystemQuery) async throws -> ProtoSystemResponse {
        let outcome = await consensus.query(
            .system, try query.serializedBytes(), deadline: pool.now + Self.callDeadline)
        if case .done(let bytes) = outcome {
            return try ProtoSystemResponse(serializedBytes: bytes)
        }
        let client = LeaderClient(pool: pool, clocks: clocks) { [mirror] in
            mirror.state.nodes(of: .coordinator).map(\.id)
        }
        return try await client.query(query, of: .system, deadline: pool.now + Self.callDeadline)
    }
}
