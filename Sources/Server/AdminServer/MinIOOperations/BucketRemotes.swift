import AdminAPI
import Core
import Delivery
import DeliveryJobs
import HTTPServer
import Messages
import ObjectStore
import Replication
import S3

/// A bucket's destinations as `mc replicate` sees them: those of its rules, and those that were
/// added for it and have no rule.
package struct BucketRemotes: Sendable {
    struct Remote {
        /// As the rules spell it, because `mc` compares the two.
        let arn: String
        let target: ProtoTarget
        let destination: String
        /// `nil` if no rule uses it.
        var queue: QueueStatus?
    }

    let bucket: BucketInfo
    private(set) var all: [Remote] = []
    private let status: DeliveryStatus
    private let now: WallTime

    package init(
        of bucket: BucketInfo, _ objects: ObjectService, _ delivery: DeliveryService, now: WallTime
    ) async throws {
        (self.bucket, self.now) = (bucket, now)
        let states: [ProtoTargetState] = try await delivery.targets.states()
        let consumers = try await delivery.log.consumers(of: bucket.id).filter(\.isReplicating)
        status = DeliverySurvey(targets: states, consumers: consumers, now: now).status
        let rules = try await objects.consumerDocument(.replication, of: bucket.id).map {
            try ReplicationConfiguration(document: $0) { "" }
        }
        for target in states.map(\.target) where target.type == .s3 {
            let queues: [QueueStatus] = status.queues.filter { $0.target == target.name }
            let unused: String? = owns(target) ? target.optionsByName["buckets"] : nil
            for case let destination? in queues.isEmpty ? [unused] : queues.map(\.destination) {
                let arn: String? = rules?.arn(target: target.name, bucket: destination)
                all.append(
                    Remote(
                        arn: arn ?? Self.arn(of: target.name, destination), target: target,
                        destination: destination,
                        queue: queues.first { $0.destination == destination }))
            }
        }
    }

    static func arn(of target: String, _ destination: String) -> String {
        "arn:minio:replication::\(target):\(destination)"
    }

    /// A target's name is all that ties it to its bucket, so this form must not change.
    private var namePrefix: String {
        "mc-\(Hex.encode(Array(Digest.of(bucket.name.utf8, .sha256).prefix(8))))-"
    }

    func newTargetName() -> String { namePrefix + Hex.encode(Randomness.system.bytes(4)) }

    func owns(_ target: ProtoTarget) -> Bool { target.name.hasPrefix(namePrefix) }

    /// An entry of `list-remote-targets`. `mc` needs the credentials' object, even if it is empty.
    func document(_ remote: Remote, responds: Bool) -> JSONObject {
        let target: ProtoTarget = remote.target
        let health: TargetStatus? = status.targets.first { $0.name == target.name }
        var document: JSONObject = [
            "sourcebucket": bucket.name, "targetbucket": remote.destination, "arn": remote.arn,
            "endpoint": String(target.url.split(separator: "/").last ?? ""),
            "secure": target.url.hasPrefix("https:"), "credentials": JSONObject(), "path": "on",
            "api": "s3v4", "type": "replication", "bandwidthlimit": target.bytesPerSecond,
            "replicationSync": false, "disableProxy": true,
            "isOnline": responds && !target.isPaused && health?.state != .failing,
        ]
        document["region"] = target.optionsByName["region"]
        document["lastOnline"] = health?.failingMilliseconds.map {
            ISODate.format(WallTime(milliseconds: now.milliseconds - $0))
        }
        return document
    }

    /// The response to `GET /BUCKET?replication-metrics`.
    package func metrics(isVersion2: Bool) throws -> Reply {
        var byARN: [String: JSONObject] = [:]
        for remote in all {
            byARN[remote.arn] = remote.queue.map { Self.statistics($0.counts) }
            // Despite its name, the value is in bytes.
            byARN[remote.arn]?["limitInBits"] = remote.target.bytesPerSecond
        }
        var total: JSONObject = Self.statistics(status.total)
        total["Stats"] = byARN
        guard isVersion2 else { return try .json(object: total) }
        // No queue is older than its target, and restarts keep its counts.
        let start: Int64 = all.map(\.target.createdMs).min() ?? now.milliseconds
        let uptime: Int64 = max(0, now.milliseconds - start) / 1000
        return try .json(object: ["uptime": uptime, "currStats": total] as JSONObject)
    }

    private static func statistics(_ counts: DeliveryCounts) -> JSONObject {
        let failed: UInt64 = counts.failed &+ counts.gap
        return [
            "replicationCount": counts.delivered, "pendingReplicationCount": counts.backlog,
            "pendingReplicationSize": counts.backlogBytes, "failedReplicationCount": failed,
            "failed": ["totals": ["count": failed]],
            "queued": ["curr": ["count": counts.backlog, "bytes": counts.backlogBytes]],
        ]
    }
}
