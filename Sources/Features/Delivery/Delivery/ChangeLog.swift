import Core
import Foundation
import Messages
import ObjectStore

/// The change logs of all data ranges.
///
/// A range is addressed by any bucket id in it. A consumer that is gone is reported as
/// `ObjectStoreError.noSuchBucket`.
package struct ChangeLog: Sendable {
    /// Of a long poll. The catalogue's client abandons a leader that takes 5 s to respond.
    package static let waitMillisecondsMax: UInt32 = 4_000
    private static let rangesAtOnce = 16

    private let catalogue: any CatalogueClient
    let clocks: any Clocks
    /// The first bucket id of each data range.
    let ranges: @Sendable () -> [BucketID]
    /// For each call, in addition to the wait of a long poll.
    package var timeoutMilliseconds = ObjectStoreLimits.catalogueTimeout

    package init(
        catalogue: any CatalogueClient, clocks: any Clocks,
        ranges: @escaping @Sendable () -> [BucketID]
    ) {
        self.catalogue = catalogue
        self.clocks = clocks
        self.ranges = ranges
    }

    // MARK: Consumers

    package func consumers(of bucket: BucketID) async throws(ObjectStoreError) -> [ProtoConsumer] {
        try await poll(bucket, since: 0, waitMilliseconds: 0).consumers
    }

    /// Fails if any range does not respond.
    package func allConsumers() async throws(ObjectStoreError) -> [ProtoConsumer] {
        var all: [ProtoConsumer] = []
        for result in await consumersByRange() { all += try result.get() }
        return all
    }

    /// One result for each range, in no order.
    package func consumersByRange() async -> [Result<[ProtoConsumer], ObjectStoreError>] {
        await withTaskGroup(of: Result<[ProtoConsumer], ObjectStoreError>.self) { group in
            var results: [Result<[ProtoConsumer], ObjectStoreError>] = []
            for (index, range) in ranges().enumerated() {
                if index >= Self.rangesAtOnce, let result = await group.next() {
                    results.append(result)
                }
                group.addTask {
                    do throws(ObjectStoreError) {
                        let page = try await list(ProtoListConsumers(), in: range)
                        return .success(page.consumers)
                    } catch { return .failure(error) }
                }
            }
            for await result in group { results.append(result) }
            return results
        }
    }

    /// The bucket's consumers that changed after the revision `since`. It also returns early when
    /// another bucket of the range changes, so callers must pace their polls.
    package func poll(
        _ bucket: BucketID, since: UInt64, waitMilliseconds: UInt32 = waitMillisecondsMax
    ) async throws(ObjectStoreError) -> ProtoConsumerList {
        var query = ProtoListConsumers()
        (query.bucket, query.since) = (bucket.rawValue, since)
        query.waitMs = min(waitMilliseconds, Self.waitMillisecondsMax)
        return try await list(query, in: bucket)
    }

    /// All pages, under the revision of the first, so that the next poll has any later change.
    func list(
        _ query: ProtoListConsumers, in range: BucketID
    ) async throws(ObjectStoreError) -> ProtoConsumerList {
        var all = try await runQuery(.listConsumers(query), range, wait: query.waitMs).consumers
        var next = query
        (next.waitMs, next.since) = (0, all.isFull ? 0 : query.since)
        while all.isTruncated, let last = all.consumers.last, last.created > next.afterCreated {
            next.afterCreated = last.created
            let page = try await runQuery(.listConsumers(next), range).consumers
            all.consumers += page.consumers
            all.isTruncated = page.isTruncated
        }
        return all
    }

    /// - Returns: For a scan, the number of versions that it examined.
    @discardableResult
    package func control(
        _ consumer: ProtoConsumerAddress, _ action: ProtoControlConsumer.Action
    ) async throws(ObjectStoreError) -> Int {
        let command = ProtoControlConsumer.with { ($0.consumer, $0.action) = (consumer, action) }
        return Int(try await commit(.controlConsumer(command), consumer.bucketID).deletedCount)
    }

    /// Records which destination a consumer has.
    ///
    /// - Parameter rechecks: It is another one, or has lost data, so a scan checks every replica.
    package func bind(
        _ consumer: ProtoConsumerAddress, to binding: ProtoDestinationBinding, rechecks: Bool
    ) async throws(ObjectStoreError) {
        var command = ProtoControlConsumer()
        (command.consumer, command.binding) = (consumer, binding)
        command.action = rechecks ? .recheck : .bind
        try await commit(.controlConsumer(command), consumer.bucketID)
    }

    /// Adds a watch or extends it. Too many watches are a `slowDown`.
    package func putWatch(
        _ spec: ProtoConsumerSpec, on bucket: BucketID, lifetimeMilliseconds: UInt32
    ) async throws(ObjectStoreError) {
        var command = ProtoPutWatch()
        (command.bucket, command.spec) = (bucket.rawValue, spec)
        command.lifetimeMs = lifetimeMilliseconds
        try await commit(.putWatch(command), bucket)
    }

    func setQueueLimit(
        _ bytes: UInt64, of target: String, in range: BucketID
    ) async throws(ObjectStoreError) {
        try await commit(.setQueueLimit(.with { ($0.target, $0.bytes) = (target, bytes) }), range)
    }

    // MARK: Records

    /// - Parameter failed: Reads the refused records instead of the queue.
    package func read(
        _ consumer: ProtoConsumerAddress, after sequence: UInt64 = 0,
        limit: Int = ChangeLogLimits.recordsMax, failed: Bool = false
    ) async throws(ObjectStoreError) -> ProtoChangePage {
        var query = ProtoReadChanges()
        (query.consumer, query.after) = (consumer, sequence)
        (query.limit, query.readsFailed) = (UInt32(clamping: limit), failed)
        return try await runQuery(.readChanges(query), consumer.bucketID).changes
    }

    package func acknowledge(
        _ acks: [ProtoChangeAck], of consumer: ProtoConsumerAddress
    ) async throws(ObjectStoreError) {
        guard !acks.isEmpty else { return }
        let command = ProtoAckChanges.with { ($0.consumer, $0.acks) = (consumer, acks) }
        try await commit(.ackChanges(command), consumer.bucketID)
    }

    /// - Returns: `nil` if the version no longer exists.
    package func replicationItem(
        key: Data, version: Data, of consumer: ProtoConsumerAddress
    ) async throws(ObjectStoreError) -> ProtoReplicationItem? {
        var query = ProtoGetReplicationItem()
        (query.consumer, query.key, query.version) = (consumer, key, version)
        do {
            return try await runQuery(.getReplicationItem(query), consumer.bucketID).replicationItem
        } catch {
            guard error == .noSuchVersion else { throw error }
            return nil
        }
    }

    // MARK: Calls

    private func deadline(wait: UInt32 = 0) -> MonotonicTime {
        MonotonicTime(
            milliseconds: clocks.monotonic.milliseconds + timeoutMilliseconds + UInt64(wait))
    }

    @discardableResult
    private func commit(
        _ kind: ProtoRangeCommand.OneOf_Kind, _ bucket: BucketID
    ) async throws(ObjectStoreError) -> ProtoRangeResult {
        var command = ProtoRangeCommand()
        command.id = Data(Randomness.system.identifier(CommandID.self).bytes)
        (command.timeMs, command.kind) = (clocks.wall.milliseconds, kind)
        let result: ProtoRangeResult
        do {
            result = try await catalogue.propose(command, bucket: bucket, deadline: deadline())
        } catch { throw ObjectStoreError(error) }
        if let error = ObjectStoreError(result.failure, detail: result.detail) { throw error }
        return result
    }

    private func runQuery(
        _ kind: ProtoRangeQuery.OneOf_Kind, _ bucket: BucketID, wait: UInt32 = 0
    ) async throws(ObjectStoreError) -> ProtoRangeResponse {
        let response: ProtoRangeResponse
        do {
            response = try await catalogue.query(
                .with { $0.kind = kind }, bucket: bucket, deadline: deadline(wait: wait))
        } catch { throw ObjectStoreError(error) }
        if let error = ObjectStoreError(response.failure, detail: response.detail) { throw error }
        return response
    }
}
