import Core
import Delivery
import Messages
import ObjectStore
import S3
import Testing

@testable import Replication

struct ConfigurationTests {
    private let markers =
        "<DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication>"

    private func rule(
        _ inner: String = "", arn: String = "arn:minio:replication::t:copy", at place: String = ""
    ) -> String {
        "<Rule><Status>Enabled</Status>\(inner)<Destination><Bucket>\(arn)</Bucket>\(place)"
            + "</Destination></Rule>"
    }

    private func parse(_ rules: String) throws(S3Error) -> ReplicationConfiguration {
        var count = 0
        let text = "<ReplicationConfiguration>\(rules)</ReplicationConfiguration>"
        return try ReplicationConfiguration(document: Array(text.utf8)) {
            count += 1
            return "id\(count)"
        }
    }

    @Test func aMirrorReplicatesDeletions() throws {
        let mirror = "arn:dstorage:mirror::t:copy"
        let role = "<Role>arn:aws:iam::000000000000:role/mirror/t</Role>"
        let bucket = BucketInfo(
            id: BucketID(rawValue: 1), name: "b", created: WallTime(milliseconds: 0), owner: "")
        for text in [rule(arn: mirror), role + rule(arn: "arn:aws:s3:::copy")] {
            let parsed = try parse(text)
            let name = parsed.destinations[0]
            let spec = try parsed.consumer(for: name, at: ProtoTarget(), of: bucket)
            #expect(name.target == "t" && spec.rules[0].includesKind(.delete))
        }
        let off = "<DeleteReplication><Status>Disabled</Status></DeleteReplication>"
        #expect(throws: S3Error.self) { try parse(rule(off, arn: mirror)) }
    }

    @Test func rulesWithoutFilterReplicateMarkersButNoDeletions() throws {
        let parsed = try parse(rule("<Prefix>a</Prefix>") + rule("<Prefix>b</Prefix>"))
        let bucket = BucketInfo(
            id: BucketID(rawValue: 1), name: "b", created: WallTime(milliseconds: 0), owner: "")
        let spec = try parsed.consumer(for: parsed.destinations[0], at: ProtoTarget(), of: bucket)
        #expect(spec.rules.map(\.id) == ["id1", "id2"])
        let removals: [ProtoChangeKind] = [.delete, .deleteMarker, .expire, .expireMarker]
        #expect(spec.rules[0].kinds & removals.bits == ProtoChangeKind.deleteMarker.bit)
        let again = try ReplicationConfiguration(document: parsed.document) { "other" }
        #expect(again.document == parsed.document)
    }

    @Test func emptyElementsOfMinIOClientsAreAccepted() throws {
        let filter = "<Filter><Prefix>a</Prefix><And></And><Tag></Tag></Filter>"
        let unset = "<DeleteReplication><Status></Status></DeleteReplication>"
        #expect(try parse(rule(filter + markers + unset)).destinations.map(\.target) == ["t"])
    }

    @Test func invalidDocumentsAreRefused() {
        let tag = "<Tag><Key>k</Key><Value>v</Value></Tag>"
        let key = "<ReplicaKmsKeyID>k</ReplicaKmsKeyID>"
        let many = (0...16).map { rule(arn: "arn:dstorage:replication::t:copy\($0)") }.joined()
        let cases: [(String, S3ErrorCode)] = [
            ("", .malformedXML), ("<Rule/>", .malformedXML), (rule("<Other/>"), .malformedXML),
            (rule("<DeleteReplication>Enabled</DeleteReplication>"), .malformedXML),
            (rule("<Filter><Prefix>a</Prefix>\(tag)</Filter>\(markers)"), .malformedXML),
            (rule("<Filter>logs/</Filter>\(markers)"), .malformedXML),
            (rule("<Filter/>"), .invalidRequest), (many, .invalidRequest),
            (rule("<Filter>\(tag)</Filter>\(markers)"), .invalidRequest),
            (rule("<Prefix>a</Prefix>") + rule("<Prefix>ab</Prefix>"), .invalidRequest),
            (
                rule(at: "<EncryptionConfiguration>\(key)</EncryptionConfiguration>"),
                .invalidRequest
            ),
            (rule("<ID>a</ID>") + rule("<ID>a</ID>"), .invalidArgument),
            (rule("<Priority>-1</Priority>"), .invalidArgument),
            (rule(arn: "arn:aws:s3:::copy"), .invalidArgument),
            (rule(arn: "copy"), .invalidArgument),
            (rule(arn: "arn:dstorage:replication::t:a/../b"), .invalidArgument),
            (rule(at: "<StorageClass>A&#10;B</StorageClass>"), .invalidArgument),
            (rule(at: "<Account>1</Account>"), .notImplemented),
            (rule(at: "<Metrics><Status>Enabled</Status></Metrics>"), .notImplemented),
            (
                rule("<Priority>1</Priority>") + rule(at: "<StorageClass>A</StorageClass>"),
                .notImplemented
            ),
        ]
        for (rules, code) in cases {
            let error = #expect(throws: S3Error.self, "\(rules)") { try parse(rules) }
            #expect(error?.code == code, "\(rules)")
        }
    }

    @Test func targetsAreValidated() throws {
        func settings(_ url: String, _ name: String, _ value: String) throws -> S3TargetSettings {
            var target = ProtoTarget()
            (target.url, target.options) = (url, [.with { ($0.name, $0.value) = (name, value) }])
            return try S3TargetSettings(
                TargetDefinition(target, secrets: ["access-key": "a", "secret-key": "s"]))
        }
        let url = "http://127.0.0.1:9"
        let narrow = try settings(url, "buckets", "one,team-*")
        #expect(["one", "one2", "team-a", "team"].filter(narrow.allows) == ["one", "team-a"])
        for (url, name, value) in [
            (url + "/b", "region", "r"), ("http://a:s@127.0.0.1", "region", "r"),
            (url, "region", "a/b"),
            (url, "buckets", ""), (url, "buckets", "*a"), (url, "protocol", "ftp"),
            (url, "other", ""),
        ] {
            #expect(throws: InvalidTarget.self) { try settings(url, name, value) }
        }
    }
}
