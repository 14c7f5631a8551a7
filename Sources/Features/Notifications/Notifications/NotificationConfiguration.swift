import Delivery
import struct Foundation.Data
import Messages
import ObjectStore
import S3

/// The document of PutBucketNotificationConfiguration, and the consumers that it stands for.
package struct NotificationConfiguration: Sendable {
    package static let bytesMax = ChangeLogLimits.documentBytesMax
    private static let root = "NotificationConfiguration"

    private var rules: [NotificationRule] = []

    package init() {}

    /// - Parameter newID: For a rule without an `Id`.
    package init(document sent: [UInt8], newID: () -> String) throws(S3Error) {
        let xml = try XMLElement(settings: sent, root: Self.root, bytesMax: Self.bytesMax)
        guard xml.trimmedText.isEmpty else { throw XMLReader.malformed }
        guard xml.child("EventBridgeConfiguration") == nil else {
            throw S3Error(
                .notImplemented, "EventBridge is not supported. Use a QueueConfiguration.")
        }
        guard xml.children.count <= ChangeLogLimits.rulesMax else {
            throw S3Error(
                .invalidArgument, "A bucket has at most \(ChangeLogLimits.rulesMax) such rules.")
        }
        var ids: Set<String> = []
        for child in xml.children {
            let rule = try NotificationRule(child, newID: newID)
            guard ids.insert(rule.selection.id).inserted else {
                throw .invalidArgument("Id", rule.selection.id, "Each rule needs its own Id.")
            }
            rules.append(rule)
        }
        guard document.count <= Self.bytesMax else {
            throw S3Error(
                .maxMessageLengthExceeded,
                "With its ids, the document is too large: the limit is \(Self.bytesMax) bytes.")
        }
    }

    /// Begins each sentence about a single rule that is left out. The text is part of the stored
    /// format: migration records of released nodes mark such a sentence in no other way.
    package static let omissionPrefix: String = "Rule "

    /// The rules of a document that MinIO has stored, as far as they work here.
    ///
    /// - Parameter skip: Gets a sentence for each rule that is left out, wholly or in part.
    package init(
        minIO stored: [UInt8], of bucket: BucketInfo, targets: [ProtoTarget],
        skip: (String) -> Void
    ) throws(S3Error) {
        let xml = try XMLElement(settings: stored, root: Self.root, bytesMax: Self.bytesMax / 2)
        for (index, child) in xml.children.enumerated() {
            let name: String = Self.omissionPrefix + String(index + 1)
            do throws(S3Error) {
                var next = self
                let rule = try NotificationRule(child) { "minio-rule-\(index + 1)" }
                guard rules.count < ChangeLogLimits.rulesMax,
                    rules.allSatisfy({ $0.selection.id != rule.selection.id })
                else { throw S3Error(.invalidArgument, "Its Id is taken, or there are too many.") }
                next.rules.append(rule)
                _ = try next.consumers(of: bucket, targets: targets)
                self = next
                if child.children.contains(where: { $0.text.hasPrefix("s3:ObjectAccessed:") }) {
                    skip("\(name) is copied, but reads send no events here.")
                }
            } catch {
                skip("\(name) is not copied. \(error.message)")
            }
        }
    }

    package var isEmpty: Bool { rules.isEmpty }

    package var document: [UInt8] {
        var xml = XMLWriter()
        xml.openRoot(Self.root)
        for rule in rules { rule.write(to: &xml) }
        xml.close(Self.root)
        return xml.bytes
    }

    /// One for each target that a rule names.
    ///
    /// - Parameter targets: All of the cluster's.
    package func consumers(
        of bucket: BucketInfo, targets: [ProtoTarget]
    ) throws(S3Error) -> [ProtoConsumerSpec] {
        let usable = targets.filter { $0.allows(account: bucket.user) }
        var consumers: [String: ProtoConsumerSpec] = [:]
        for rule in rules {
            let target = try rule.arn.target(among: usable)
            var spec =
                consumers[target.name]
                ?? ProtoConsumerSpec(kind: .notification, target: target, bucket: bucket)
            try Self.add(rule, to: &spec)
            consumers[target.name] = spec
        }
        guard consumers.count <= ChangeLogLimits.consumersMax else {
            throw S3Error(
                .invalidArgument,
                "A bucket notifies at most \(ChangeLogLimits.consumersMax) targets.")
        }
        return consumers.values.sorted { $0.target < $1.target }
    }

    private static func add(
        _ rule: NotificationRule, to spec: inout ProtoConsumerSpec
    ) throws(S3Error) {
        let options = Data([rule.arn.format.rawValue])
        guard spec.rules.isEmpty || spec.options == options else {
            throw .invalidArgument(
                "ARN", rule.arn.text,
                "The rules of one target ask for two event formats. Name it by an arn:minio: ARN "
                    + "in all of them, or in none.")
        }
        if let other = spec.rules.first(where: rule.selection.overlaps) {
            // `mc event add --ignore-existing` looks for the second sentence.
            throw .invalidArgument(
                "Id", rule.selection.id,
                "Configuration is ambiguously defined. An object key name filtering rule defined "
                    + "with overlapping prefixes, overlapping suffixes, or overlapping "
                    + "combinations of prefixes and suffixes for the same event types. Merge it "
                    + "with the rule \(other.id) of the same target.")
        }
        spec.options = options
        spec.rules.append(rule.selection)
    }
}
