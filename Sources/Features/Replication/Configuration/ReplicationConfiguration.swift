import Access
import Delivery
import Foundation
import Messages
import ObjectStore
import S3

/// The validated document of PutBucketReplication. Pure.
package struct ReplicationConfiguration: Sendable {
    package static let bytesMax = ChangeLogLimits.documentBytesMax
    private static let rootName = "ReplicationConfiguration"

    /// What was sent, with an ID in every rule.
    package let document: [UInt8]
    /// Also those of disabled rules, which keep their queues.
    package let destinations: [DestinationName]
    private let rules: [ReplicationRule]

    package init(document sent: [UInt8], newID: () -> String) throws(S3Error) {
        let root = try XMLElement(settings: sent, root: Self.rootName, bytesMax: Self.bytesMax)
        try root.expect(single: ["Role"], repeated: ["Rule"])
        let elements = root.children.filter { $0.name == "Rule" }
        guard (1...ChangeLogLimits.rulesMax).contains(elements.count) else {
            throw S3Error(
                .malformedXML, "A configuration has 1 to \(ChangeLogLimits.rulesMax) rules.")
        }
        let role = try root.leaf("Role") ?? ""
        var (rules, destinations) = ([ReplicationRule](), [DestinationName]())
        var xml = XMLWriter()
        xml.openRoot(Self.rootName)
        xml.element("Role", role)
        for element in elements {
            let rule = try ReplicationRule(element, role: role, newID: newID)
            for earlier in rules { try rule.check(beside: earlier) }
            rules.append(rule)
            if !destinations.contains(rule.destination) { destinations.append(rule.destination) }
            xml.open("Rule")
            xml.element("ID", rule.id)
            for child in element.children where child.name != "ID" { xml.copy(child) }
            xml.close("Rule")
        }
        xml.close(Self.rootName)
        guard destinations.count <= ChangeLogLimits.consumersMax else {
            throw S3Error(
                .invalidRequest,
                "A bucket has at most \(ChangeLogLimits.consumersMax) destinations.")
        }
        guard xml.bytes.count <= Self.bytesMax else {
            throw S3Error(
                .maxMessageLengthExceeded,
                "With its rule ids, the document is too large: the limit is \(Self.bytesMax) bytes."
            )
        }
        (document, self.rules, self.destinations) = (xml.bytes, rules, destinations)
    }

    /// How the first rule with this destination spells it.
    package func arn(target: String, bucket: String) -> String? {
        rules.first { ($0.destination.target, $0.destination.bucket) == (target, bucket) }?.arn
    }

    package func sendsKMSObjects(to destination: DestinationName) -> Bool {
        rules.contains { $0.destination == destination && $0.options.kmsKeyID != nil }
    }

    /// - Parameter target: The one that `destination` names.
    package func consumer(
        for destination: DestinationName, at target: ProtoTarget, of bucket: BucketInfo
    ) throws -> ProtoConsumerSpec {
        let own = rules.filter { $0.destination == destination }
        var spec = ProtoConsumerSpec(
            kind: .replication, target: target, bucket: bucket, destination: destination.bucket)
        spec.rules = Self.stored(own)
        let explicit = own.first { $0.options.isStandard == true } ?? own.first
        spec.options = try explicit?.options.stored() ?? Data()
        return spec
    }

    /// The enabled rules of a consumer, which a list of consumers leaves out.
    func rules(of spec: ProtoConsumerSpec) -> (enabled: [ProtoChangeRule], hasDisabled: Bool) {
        let own = rules.filter {
            $0.destination.target == spec.target && $0.destination.bucket == spec.destination
        }
        return (Self.stored(own), own.contains { !$0.isEnabled })
    }

    private static func stored(_ rules: [ReplicationRule]) -> [ProtoChangeRule] {
        rules.filter(\.isEnabled).sorted { $0.priority > $1.priority }.map(\.stored)
    }
}

extension ReplicationRule {
    fileprivate func check(beside other: Self) throws(S3Error) {
        guard id != other.id else { throw .invalidArgument("ID", id, "Rule IDs must be unique.") }
        guard hasFilter == other.hasFilter else {
            throw S3Error(.invalidRequest, "Either all rules have a Filter, or none has.")
        }
        guard destination == other.destination else { return }
        let overlaps = zip(prefix.utf8, other.prefix.utf8).allSatisfy { $0 == $1 }
        guard !overlaps || priority != other.priority else {
            throw S3Error(
                .invalidRequest,
                "Rules with one destination and overlapping prefixes need different priorities."
            )
        }
        guard options.kmsKeyID == other.options.kmsKeyID,
            options.storageClass == other.options.storageClass
        else {
            throw S3Error(
                .notImplemented,
                "Rules with the same destination need the same StorageClass and ReplicaKmsKeyID.")
        }
    }

    /// As in S3, the actions of lifecycle rules are not replicated.
    fileprivate var stored: ProtoChangeRule {
        var rule = ProtoChangeRule()
        (rule.id, rule.prefix, rule.tags) = (id, Data(prefix.utf8), tags.stored)
        rule.kinds = (ProtoChangeKind.creations + ProtoChangeKind.edits).bits
        if includesMarkers { rule.kinds |= ProtoChangeKind.deleteMarker.bit }
        if includesDeletes { rule.kinds |= ProtoChangeKind.delete.bit }
        (rule.includesExisting, rule.includesReplicaEdits) = (
            includesExisting, includesReplicaEdits
        )
        return rule
    }
}

extension XMLWriter {
    fileprivate mutating func copy(_ source: XMLElement) {
        guard !source.children.isEmpty else { return element(source.name, source.text) }
        open(source.name)
        for child in source.children { copy(child) }
        close(source.name)
    }
}
