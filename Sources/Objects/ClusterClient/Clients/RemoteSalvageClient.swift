import ClusterView
import Core
import Messages
import NIOCore
import ObjectStore
import Wire

/// The requests of salvage to storage nodes and range leaders, over the node protocol.
package struct RemoteSalvageClient: SalvageClient {
    private struct Refusal: Error, CustomStringConvertible {
        let description: String
    }

    private static let deadline = TimeAmount.seconds(15)

    private let pool: WirePool
    private let follower: ClusterFollower
    private let client: LeaderClient

    package init(pool: WirePool, follower: ClusterFollower) {
        self.pool = pool
        self.follower = follower
        client = follower.client()
    }

    package func chunks(
        on node: NodeID, after: ChunkID?
    ) async throws -> (chunks: [ChunkID], isTruncated: Bool) {
        let reply = try await requestOwners(node, .with { if let after { $0.after = after.data } })
        return (reply.chunks.compactMap { ChunkID(bytes: $0.chunk) }, reply.isTruncated)
    }

    package func owners(of chunks: [ChunkID], on node: NodeID) async throws -> [ChunkID: [UInt8]] {
        var records: [ChunkID: [UInt8]] = [:]
        for entry in try await requestOwners(node, .with { $0.chunks = chunks.map(\.data) }).chunks
        {
            if let chunk = ChunkID(bytes: entry.chunk) { records[chunk] = Array(entry.owner) }
        }
        return records
    }

    package func unreferenced(_ chunks: [ChunkID]) async throws -> [ChunkID] {
        let ranges = follower.state.ranges.map(\.range)
        guard !ranges.isEmpty else {
            throw Refusal(description: "the cluster's ranges are not known yet")
        }
        var request = ProtoSweepRequest.with { $0.chunks = chunks.map(\.data) }
        for range in ranges where !request.chunks.isEmpty {
            request.range = range.rawValue
            request.seenIndex =
                follower.mark?.value.positions
                .first { $0.range == range.rawValue }?.index ?? 0
            let reply: ProtoSweepReply = try await client.call(
                .unreferenced, request, leaderOf: range, deadline: client.now + Self.deadline)
            request.chunks = reply.unreferenced
        }
        return request.chunks.compactMap { ChunkID(bytes: $0) }
    }

    private func requestOwners(
        _ node: NodeID, _ request: ProtoChunkOwnersRequest
    ) async throws -> ProtoChunkOwnersReply {
        let reply = try await pool.call(
            .chunkOwners, to: node, request, deadline: pool.now + Self.deadline,
            as: ProtoChunkOwnersReply.self)
        guard reply.status == .done else {
            throw Refusal(description: reply.status.summary(reply.detail))
        }
        return reply
    }
}
