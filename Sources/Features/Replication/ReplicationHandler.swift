import AdminAPI
import Core
import Delivery
import Messages
import ObjectStore
import S3
import S3Client

/// Applies the changes of replicated buckets to the buckets of one target.
package final class ReplicationHandler: ChangeHandler {
    package let batchMax = 1
    package let concurrencyMax: Int

    private let connection: TargetConnection
    private let objects: ObjectService
    private let log: ChangeLog
    private let shares: TransferShares
    private let timeline: @Sendable () -> UInt64
    private let checked = CheckedDestinations()
    private let keys = KeyGuard()

    /// Sends no request.
    package init(
        _ target: TargetDefinition, objects: ObjectService, log: ChangeLog,
        timeline: @escaping @Sendable () -> UInt64
    ) throws(InvalidTarget) {
        let settings = try S3TargetSettings(target)
        concurrencyMax = max(4, settings.streams(upTo: ReplicationLimits.changes))
        connection = TargetConnection(settings)
        shares = TransferShares(gatewayBytes: objects.memoryUsage.limitBytes, settings)
        self.objects = objects
        self.log = log
        self.timeline = timeline
    }

    package func deliver(
        _ records: [ProtoChangeRecord], of consumer: ProtoConsumer, timeline: UInt64
    ) async -> [DeliveryOutcome] {
        var outcomes: [DeliveryOutcome] = []
        for record in records {
            var hasFailed = false
            do {
                let remote = try await deliver(record, of: consumer)
                outcomes.append(.delivered(remoteVersion: remote))
            } catch {
                switch ReplicationError(error) {
                case .refused(let reason): outcomes.append(.refused(reason))
                case .failed(let reason):
                    hasFailed = true
                    outcomes.append(.failed(reason))
                }
            }
            checked.noteDelivery(for: consumer.address, hasFailed: hasFailed)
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

    package func watch(_ consumer: ProtoConsumer) async -> String? {
        do {
            _ = try await check(try source(of: consumer), on: .idle)
            return nil
        } catch {
            return ReplicationError(error).reason
        }
    }

    /// Whether an empty queue means that the destination has everything. If it has lost replicas, a
    /// scan begins, which the caller sees in the queue's state.
    package func confirm(_ consumer: ProtoConsumer) async -> DeliveryConfirmation {
        let place = "\(consumer.spec.target):\(consumer.spec.destination)"
        do {
            let source = try source(of: consumer)
            let rules = try await source.rules()
            if rules.hasDisabled, rules.enabled.isEmpty || consumer.progress.hasSkipped_p {
                return DeliveryConfirmation(
                    .blocked,
                    reason: "a disabled rule of \(consumer.spec.bucketName) keeps changes from "
                        + "\(place): enable it, and they are sent; or remove it")
            }
            do {
                _ = try await check(source, on: .wait)
            } catch ReplicationError.refused(let reason) {
                return DeliveryConfirmation(.blocked, reason: "\(place): \(reason)")
            }
            return DeliveryConfirmation(.confirmed)
        } catch {
            return DeliveryConfirmation(
                .unreachable, reason: "\(place): \(ReplicationError(error).reason)")
        }
    }

    /// One step of `dstnode replication verify`. It changes nothing at either site.
    package func verify(_ consumer: ProtoConsumer, _ request: ReplicaVerifyRequest)
        async throws(S3Error) -> ReplicaVerifyPage
    {
        do {
            let source = try source(of: consumer)
            let bucket = StoreBucket(connection: connection, name: consumer.spec.destination)
            let facts = try await DestinationFacts(of: bucket.name, at: connection)
            try facts.check(source: consumer.address.bucketID, source.options)
            return try await ReplicaVerifier(source, bucket, store: facts.store).step(request)
        } catch {
            throw S3Error(
                .invalidRequest,
                "\(consumer.spec.bucketName) cannot be compared with \(consumer.spec.target):"
                    + "\(consumer.spec.destination): \(ReplicationError(error).reason).")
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
        let source = try source(of: consumer)
        // First, so that a change with nothing to send does not pass for the end of an outage.
        let facts = try await checked.facts(for: consumer.address) {
            try await check(source, on: .delivery)
        }
        let destination = destination(of: source, facts)
        if record.kind == .delete {
            if !record.isUnrequested {
                try await destination.delete(id, of: key, record: record)
            } else if try await destination.presence(of: id, of: key, record: record) == .present {
                throw ReplicationError.refused(
                    "it was deleted here but remains there, as the rule does not replicate "
                        + "deletions: delete it there, or name the destination "
                        + "arn:dstorage:mirror::TARGET:BUCKET, and run `dstnode replication "
                        + "retry`; to keep it there, run `dstnode replication clear`")
            }
            return ""
        }
        guard let version = try await source.version(id, of: key, for: record) else { return "" }
        let bucket = StoreBucket(connection: connection, name: consumer.spec.destination)
        do {
            return try await keys.admit(version, to: bucket, with: facts.keys) {
                try await destination.replicate(version)
            }
        } catch let error as ObjectStoreError {
            // The version may have been deleted while it was read.
            guard try await source.item(id, of: key) == nil else { throw error }
            return ""
        }
    }

    private func source(of consumer: ProtoConsumer) throws -> SourceBucket {
        SourceBucket(
            consumer: consumer, options: try DestinationOptions(stored: consumer.spec.options),
            objects: objects, log: log, shares: shares)
    }

    private func check(_ source: SourceBucket, on occasion: IdentityCheck.Occasion) async throws
        -> DestinationFacts
    {
        let facts = try await DestinationFacts(of: source.consumer.spec.destination, at: connection)
        try facts.check(source: source.consumer.address.bucketID, source.options)
        try await IdentityCheck(
            source: source, facts: facts, destination: destination(of: source, facts),
            timeline: timeline()
        ).run(on: occasion)
        return facts
    }

    private func destination(of source: SourceBucket, _ facts: DestinationFacts)
        -> any ReplicationDestination
    {
        let bucket = StoreBucket(connection: connection, name: source.consumer.spec.destination)
        switch facts.store {
        case .dstorage: return PeerDestination(connection: connection, bucket: bucket.name)
        case .minIO: return MinIODestination(bucket: bucket, source: source)
        case .other: return PlainDestination(bucket: bucket, source: source)
        }
    }
}

extension ReplicationError {
    init(_ error: any Error) {
        switch error {
        case let error as ReplicationError: self = error
        case let error as ObjectStoreError:
            let response = S3Error(storeError: error)
            let reason =
                "it cannot be read at this site: \(error.logEntry?.text ?? response.message)"
            let passes = [.slowDown, .serviceUnavailable, .internalError].contains(response.code)
            self = passes && error.logEntry?.isDamage != true ? .failed(reason) : .refused(reason)
        case is CancellationError: self = .failed("the transfer was cancelled")
        default: self = .failed("\(error)".printable)
        }
    }
}
