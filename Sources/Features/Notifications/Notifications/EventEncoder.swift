import Core
import EventSinks
import Foundation
import Messages
import S3

/// Writes the change records of one consumer in S3's event format.
struct EventEncoder: Sendable {
    /// S3's principal and address for lifecycle actions, which event parsers know.
    private static let service = "s3.amazonaws.com"

    private let spec: ProtoConsumerSpec
    private let format: EventFormat
    private let region: String
    private let timeline: UInt64

    init(_ spec: ProtoConsumerSpec, region: String, timeline: UInt64) {
        self.spec = spec
        format = spec.options.first.flatMap(EventFormat.init) ?? .s3
        self.region = region
        self.timeline = timeline
    }

    /// - Returns: `nil` for a change that this release does not know.
    func message(_ record: ProtoChangeRecord) -> EventMessage? {
        guard let name = format.name(of: record) else { return nil }
        let key = spec.bucketName + "/" + String(decoding: record.key, as: UTF8.self)
        // Without the timeline: a restored queue repeats its events under their old ids.
        let id = Self.hex(record.originalSequence) + Self.hex(record.nonce ^ spec.id)
        let start = Array(#"{"EventName":"s3:\#(name)","Key":\#(json: key),"Records":["#.utf8)
        let body = start + event(name, record).utf8 + "]}".utf8
        var message = EventMessage(id: id, key: key, body: body)
        message.record = start.count..<body.count - 2
        message.time = ISODate.format(WallTime(milliseconds: record.timeMs))
        message.isDeletion = record.kind == .delete || record.kind == .expire
        return message
    }

    private func event(_ name: String, _ record: ProtoChangeRecord) -> String {
        var requester = record.requester
        if record.kind == .expire || record.kind == .expireMarker {
            (requester.principal, requester.address) = (Self.service, Self.service)
        }
        let isBasic = name.hasPrefix("ObjectCreated:") || name.hasPrefix("ObjectRemoved:")
        let (version, source, prefix) =
            format == .s3 ? (isBasic ? "2.1" : "2.3", "aws:s3", "") : ("2.0", "minio:s3", "s3:")
        let client =
            format == .s3
            ? "" : #","source":{"host":\#(json: requester.address),"port":"","userAgent":""}"#
        return """
            {"eventVersion":"\(version)","eventSource":"\(source)","awsRegion":\(json: region),\
            "eventTime":"\(ISODate.format(WallTime(milliseconds: record.timeMs)))",\
            "eventName":"\(prefix)\(name)",\
            "userIdentity":{"principalId":\(json: requester.principal)},\
            "requestParameters":{"sourceIPAddress":\(json: requester.address)},\
            "responseElements":{"x-amz-request-id":\(json: requester.requestID),"x-amz-id-2":""},\
            "s3":{"s3SchemaVersion":"1.0","configurationId":\(json: record.rule),\
            "bucket":{"name":\(json: spec.bucketName),\
            "ownerIdentity":{"principalId":\(json: spec.bucketOwner)},\
            "arn":\(json: "arn:aws:s3:::" + spec.bucketName)},\
            "object":{\(object(record))}}\(client)}
            """
    }

    private func object(_ record: ProtoChangeRecord) -> String {
        var fields = #""key":\#(json: encoded(key: record.key))"#
        if ![.delete, .deleteMarker, .expire, .expireMarker].contains(record.kind) {
            fields += #","size":\#(record.size),"eTag":\#(json: record.etag)"#
        }
        if record.isVersioned, let version = VersionID(bytes: record.version) {
            fields += #","versionId":\#(json: version.description)"#
        }
        if record.hasMetadata { fields += Self.fields(of: record.metadata) }
        return fields + #","sequencer":"\#(sequencer(of: record))""#
    }

    /// A catalogue restore repeats sequences, and also clocks that were ahead. Its timeline is a
    /// later time in milliseconds, which makes up for 2,048 changes in each.
    private func sequencer(of record: ProtoChangeRecord) -> String {
        record.clock == 0
            ? Self.hex(timeline) + Self.hex(record.originalSequence)
            : Self.hex(record.clock) + Self.hex(timeline << 11 &+ record.originalSequence)
    }

    /// As in MinIO, `userMetadata` also has the standard headers, in lower case.
    private static func fields(of metadata: ProtoEventMetadata) -> String {
        let type: String =
            metadata.headers.first { $0.name == "content-type" }?.value ?? "binary/octet-stream"
        var members: [String] = [#""content-type":\#(json: type)"#]
        for header in metadata.headers where header.name != "content-type" {
            members.append("\(json: header.name):\(json: header.value)")
        }
        for item in metadata.userMetadata {
            let name: String = item.name.split(separator: "-", omittingEmptySubsequences: false)
                .map { "\($0.prefix(1).uppercased())\($0.dropFirst())" }.joined(separator: "-")
            members.append("\(json: "X-Amz-Meta-" + name):\(json: item.value)")
        }
        let list: String = members.joined(separator: ",")
        return #","contentType":\#(json: type),"userMetadata":{\#(list)}"#
    }

    private func encoded(key: Data) -> String {
        guard format != .listen else { return String(decoding: key, as: UTF8.self) }
        var bytes: [UInt8] = []
        for byte in key {
            if byte == UInt8(ascii: " ") {
                bytes.append(UInt8(ascii: "+"))
            } else {
                PercentCoding.append(byte, to: &bytes, keepsSlash: format == .s3)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func hex(_ number: UInt64) -> String {
        let digits = String(number, radix: 16, uppercase: true)
        return String(repeating: "0", count: 16 - digits.utf8.count) + digits
    }
}

extension ProtoChangeRecord {
    /// A retried event keeps its id, and its position among the changes of its key.
    fileprivate var originalSequence: UInt64 { firstSequence == 0 ? sequence : firstSequence }
}

extension DefaultStringInterpolation {
    /// Appends a JSON string, with its quotes.
    mutating func appendInterpolation(json text: String) {
        let isPlain = text.utf8.allSatisfy {
            (0x20..<0x7F).contains($0) && $0 != UInt8(ascii: "\"") && $0 != UInt8(ascii: "\\")
        }
        guard isPlain else { return appendLiteral(JSONValue.quoted(text)) }
        appendLiteral("\"")
        appendLiteral(text)
        appendLiteral("\"")
    }
}
