import Core
import Messages
import ObjectStore

extension ProtoConsumerSpec {
    /// Without rules.
    package init(
        kind: ProtoConsumerKind, target: ProtoTarget, bucket: BucketInfo, destination: String = ""
    ) {
        self.init()
        id = Self.id(kind: kind, target: target.name, destination: destination)
        (self.kind, self.target, self.destination) = (kind, target.name, destination)
        (bucketName, bucketOwner) = (bucket.name, bucket.user)
        queueBytesMax = target.queueLimit
    }

    /// Versions store it, so it must stay the same in every release.
    package static func id(kind: ProtoConsumerKind, target: String, destination: String) -> UInt64 {
        let digest = Digest.of("\(kind.rawValue)\n\(target)\n\(destination)".utf8, .sha256)
        return max(1, digest.prefix(8).reduce(0) { $0 << 8 | UInt64($1) })
    }
}

extension ProtoConsumerAddress {
    package var bucketID: BucketID { BucketID(rawValue: bucket) }
}

extension ProtoChangeAck {
    package init(_ record: ProtoChangeRecord) {
        self.init()
        (sequence, nonce) = (record.sequence, record.nonce)
    }
}

extension ProtoTarget {
    package var queueLimit: UInt64 {
        queueBytesMax == 0 ? ChangeLogLimits.queueBytesDefault : queueBytesMax
    }

    /// Binds the encrypted secrets to the name and URL. No access key's id has a space.
    package var secretsContext: String { "target \(name) \(url)" }

    /// - Parameter bucket: At a target of type `s3`.
    package func arn(bucket: String = "BUCKET") -> String {
        type == .s3
            ? "arn:dstorage:replication::\(name):\(bucket)" : "arn:dstorage:sqs::\(name):\(type)"
    }

    /// Whether the account's buckets may use this target.
    package func allows(account: String) -> Bool {
        account == UserName.builtIn || accounts.contains("*") || accounts.contains(account)
    }
}

extension ProtoConsumer {
    var hasWork: Bool { backlog > 0 || progress.hasScan }
}
