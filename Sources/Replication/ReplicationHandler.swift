import Core
import Delivery
import HTTPServer
import Messages
import ObjectStore
import S3
import S3Client
import Synchronization

/// Applies the changes of replicated buckets to the buckets of one target.
package final class ReplicationHandler: ChangeHandler {
    package let batchMax = 1
    package let concurrencyMax: Int

    private let connection: TargetConnection
    private let objects: ObjectService
    private let log: ChangeLog
    private let shares: TransferShares
    /// By remote bucket.
    private let known = Mutex<[String: (facts: DestinationFacts, expiry: ContinuousClock.Instant)]>(
        [:])

    /// Sends no request.
    package init(_ target: TargetDefinition, objects: ObjectService, log: ChangeLog)
        throws(InvalidTarget)
    {
        let settings = try S3TargetSettings(target)
        concurrencyMax = max(4, settings.streams(upTo: ReplicationLimits.changes))
        connection = TargetConnection(settings)
        shares = TransferShares(gatewayBytes: objects.memoryUsage.limitBytes, settings)
        self.objects = objects
        self.log = log
    }

    package func deliver(
        _ records: [ProtoChangeRecord], of consumer: ProtoConsumer, timeline: UInt64
    ) async -> [DeliveryOutcome] {
        var outcomes: [DeliveryOutcome] = []
        for record in records {
            do {
                let remote = try await deliver(record, of: consumer)
                outcomes.append(.delivered(remoteVersion: remote))
            } catch {
                switch ReplicationError(error) {
                case .refused(let reason): outcomes.append(.refused(reason))
                case .failed(let reason):
                    known.withLock { $0[consumer.spec.destination] = nil }
                    outcomes.append(.failed(reason))
                }
            }
        }
        return outcomes
    }

    /// A key that is valid but may not list the buckets passes.
    package func probe() async -> String? {
        do {
            let response = try await connection.send(
                TargetRequest(method: "GET", bucket: "", idleLimit: ReplicationLimits.brief))
            if let fault = response.fault, fault.isDenied { return fault.outage }
            _ = try response.checked(needing: "s3:ListAllMyBuckets").document(
                "ListAllMyBucketsResult")
            return nil
        } catch {
            return ReplicationError(error).reason
        }
    }

    /// The connections belong to a shared pool, which closes idle ones.
    package func close() {}

    private func deliver(_ record: ProtoChangeRecord, of consumer: ProtoConsumer) async throws
        -> String
    {
        let key = try ObjectKey(record.key)
        guard let id = VersionID(bytes: record.version) else {
            throw ObjectStoreError.invalidVersionID
        }
        let source = SourceBucket(
            consumer: consumer, options: try DestinationOptions(stored: consumer.spec.options),
            objects: objects, log: log, shares: shares)
        // First, so that a change with nothing to send does not pass for the end of an outage.
        let destination = try await destination(of: source)
        if record.kind == .delete {
            try await destination.delete(id, of: key, record: record)
            return ""
        }
        guard let version = try await source.version(id, of: key, for: record) else { return "" }
        do {
            return try await destination.replicate(version)
        } catch let error as ObjectStoreError {
            // The version may have been deleted while it was read.
            guard try await source.item(id, of: key) == nil else { throw error }
            return ""
        }
    }

    private func destination(of source: SourceBucket) async throws -> any ReplicationDestination {
        let name = source.consumer.spec.destination
        let facts = try await facts(of: name)
        try facts.check(source: source.consumer.address.bucketID, source.options)
        let bucket = StoreBucket(connection: connection, name: name)
        switch facts.store {
        case .dstorage: return PeerDestination(connection: connection, bucket: name)
        case .minIO: return MinIODestination(bucket: bucket, source: source)
        case .other: return PlainDestination(bucket: bucket, source: source)
        }
    }

    private func facts(of bucket: String) async throws -> DestinationFacts {
        if let entry = known.withLock({ $0[bucket] }), entry.expiry > .now { return entry.facts }
        let facts = try await DestinationFacts(of: bucket, at: connection)
        known.withLock {
            if $0.count >= ReplicationLimits.buckets { $0.removeAll() }
            $0[bucket] = (facts, .now + ReplicationLimits.settingsAge)
        }
        return facts
    }
}

extension ReplicationError {
    init(_ error: any Error) {
        switch error {
        case let error as ReplicationError: self = error
        case let error as ObjectStoreError:
            let answer = S3Error(answering: error)
            let reason =
                "it cannot be read at this site: \(error.complaint?.text ?? answer.message)"
            let passes = [.slowDown, .serviceUnavailable, .internalError].contains(answer.code)
            self = passes && error.complaint?.isDamage != true ? .failed(reason) : .refused(reason)
        case is CancellationError: self = .failed("the transfer was cancelled")
        default: self = .failed("\(error)".printable)
        }
    }
}
