import Access
import AdminServer
import Core
import Delivery
import DeliveryJobs
import Foundation
import HTTPServer
import Messages
import ObjectStore
import Replication
import S3

/// A bucket's replication configuration. The bucket's data range stores it, and no gateway caches
/// it.
extension S3Handler {
    func getBucketReplication(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess().info
        guard let document = try await replicationDocument(of: bucket) else {
            throw S3Error(.replicationConfigurationNotFound, details: [("BucketName", bucket.name)])
        }
        return .xml(200, document)
    }

    func getReplicationMetrics(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess().info
        guard try await replicationDocument(of: bucket) != nil,
            let delivery = features.delivery
        else {
            throw S3Error(.replicationConfigurationNotFound, details: [("BucketName", bucket.name)])
        }
        return try await BucketRemotes(of: bucket, request.objects, delivery, now: clocks.wall)
            .metrics(isVersion2: request.query["replication-metrics"] == "2")
    }

    func putBucketReplication(_ request: S3Request) async throws -> Reply {
        let sent = try await settings(of: request, bytesMax: ReplicationConfiguration.bytesMax)
        let wanted = try ReplicationConfiguration(document: sent) { UUID().uuidString.lowercased() }
        let bucket = try request.bucketAccess().info
        let settings = try await request.objects.settings(of: bucket)
        guard settings.versioning == .enabled else {
            throw S3Error(
                .invalidRequest,
                "Versioning must be 'Enabled' on the bucket to apply a replication configuration")
        }
        let consumers = try await consumers(
            for: wanted, of: bucket, needsLock: settings.isLockEnabled, by: request)
        try await request.grant.checkBeforeCommit()
        try await request.objects.setConsumers(
            consumers, kind: .replication, document: wanted.document, of: bucket.id)
        return Reply(200)
    }

    func deleteBucketReplication(_ request: S3Request) async throws -> Reply {
        let bucket = try request.bucketAccess().info
        if try await replicationDocument(of: bucket) != nil {
            try await request.grant.checkBeforeCommit()
            try await request.objects.setConsumers(
                [], kind: .replication, document: [], of: bucket.id)
        }
        // minio-go, and so `mc replicate rm --all`, takes S3's 204 for a failure.
        return Reply(request.headers["user-agent"]?.contains("minio-go/") == true ? 200 : 204)
    }

    private func replicationDocument(of bucket: BucketInfo) async throws -> [UInt8]? {
        try await context.objects.consumerDocument(.replication, of: bucket.id)
    }

    /// Contacts only new destinations, so that rules can be changed while a site is down.
    private func consumers(
        for wanted: ReplicationConfiguration, of bucket: BucketInfo, needsLock: Bool,
        by request: S3Request
    ) async throws -> [ProtoConsumerSpec] {
        guard let delivery = features.delivery else {
            throw S3Error.notImplemented("replication")
        }
        let existing = try await delivery.log.consumers(of: bucket.id).map(\.spec)
        var consumers: [ProtoConsumerSpec] = []
        for destination in wanted.destinations {
            let target = try await delivery.targets.target(
                named: destination.target, for: bucket.user)
            guard let target, target.type == .s3 else {
                throw S3Error.invalidArgument(
                    "Bucket", destination.target,
                    "No target of type s3 with this name is available to the bucket's owner. An "
                        + "administrator adds one with `dstnode target add`.")
            }
            var spec = try wanted.consumer(for: destination, at: target, of: bucket)
            try await request.authorize(
                replicating: &spec, to: target, hasLock: needsLock,
                sendsKMS: wanted.sendsKMSObjects(to: destination)
            ) {
                let sources = try await delivery.log.allConsumers().map(\.spec).filter {
                    ($0.target, $0.destination) == (destination.target, destination.bucket)
                }
                return Set(sources.map(\.bucketName)).subtracting([bucket.name])
                    .union([destination.bucket])
            }
            consumers.append(spec)
            if existing.contains(where: { $0.id == spec.id && $0.options == spec.options }) {
                continue
            }
            do {
                try await DestinationCheck.run(
                    spec, of: bucket.id, needsLock: needsLock, at: delivery.targets.decrypt(target))
            } catch let error as InvalidTarget {
                throw S3Error(.invalidRequest, "The target \(target.name) cannot be used: \(error)")
            }
        }
        return consumers
    }
}
