/// The vocabulary of settings. One name serves everywhere: `NODE_TYPE` in the environment,
/// `node_type` in YAML, `--node-type` as a flag.
package enum Setting: String, CaseIterable, Sendable {
    case nodeType = "NODE_TYPE"
    case nodeID = "NODE_ID"
    case listenAddress = "LISTEN_ADDRESS"
    case advertiseAddress = "ADVERTISE_ADDRESS"
    case dataPath = "DATA_PATH"
    case dataPaths = "DATA_PATHS"
    case requireMounts = "REQUIRE_MOUNTS"
    case replicateCatalogue = "REPLICATE_CATALOGUE"
    case storageBackend = "STORAGE_BACKEND"
    case replicationFactor = "REPLICATION_FACTOR"
    case erasureCoding = "ERASURE_CODING"
    case discoveryMethod = "DISCOVERY_METHOD"
    case seedNodes = "SEED_NODES"
    case discoveryDNSNames = "DISCOVERY_DNS_NAMES"
    case discoveryDNSServer = "DISCOVERY_DNS_SERVER"
    case discoveryPort = "DISCOVERY_PORT"
    case discoveryAzureClientID = "DISCOVERY_AZURE_CLIENT_ID"
    case lifecycle = "LIFECYCLE"
    case launchHook = "LAUNCH_HOOK"
    case terminationHookTimeout = "TERMINATION_HOOK_TIMEOUT"
    case capacity = "CAPACITY_GB"
    case zone = "ZONE"
    case clusterName = "CLUSTER_NAME"
    case clusterSecret = "CLUSTER_SECRET"
    case joinToken = "JOIN_TOKEN"
    case joinTokenSource = "JOIN_TOKEN_SOURCE"
    case storageTokenTarget = "STORAGE_TOKEN_TARGET"
    case gatewayTokenTarget = "GATEWAY_TOKEN_TARGET"
    case joinTokenLifetime = "JOIN_TOKEN_LIFETIME"
    case bootstrapExpect = "BOOTSTRAP_EXPECT"
    case formCluster = "FORM_CLUSTER"
    case rootAccessKey = "ROOT_ACCESS_KEY"
    case rootSecretKey = "ROOT_SECRET_KEY"
    case encryptionKey = "ENCRYPTION_KEY"
    case vaultURL = "KMS_VAULT_URL"
    case vaultRingKey = "KMS_VAULT_RING_KEY"
    case vaultOldRingKey = "KMS_VAULT_OLD_RING_KEY"
    case vaultToken = "KMS_VAULT_TOKEN"
    case vaultRoleID = "KMS_VAULT_ROLE_ID"
    case vaultSecretID = "KMS_VAULT_SECRET_ID"
    case vaultKubernetesRole = "KMS_VAULT_KUBERNETES_ROLE"
    case vaultJWTFile = "KMS_VAULT_JWT_FILE"
    case vaultAuthMount = "KMS_VAULT_AUTH_MOUNT"
    case vaultMount = "KMS_VAULT_MOUNT"
    case vaultNamespace = "KMS_VAULT_NAMESPACE"
    case vaultCAFile = "KMS_VAULT_CA_FILE"
    case vaultCheckInterval = "KMS_VAULT_CHECK_INTERVAL"
    case kmsDefaultKey = "SSE_KMS_DEFAULT_KEY"
    case kmsCacheTTL = "SSE_KMS_CACHE_TTL"
    case s3Region = "S3_REGION"
    case s3Domain = "S3_DOMAIN"
    case websiteDomain = "WEBSITE_DOMAIN"
    case defaultBuckets = "DEFAULT_BUCKETS"
    case provisionFile = "PROVISION_FILE"
    case gatewayMemory = "GATEWAY_MEMORY"
    case metadataRanges = "METADATA_RANGES"
    case repairDelay = "REPAIR_DELAY"
    case repairRate = "REPAIR_RATE"
    case scrubInterval = "SCRUB_INTERVAL"
    case scrubRate = "SCRUB_RATE"
    case fsckInterval = "FSCK_INTERVAL"
    case inlineLimit = "INLINE_LIMIT"
    case garbageGrace = "GARBAGE_GRACE"
    case sweepAge = "SWEEP_AGE"
    case staleUploadsExpiry = "STALE_UPLOADS_EXPIRY"
    case lifecycleDay = "LIFECYCLE_DAY"
    case lifecycleRate = "LIFECYCLE_RATE"
    case upgradeFinalizeAfter = "UPGRADE_FINALIZE_AFTER"
    case backupTarget = "BACKUP_TARGET"
    case backupInterval = "BACKUP_INTERVAL"
    case backupKeep = "BACKUP_KEEP"
    case backupWithData = "BACKUP_WITH_DATA"
    case backupRate = "BACKUP_RATE"
    case backupS3Endpoint = "BACKUP_S3_ENDPOINT"
    case backupS3Region = "BACKUP_S3_REGION"
    case backupS3AccessKey = "BACKUP_S3_ACCESS_KEY"
    case backupS3SecretKey = "BACKUP_S3_SECRET_KEY"
    case backupS3CAFile = "BACKUP_S3_CA_FILE"
    case tlsCertFile = "TLS_CERT_FILE"
    case tlsKeyFile = "TLS_KEY_FILE"
    case tlsRequired = "TLS_REQUIRED"
    case tlsCAFile = "TLS_CA_FILE"
    case trustedProxies = "TRUSTED_PROXIES"
    case customerKeysOverHTTP = "SSE_C_ALLOW_HTTP"
    case signatureV2 = "S3_ALLOW_SIGV2"
    case console = "CONSOLE"
    case consoleAddress = "CONSOLE_ADDRESS"
    case metricsToken = "METRICS_TOKEN"
    case auditLog = "AUDIT_LOG"
    case auditReads = "AUDIT_READS"
    case auditOverflow = "AUDIT_OVERFLOW"
    case auditBuffer = "AUDIT_BUFFER"
    case auditRotateSize = "AUDIT_ROTATE_SIZE"
    case auditRotateKeep = "AUDIT_ROTATE_KEEP"
    case auditToken = "AUDIT_TOKEN"
    case logLevel = "LOG_LEVEL"
    case logFormat = "LOG_FORMAT"

    /// Every variable that is a setting or names the file of one.
    static let variableNames = allCases.flatMap {
        $0.mayBeInFile ? [$0.name, $0.fileName] : [$0.name]
    }

    static let referenceAdvice = "see `dstnode start --help` for all settings"

    /// In the environment.
    package var name: String { rawValue }

    /// In YAML: lower case, with underscores.
    package var key: String { rawValue.lowercased() }

    /// Without the dashes; a secret is given by a file, since `ps` shows flags to everybody.
    package var flag: String { (isSecret ? fileKey : key).replacing("_", with: "-") }

    /// The short words of the deployment guide, accepted besides ``flag``.
    package var shortFlag: String? {
        switch self {
        case .listenAddress: "address"
        case .seedNodes: "seeds"
        case .capacity: "capacity"
        case .replicationFactor: "replication"
        case .discoveryMethod: "discovery"
        default: nil
        }
    }

    /// Shown to nobody, and never a flag.
    package var isSecret: Bool {
        switch self {
        case .clusterSecret, .joinToken, .rootSecretKey, .encryptionKey, .backupS3SecretKey,
            .metricsToken, .auditToken, .vaultToken, .vaultSecretID:
            true
        default: false
        }
    }

    /// May also be given as `…_FILE`: the path of a file that holds it. An access key is no secret,
    /// but lives beside one.
    package var mayBeInFile: Bool {
        isSecret || self == .rootAccessKey || self == .backupS3AccessKey || self == .vaultRoleID
    }

    /// Values separated by commas, or a YAML list.
    var isList: Bool {
        switch self {
        case .seedNodes, .clusterSecret, .encryptionKey, .discoveryMethod, .discoveryDNSNames,
            .trustedProxies, .defaultBuckets, .dataPaths, .capacity:
            true
        default: false
        }
    }

    /// The name under which its file is given in YAML; `_FILE` in the environment.
    package var fileKey: String { key + "_file" }
    package var fileName: String { name + "_FILE" }

    /// Under which a service manager hands over a secret: `cluster-secret`.
    package var credentialName: String { key.replacing("_", with: "-") }

    /// `nil`: none, or worked out from the machine and the other settings.
    package var defaultText: String? {
        switch self {
        case .listenAddress: "0.0.0.0:9000"
        case .dataPath: "/var/lib/dstorage"
        case .requireMounts, .replicateCatalogue: "true"
        case .storageBackend: "sqlite"
        case .replicationFactor: "3"
        case .erasureCoding: "off"
        case .discoveryMethod: "static"
        case .discoveryPort: "9000"
        case .lifecycle: "none"
        case .terminationHookTimeout: "14m"
        case .joinTokenLifetime: "30d"
        case .zone: "default"
        case .clusterName: "dstorage"
        case .bootstrapExpect: "3"
        case .formCluster: "auto"
        case .kmsCacheTTL: "1m"
        case .vaultMount: "transit"
        case .vaultCheckInterval: "10s"
        case .gatewayMemory: "192MiB"
        case .metadataRanges: "4"
        case .repairDelay: "10m"
        case .repairRate: "256MiB"
        case .scrubInterval: "7d"
        case .scrubRate: "64MiB"
        case .fsckInterval: "24h"
        case .inlineLimit: "8KiB"
        case .garbageGrace: "10m"
        case .sweepAge: "24h"
        case .staleUploadsExpiry: "7d"
        case .lifecycleDay: "24h"
        case .lifecycleRate: "10000"
        case .upgradeFinalizeAfter: "24h"
        case .backupInterval: "24h"
        case .backupKeep: "7"
        case .backupWithData: "false"
        case .backupRate: nil
        case .tlsRequired: "false"
        case .customerKeysOverHTTP, .signatureV2: "false"
        case .console: "true"
        case .auditLog: "stdout"
        case .auditReads: "false"
        case .auditOverflow: "drop"
        case .auditBuffer: "16MiB"
        case .auditRotateSize: "100MiB"
        case .auditRotateKeep: "10"
        case .logLevel: "info"
        case .logFormat: "auto"
        case .nodeType, .nodeID, .advertiseAddress, .seedNodes, .capacity, .clusterSecret,
            .joinToken, .rootAccessKey, .rootSecretKey, .encryptionKey, .s3Region, .s3Domain,
            .discoveryDNSNames, .discoveryDNSServer, .discoveryAzureClientID, .backupTarget,
            .backupS3Endpoint, .backupS3AccessKey, .backupS3SecretKey, .tlsCertFile, .tlsKeyFile,
            .tlsCAFile, .trustedProxies, .metricsToken, .auditToken, .backupS3Region, .launchHook,
            .vaultURL, .vaultRingKey, .vaultOldRingKey, .vaultToken, .vaultRoleID, .vaultSecretID,
            .vaultKubernetesRole, .vaultJWTFile, .vaultAuthMount, .vaultNamespace, .vaultCAFile,
            .kmsDefaultKey, .backupS3CAFile,
            .defaultBuckets, .provisionFile, .consoleAddress, .dataPaths,
            .joinTokenSource, .storageTokenTarget, .gatewayTokenTarget, .websiteDomain:
            nil
        }
    }
}
