import Access
import Core
import Delivery
import DeliveryJobs
import Messages
import Notifications
import ObjectStore
import Replication
import S3
import S3Lifecycle

/// The permissions that the author of a notification, replication or lifecycle rule needs, besides
/// the one to put the configuration.
extension S3Request {
    private func ruleAuthor() throws -> RuleAuthor {
        let bucket: BucketAccess = try bucketAccess()
        return RuleAuthor(
            grant.authorizer, bucket: bucket.info.name, rules: try BucketRules(bucket))
    }

    /// Events reveal the keys and the metadata of objects.
    func authorize(notifying spec: inout ProtoConsumerSpec, _ target: ProtoTarget) throws {
        var author: RuleAuthor = try ruleAuthor()
        try author.requireUse(ofTarget: target.arn(), allowsAccount: target.allows(account:))
        for keys in Set(spec.rules.map(\.keys)) {
            try author.requireReading(keys, by: [.getObject])
        }
        spec.isAuthorized = true
    }

    /// - Parameter mirrors: The buckets of this cluster that the destination stands for.
    func authorize(
        replicating spec: inout ProtoConsumerSpec, to target: ProtoTarget, hasLock: Bool,
        sendsKMS: Bool, mirrors: () async throws -> Set<String>
    ) async throws {
        var author: RuleAuthor = try ruleAuthor()
        try author.requireUse(
            ofTarget: target.arn(bucket: spec.destination), allowsAccount: target.allows(account:))
        if sendsKMS { try author.requireDecrypting() }
        let reads: [PolicyAction] =
            [.getObject, .getObjectVersion, .getObjectTagging]
            + (hasLock ? [.getObjectRetention, .getObjectLegalHold] : [])
        for keys in Set(spec.rules.map(\.keys)) {
            try author.requireReading(keys, by: reads)
            try author.requireNoDenial(of: [.getObjectVersionTagging], on: keys)
        }
        let writes: [PolicyAction] = RuleAuthor.writes.dropLast(hasLock ? 0 : 2)
        for bucket in author.isRestricted ? try await mirrors().sorted() : [] {
            for rule in spec.rules {
                try author.requireNoDenial(of: writes + rule.deletions, on: rule.keys, in: bucket)
            }
        }
        spec.isAuthorized = true
    }

    func authorize(_ lifecycle: LifecycleConfiguration) throws {
        var author: RuleAuthor = try ruleAuthor()
        for rule in lifecycle.rules where rule.isEnabled {
            var actions: [PolicyAction] = rule.noncurrent == nil ? [] : [.deleteObjectVersion]
            switch rule.expiration {
            case .days, .date: actions.append(.deleteObject)
            case .deleteMarker, nil: break
            }
            try author.requireNoDenial(of: actions, on: .init(prefix: rule.filter.prefix))
        }
    }
}

extension AccessGrant {
    /// Whether a listener may read the version that an event describes.
    func mayRead(_ record: ProtoChangeRecord) throws -> Bool {
        guard let bucket = currentBucket else { return false }
        let isCurrent: Bool = ProtoChangeKind.creations.contains(record.kind) && !record.isFromPeer
        let version: String? =
            isCurrent || !record.isVersioned ? nil : VersionID(bytes: record.version)?.description
        let accessRequest = AccessGrant.AccessRequest(
            .getObject, on: Array(record.key), version: version,
            in: bucket, .unknown)
        return try decide(accessRequest)?.isAllowed == true
    }
}

extension ProtoChangeRule {
    fileprivate var keys: RuleAuthor.Keys { RuleAuthor.Keys(prefix: prefix, suffix: suffix) }

    /// What a replication rule deletes at its destination.
    fileprivate var deletions: [PolicyAction] {
        let all: [(ProtoChangeKind, PolicyAction)] = [
            (.deleteMarker, .deleteObject), (.delete, .deleteObjectVersion),
        ]
        return all.filter { kinds & $0.0.bit != 0 }.map(\.1)
    }
}
