import AdminAPI
import NodeSettings

/// Judges the server settings in MinIO's volume as the variables that they stand for: each is
/// carried over, refused or reported. As in MinIO, a variable overrides a stored setting.
package struct StoredMinIOSettings {
    /// Values by subsystem, target and key. The default target is `_`.
    package typealias Values = [String: [String: [String: String]]]

    /// A setting that asks for protection which the node would not give.
    package struct Refusal: Equatable {
        package let text: String
        /// It decides who may do what, so a node never starts while it is ignored.
        package let appliesToEveryStart: Bool
    }

    /// What MinIO's releases have stored without being asked, besides empty values, `off` and
    /// zeros.
    private static let defaults: Set<Substring> = Set(
        """
        access_key=minioadmin secret_key=minioadmin requests_deadline=10s ready_deadline=10s
        cluster_deadline=10s cors_allow_origin=* remote_transport_deadline=2h list_quorum=optimal
        list_quorum=strict replication_workers=100 replication_workers=250 replication_workers=500
        replication_failed_workers=8 replication_priority=auto replication_max_workers=500
        replication_max_lrg_workers=10 transition_workers=100 expiration_workers=100
        stale_uploads_cleanup_interval=6h stale_uploads_expiry=24h delete_cleanup_interval=5m
        odirect=on root_access=on object_max_versions=9223372036854775807 browser=on
        referrer_policy=strict-origin-when-cross-origin expiry=90 quota=80 maxuse=80 range=on
        watermark_low=70 watermark_high=80 commit=writethrough delay=10 delay=2 max_wait=15s
        max_wait=5s cycle=1m speed=default alert_excess_versions=100 alert_excess_folders=50000
        max_sleep=1s max_sleep=250ms max_io=10 max_io=100 max_timeout=30s rrs=EC:1 rrs=EC:2
        dma=write dma=read+write optimize=availability coredns_path=/skydns auth_type=approle
        sts_expiry=1h claim_name=policy batch_size=1 queue_size=100000 retry_interval=3s
        http_timeout=5s sasl_mechanism=plain
        """.split(whereSeparator: \.isWhitespace))
    /// These are off unless `enable` is on. For others, any setting turns them on.
    private static let optional: [String] = [
        "audit_", "logger_", "notify_", "lambda_", "compression", "callhome",
    ]
    /// Keys whose variables have other names.
    private static let renamed: [String: String] = [
        "notify_kafka compression_codec": "producer_compression_codec",
        "notify_kafka compression_level": "producer_compression_level",
    ]

    package private(set) var refusals: [Refusal] = []
    /// Settings that are not carried over, without their values, which may be secrets.
    package private(set) var ignored: [(setting: String, advice: String)] = []
    package let targets: [String: TargetChange?]

    package init(_ stored: Values, environment given: [String: String], service: MinIOService) {
        let given = given.filter { !$0.value.isEmpty }
        let variables = Self.variables(of: stored, given: given)
        let environment = variables.mapValues(\.value).merging(given) { $1 }
        let declared = MinIOTargets(environment, authorities: service.authorityDirectory)
        targets = declared.changes
        for warning in declared.warnings {
            guard let setting = variables[warning.variable]?.setting else { continue }
            ignored.append(("\(setting) \(warning.text)", warning.advice))
        }
        let reapplied = MinIOTargets(given, authorities: nil).read
        for (name, variable) in variables.sorted(by: { $0.key < $1.key }) where given[name] == nil {
            if reapplied.contains(name) {
                ignored.append((variable.setting, "it applies only until a reclaim: set \(name)"))
            } else if declared.read.contains(name) {
                continue
            } else if let refusal = Self.refusal(of: name, variable.setting, in: environment) {
                refusals.append(refusal)
            } else {
                ignored.append((variable.setting, Self.advice(for: name)))
            }
        }
    }

    /// The settings that differ from MinIO's defaults, by the names of their variables.
    private static func variables(of stored: Values, given: [String: String])
        -> [String: (setting: String, value: String)]
    {
        var variables: [String: (setting: String, value: String)] = [:]
        for (subsystem, targets) in stored {
            for (target, values) in targets {
                func name(_ key: String) -> String {
                    let words = [subsystem, renamed["\(subsystem) \(key)"] ?? key]
                    return MinIOVariables.prefix
                        + words.filter { !$0.isEmpty }.joined(separator: "_").uppercased()
                        + (target == "_" ? "" : "_" + target)
                }
                let state = given[name("enable")] ?? values["enable"] ?? ""
                let isOptional = optional.contains(where: subsystem.hasPrefix)
                if MinIOVariables.isOff(state) || isOptional && state.isEmpty { continue }
                for (key, value) in values where !isDefault(key, value) {
                    // An identity provider is not configured by its switch alone.
                    if key == "enable", !isOptional { continue }
                    let place = subsystem + (target == "_" ? "" : ":" + target)
                    variables[name(key)] = (place.isEmpty ? key : "\(place) \(key)", value)
                }
            }
        }
        return variables
    }

    private static func isDefault(_ key: String, _ value: String) -> Bool {
        if value.isEmpty || key == "comment" || defaults.contains("\(key)=\(value)") { return true }
        if key == "csp_policy" { return value.hasPrefix("default-src 'self' 'unsafe-eval'") }
        return !["root_access", "odirect", "browser"].contains(key)
            && (MinIOVariables.isOff(value) || ["0s", "0ms"].contains(value))
    }

    private static func refusal(
        of name: String, _ setting: String, in environment: [String: String]
    )
        -> Refusal?
    {
        if name == "MINIO_API_ROOT_ACCESS", !MinIOVariables.isOn(environment[name]) {
            return Refusal(
                text: "its setting root_access disables the root key, which is not supported (set "
                    + "MINIO_API_ROOT_ACCESS=on to enable that key)", appliesToEveryStart: true)
        }
        guard
            let (text, advice) = MinIOVariables.volumeRefusal(of: name)
                ?? MinIOVariables.refusal(
                    of: name, in: environment, hasCommand: false, isStored: true)
        else { return nil }
        let words = setting.split(separator: " ")[0].split(separator: ":", maxSplits: 1)
        let override =
            name == "MINIO_WORM"
            ? name
            : ([MinIOVariables.prefix + words[0].uppercased(), "ENABLE"]
                + words.dropFirst().map(String.init))
                .joined(separator: "_")
        let effect =
            name.hasPrefix("MINIO_IDENTITY_LDAP") || name.hasPrefix("MINIO_ETCD")
            ? ", which makes the users in the volume work again" : ""
        return Refusal(
            text: "its setting \(setting) \(text) "
                + "(to start without it, set \(override)=off"
                + "\(effect); \(advice))",
            appliesToEveryStart: name.hasPrefix("MINIO_POLICY_"))
    }

    private static func advice(for name: String) -> String {
        switch name {
        case "MINIO_SITE_REGION", "MINIO_REGION_NAME", "MINIO_DOMAIN", "MINIO_BROWSER",
            "MINIO_API_CORS_ALLOW_ORIGIN", "MINIO_STORAGE_CLASS_STANDARD":
            "set \(name) to keep it"
        case _ where name.hasPrefix("MINIO_CREDENTIALS_"): "MINIO_ROOT_USER is the root key"
        default: MinIOVariables.advice(for: name)
        }
    }
}
