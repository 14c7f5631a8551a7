import S3

/// The response to the routes of MinIO's admin and KMS APIs that are not served.
package enum MinIOUnsupported {
    /// A 501, which MinIO's clients do not retry.
    ///
    /// - Parameter path: Such as `/minio/admin/v3/heal/photos`.
    package static func error(path: String) -> S3Error {
        let segments: [Substring] = path.split(separator: "/", maxSplits: 3)
        let route: Substring =
            segments.dropFirst().first == "kms" ? "kms" : segments.dropFirst(3).first ?? ""
        let advice: String? = equivalents.first { prefixes, _ in
            prefixes.split(separator: " ").contains { route.hasPrefix($0) }
        }?.advice
        return error("This request of MinIO's admin API", advice ?? "See `dstnode --help`.")
    }

    package static func error(_ subject: String, _ advice: String) -> S3Error {
        S3Error(.notImplemented, "\(subject) is not supported by dstorage. \(advice)")
    }

    /// The first match counts.
    private static let equivalents: [(prefixes: String, advice: String)] = [
        (
            "config get-config set-config del-config help-config list-config clear-config "
                + "restore-config",
            "Settings are environment variables: see `dstnode config check` and `dstnode "
                + "settings`. Add notification targets with `dstnode target add`."
        ),
        ("update", "Replace one node at a time, and see `dstnode upgrade status`."),
        (
            "heal/ background-heal",
            "Repair is automatic: see `dstnode repair status`, or run `dstnode fsck --deep`."
        ),
        ("pools", "Use `dstnode node list`, `dstnode node drain` and `dstnode node undrain`."),
        ("rebalance", "Rebalancing is automatic: see `dstnode status`."),
        ("kms", "See `dstnode encryption status`. Keys for SSE-KMS are created in Vault."),
        (
            "idp/ldap idp-config/ldap",
            "Connect LDAP through an OpenID provider, with `dstnode iam provider create`."
        ),
        ("idp", "Use `dstnode iam provider`."),
        ("import-iam", "Use `dstnode migrate import-iam`."),
        ("export-", "`dstnode backup create` saves all users and bucket settings."),
        ("import-bucket", "Use `dstnode apply`, or `dstnode migrate start`."),
        (
            "temporary-account revoke-tokens",
            "Temporary credentials are not stored. `dstnode key disable` ends those of a key."
        ),
        (
            "site-replication",
            "Replicate each bucket with `mc replicate add`, and users with `dstnode apply`."
        ),
        (
            "replication bandwidth",
            "Use `dstnode replication status`, `dstnode replication failures` and `dstnode "
                + "replication verify`."
        ),
        ("tier", "There is no tiering. `dstnode erasure set` lowers the storage overhead."),
        (
            "start-job list-job status-job describe-job cancel-job generate-job list-supported-job",
            "Use `dstnode migrate`, `dstnode replication resync` or lifecycle rules."
        ),
        ("speedtest", "Use `dstnode bench`."),
        ("log", "Each node logs to its own output. `dstnode trace` shows requests."),
        ("top force-unlock", "Requests hold no locks. `dstnode trace` shows slow ones."),
        ("inspect", "Use `dstnode fsck`."),
        (
            "metrics profil healthinfo obdinfo",
            "Use `dstnode status`, `dstnode scrub status` and each node's /metrics."
        ),
    ]
}
