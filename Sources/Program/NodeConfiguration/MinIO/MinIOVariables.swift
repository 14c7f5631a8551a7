/// Classifies the `MINIO_` variables that have no equivalent setting.
enum MinIOVariables {
    static let prefix = "MINIO_"

    private static let encryption =
        "objects are always encrypted: set MINIO_KMS_SECRET_KEY or ENCRYPTION_KEY to keep the key "
        + "off the data volume; SSE-KMS needs KMS_VAULT_URL"
    private static let signIn = "register an OIDC provider with `dstnode iam provider create`"
    private static let access = "use `dstnode account` and policies"

    /// By the start of the name after the prefix: what is asked for, and the alternative.
    private static func protections(
        isStored: Bool = false
    ) -> [(names: [String], feature: String, advice: String)] {
        let provider: String = "an identity provider" + (isStored ? "" : " in the environment")
        return [
            (["KMS_", "SSE_"], "encryption by MinIO's key management", encryption),
            (["IDENTITY_", "IAM_JWKS_"], provider, signIn),
            (["POLICY_PLUGIN_", "POLICY_OPA_", "IAM_OPA_"], "external authorization", access),
            (["AUDIT_"], "MinIO's audit log", "set AUDIT_LOG"),
            (["WORM"], "write-once storage", "create buckets with Object Lock"),
            (["CERT_PASSWD"], "an encrypted TLS key", "decrypt the key with `openssl pkey`"),
        ]
    }

    /// The sorted names of all `MINIO_` variables but those that Kubernetes and Docker's links set
    /// for a service whose name starts with "minio".
    static func names(in environment: [String: String]) -> [String] {
        environment.filter { name, value in
            guard name.hasPrefix(prefix) else { return false }
            let isLink =
                name.hasSuffix("_SERVICE_HOST") || name.contains("_SERVICE_PORT")
                || name.contains("_PORT") && (value.hasPrefix("tcp://") || name.contains("_TCP"))
            return !isLink
        }.keys.sorted()
    }

    static func isOff(_ value: String?) -> Bool {
        ["off", "false", "no", "0", "disabled", "ec:0"].contains(value?.lowercased())
    }

    static func isOn(_ value: String?) -> Bool {
        ["on", "true", "t", "1", "enabled"].contains(value?.lowercased())
    }

    /// Whether it switches off a protection, which a take-over needs if MinIO has stored that one.
    static func mayOverrideStoredSetting(_ name: String, _ value: String?) -> Bool {
        let bare = name.dropFirst(prefix.count)
        if bare == "API_ROOT_ACCESS" { return isOn(value) }
        return isOff(value) && (bare == "WORM" || bare.contains("_ENABLE"))
            && (protections().flatMap(\.names) + ["ETCD_"]).contains(where: bare.hasPrefix)
    }

    /// As ``refusal(of:in:hasCommand:isStored:)``, for a variable that matters only to a take-over.
    static func volumeRefusal(of name: String) -> (text: String, advice: String)? {
        guard name == "MINIO_ETCD_ENDPOINTS" else { return nil }
        return ("keeps the users in etcd, which is not read", "import them from an IAM export")
    }

    /// Why a node must not start while it ignores the variable; `nil` if it may.
    ///
    /// - Parameter isStored: Whether the variable stands for a setting in MinIO's volume.
    static func refusal(
        of name: String, in environment: [String: String], hasCommand: Bool, isStored: Bool = false
    ) -> (text: String, advice: String)? {
        func refusal(_ feature: String, _ advice: String) -> (String, String) {
            (
                "asks for \(feature), which is not supported",
                isStored ? advice : "remove it; \(advice)"
            )
        }
        let value = environment[name]
        let bare = name.dropFirst(prefix.count)
        switch bare {
        case "API_ROOT_ACCESS" where isOff(value):
            return refusal("a disabled root key", "give the root key a long random secret")
        case "DISTRIBUTED_MODE_ENABLED" where !isOff(value) && hasCommand:
            return refusal("Bitnami's distributed mode with `server`", "give the servers as URLs")
        case "CONFIG", "CONFIG_ENV_FILE":
            return refusal("MinIO's settings from a file", "pass them as variables (env_file:)")
        default:
            guard !isOff(value), !isSwitchedOff(name, in: environment) else { return nil }
            return protections(isStored: isStored).first {
                $0.names.contains { bare.hasPrefix($0) }
            }
            .map { refusal($0.feature, $0.advice) }
        }
    }

    /// `MINIO_AUDIT_WEBHOOK_ENABLE_X=off` switches off `MINIO_AUDIT_WEBHOOK_ENDPOINT_X`.
    private static func isSwitchedOff(_ name: String, in environment: [String: String]) -> Bool {
        let stem = name.split(separator: "_").prefix(3).joined(separator: "_") + "_ENABLE"
        let switches = environment.filter {
            $0.key.hasPrefix(stem) && name.hasSuffix($0.key.dropFirst(stem.count))
        }
        return !switches.isEmpty && switches.values.allSatisfy { isOff($0) }
    }

    /// What to do about a variable that is ignored.
    static func advice(for name: String) -> String {
        if name.hasPrefix("MINIO_NOTIFY_") {
            return "it applies only to a webhook, Redis, NATS or Kafka target that is enabled, by "
                + "a variable or by the stored settings of a volume that is taken over"
        }
        if name.hasPrefix("MINIO_STORAGE_CLASS_") {
            return "ERASURE_CODING and REPLICATION_FACTOR apply to every storage class"
        }
        return "\"Differences from MinIO\" in the manual lists the variables that are read"
    }
}
