import Core
import Foundation
import Messages
import S3

/// Decides what a restored bucket keeps of its original. Pure.
package struct RestorePlan: Sendable {
    package enum Omission: String, CaseIterable, Sendable {
        case lifecycle, policy

        var kind: ProtoDocumentKind { self == .policy ? .policy : .lifecycle }
    }

    /// `nil`: the whole backup.
    var bucket: String?
    var newName: String?
    var newOwner: String?
    var omissions: [Omission]

    package init(bucket: String?, newName: String?, newOwner: String?, omissions: [Omission]) {
        (self.bucket, self.newName) = (bucket, newName)
        (self.newOwner, self.omissions) = (newOwner, omissions)
    }

    var isWhole: Bool { bucket == nil }

    func destination(of source: ProtoBucket, random: UInt32) -> ProtoBucket {
        var bucket = source
        // The high bits select the range, so a whole cluster stays as balanced as it was.
        bucket.id = isWhole ? (source.id >> 32) << 32 | UInt64(random) : 0
        (bucket.name, bucket.owner) = (newName ?? source.name, newOwner ?? source.owner)
        bucket.restore = .with { ($0.source, $0.dropsAccess) = (source.name, newOwner != nil) }
        return bucket
    }

    func documents(_ stored: [ProtoDocument]) throws(RestoreError) -> [ProtoDocument] {
        let omitted = omissions.map(\.kind) + (newOwner == nil ? [] : [.acl, .policy])
        var documents = stored.filter { !omitted.contains($0.kind) }
        guard let bucket, let newName, newName != bucket,
            let index = documents.firstIndex(where: { $0.kind == .policy })
        else { return documents }
        documents[index].content = try Self.policy(
            documents[index].content, of: bucket, as: newName)
        return documents
    }

    func adapt(_ row: inout ProtoRestoredRow) {
        guard case .version(var version) = row.kind else { return }
        if newOwner != nil { version.head.clearAccess() }
        if !isWhole { version.head.clearReplication() }
        // The queues are not restored. A scan finds the pending versions that have no record.
        for index in version.head.replication.destinations.indices {
            version.head.replication.destinations[index].sequence = 0
        }
        row.version = version
    }

    /// A resource that matched the old name by a wildcard might not match the new one, and a Deny
    /// would then have no effect. So every S3 ARN has to be translated.
    private static func policy(
        _ content: Data, of old: String, as new: String
    ) throws(RestoreError) -> Data {
        let start = ":s3:::"
        var pieces = String(decoding: content, as: UTF8.self).components(separatedBy: start)
        let refusal = RestoreError(
            "the policy of bucket \(old) cannot be translated to the name \(new): pass "
                + "--without policy, and set a policy afterwards")
        for index in pieces.indices.dropFirst() {
            let name = pieces[index].prefix { !"/\"\\".contains($0) }
            if name == "*" { continue }
            guard name == old || name == old + "*" else { throw refusal }
            pieces[index] = new + pieces[index].dropFirst(old.count)
        }
        let translated = Array(pieces.joined(separator: start).utf8)
        guard (try? Policy(translated, kind: .bucket(new))) != nil else { throw refusal }
        return Data(translated)
    }
}
