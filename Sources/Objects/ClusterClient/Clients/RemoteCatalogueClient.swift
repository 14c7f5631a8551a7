import ClusterView
import Core
import Messages
import NIOCore
import ObjectStore
import SwiftProtobuf

/// Implements ``CatalogueClient`` over the node protocol: finds a bucket's range, and sends the
/// request to its leader.
package struct RemoteCatalogueClient: CatalogueClient {
    private let client: LeaderClient
    private let follower: ClusterFollower
    private let clocks: any Clocks

    package init(follower: ClusterFollower, clocks: any Clocks) {
        self.follower = follower
        self.client = follower.client()
        self.clocks = clocks
    }

    package func propose(
        _ command: ProtoRangeCommand, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResult {
        try await propose(command, to: try range(of: bucket), deadline)
    }

    package func query(
        _ query: ProtoRangeQuery, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResponse {
        let range = try range(of: bucket)
        if case .getObject = query.kind, let response = await client.lookUp(query, of: range) {
            return response
        }
        let isLongPoll =
            if case .listConsumers(let poll) = query.kind { poll.waitMs > 0 } else { false }
        return try await sendQuery(query, of: range, deadline, isLongPoll: isLongPoll)
    }

    package func propose(
        system command: ProtoSystemCommand, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResult {
        try await propose(command, to: .system, deadline)
    }

    package func query(
        system query: ProtoSystemQuery, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResponse {
        try await sendQuery(query, of: .system, deadline)
    }

    /// A bucket lies in one range as long as ranges do not split within buckets.
    private func range(of bucket: BucketID) throws(CatalogueClientError) -> RangeID {
        guard let range = follower.range(of: bucket) else {
            throw .unavailable("the cluster's ranges are not known yet")
        }
        return range
    }

    private func nioDeadline(_ deadline: MonotonicTime) -> NIODeadline {
        let now = clocks.monotonic.milliseconds
        let left = deadline.milliseconds > now ? deadline.milliseconds - now : 0
        return client.now + .milliseconds(Int64(left))
    }

    private func propose<Result: CatalogueResult>(
        _ command: some CatalogueCommand, to range: RangeID, _ deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> Result {
        do throws(LeaderClientError) {
            return try await client.propose(command, to: range, deadline: nioDeadline(deadline))
        } catch {
            throw CatalogueClientError(error, isCommand: true)
        }
    }

    private func sendQuery<Response: Message>(
        _ query: some Message, of range: RangeID, _ deadline: MonotonicTime,
        isLongPoll: Bool = false
    ) async throws(CatalogueClientError) -> Response {
        do throws(LeaderClientError) {
            return try await client.query(
                query, of: range, deadline: nioDeadline(deadline), isLongPoll: isLongPoll)
        } catch {
            throw CatalogueClientError(error, isCommand: false)
        }
    }
}

extension CatalogueClientError {
    fileprivate init(_ error: LeaderClientError, isCommand: Bool) {
        switch error {
        case .unavailable(let text), .overloaded(let text): self = .unavailable(.other(text))
        case .full: self = .unavailable(.coordinatorsFull)
        case .uncertain(let text): self = .uncertain(text)
        // A command whose response cannot be decoded may still have been applied.
        case .malformed(let text): self = isCommand ? .uncertain(text) : .unavailable(.other(text))
        }
    }
}
