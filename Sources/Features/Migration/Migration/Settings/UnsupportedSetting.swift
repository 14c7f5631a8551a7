import Foundation
import S3

/// Settings that are read only to report that they are not carried over.
enum UnsupportedSetting {
    /// MinIO has used both names.
    private struct Quota: Decodable {
        var quota: UInt64?
        var size: UInt64?
    }

    /// - Returns: `nil` if the source does not use the setting.
    static func omission(
        _ setting: SourceSetting, _ document: [UInt8], bucket: String
    ) throws(S3Error) -> String? {
        if setting == .quota { return try quota(document, bucket: bucket) }
        if setting == .acl { return try acl(document) }
        let root = try XMLElement(source: document)
        switch setting {
        case .notification where !root.children.isEmpty:
            return
                "Notification rules are not copied. Add their targets with `dstnode target add`, "
                + "and put the rules again before clients switch."
        case .replication where root.child("Rule") != nil:
            return "Replication rules are not copied. After the migration, add their targets with "
                + "`dstnode target add`, and put the rules again."
        case .logging where !root.isBlank:
            return "Access logs are not written to a bucket. Use the audit log."
        case .requestPayment where root.child("Payer")?.trimmedText == "Requester":
            return "Requester Pays is not supported. Use account limits to bound traffic."
        default: return nil
        }
    }

    /// For a bucket or an object; `nil` if only its owner has grants.
    static func acl(_ document: [UInt8]) throws(S3Error) -> String? {
        let root = try XMLElement(source: document, root: "AccessControlPolicy")
        // Garage names no owner, and lists only the rights of the key that asks.
        let first = root.child("AccessControlList")?.child("Grant")?.child("Grantee")
        let owner = root.child("Owner")?.child("ID")?.trimmedText ?? first?.child("ID")?.trimmedText
        let grants = (root.child("AccessControlList")?.children ?? []).compactMap {
            grant -> String? in
            let name = ["URI", "EmailAddress", "ID"]
                .compactMap { grant.child("Grantee")?.child($0)?.trimmedText }
                .first { !$0.isEmpty }
            guard let name, name != owner else { return nil }
            return
                "\(grant.text(of: "Permission") ?? "") to \(name.split(separator: "/").last ?? "")"
        }
        guard !grants.isEmpty else { return nil }
        return
            "ACL grants are not copied (\(grants.joined(separator: ", ").excerpt(ifOver: 300))). "
            + "Grant that access with a policy."
    }

    fileprivate static func quotaBytes(_ document: [UInt8]) throws(S3Error) -> UInt64? {
        guard let quota = try? JSONDecoder().decode(Quota.self, from: Data(document)) else {
            throw S3Error(.invalidRequest, "The quota is not in MinIO's JSON format.")
        }
        let bytes = max(quota.quota ?? 0, quota.size ?? 0)
        return bytes > 0 ? bytes : nil
    }

    private static func quota(_ document: [UInt8], bucket: String) throws(S3Error) -> String? {
        guard let bytes = try quotaBytes(document) else { return nil }
        return "The quota is not copied, because it could stop the migration. Afterwards, run "
            + "`dstnode bucket quota \(bucket) --size \(bytes)`."
    }
}

extension SourceStore {
    /// - Returns: `nil` also for an invalid quota, which ``SourceSettings`` reports.
    package func quotaBytes(of bucket: String) async throws(SourceError) -> UInt64? {
        guard case .found(let document) = try await minIOQuota(of: bucket) else { return nil }
        return try? UnsupportedSetting.quotaBytes(document)
    }
}
