/// A heading in `dstnode start --help` and in the configuration reference.
package enum SettingTopic: String, CaseIterable, Sendable {
    case machine = "Machine"
    case disks = "Disks and redundancy"
    case s3 = "S3 and root key"
    case http = "HTTPS, console and metrics"
    case backup = "Backup"
    case cluster = "Cluster"
    case cloud = "Discovery and cloud"
    case encryption = "Encryption and Vault"
    case maintenance = "Maintenance and tuning"
    case log = "Logs and audit"

    package var settings: [Setting] { Setting.all.filter { Self.topic(of: $0) == self } }

    /// The first entry with a prefix of the setting's name decides.
    private static let prefixes: [(topic: Self, prefixes: [String])] = [
        (.machine, ["NODE_", "DEFAULTS_PROFILE", "LISTEN_", "ADVERTISE_", "ZONE"]),
        (.disks, ["DATA_PATH", "REQUIRE_MOUNTS", "REPLICAT", "STORAGE_BACKEND", "ERASURE_"]),
        (.disks, ["CAPACITY_"]),
        (.http, ["TLS_", "TRUSTED_", "SSE_C_", "CORS_", "CONSOLE", "METRICS_"]),
        (.s3, ["ROOT_", "S3_", "WEBSITE_", "DEFAULT_BUCKETS", "PROVISION_"]),
        (.backup, ["BACKUP_"]),
        (.maintenance, ["LIFECYCLE_"]),
        (.cloud, ["DISCOVERY_", "LIFECYCLE", "LAUNCH_", "TERMINATION_", "JOIN_TOKEN_"]),
        (.cloud, ["STORAGE_TOKEN_", "GATEWAY_TOKEN_"]),
        (.cluster, ["SEED_", "CLUSTER_", "JOIN_TOKEN", "BOOTSTRAP_", "FORM_"]),
        (.encryption, ["ENCRYPTION_", "KMS_", "SSE_KMS_"]),
        (.log, ["AUDIT_", "LOG_"]),
    ]

    private static func topic(of setting: Setting) -> Self {
        prefixes.first { $0.prefixes.contains(where: setting.name.hasPrefix) }?.topic
            ?? .maintenance
    }
}
