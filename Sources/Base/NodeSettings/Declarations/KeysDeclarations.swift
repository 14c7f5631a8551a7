import Core

/// The root key, the encryption keys and Vault.
package struct KeysDeclarations: Sendable {
    package let rootAccessKey = Setting(
        "ROOT_ACCESS_KEY", roles: [.gateway], traits: [.file],
        "The root access key, with all rights; 3 to 64 characters.")
    package let rootSecretKey = Setting(
        "ROOT_SECRET_KEY", roles: [.gateway], traits: [.secret],
        "The root key's secret, 8 to 256 characters.")
    package let encryptionKey = Setting(
        "ENCRYPTION_KEY", traits: [.secret, .list],
        "64 hex digits, the same on all gateways: encrypts the key ring. During a rotation, "
            + "several separated by commas, the new one first. Required for gateways without "
            + "KMS_VAULT_RING_KEY.")
    package let vaultURL = Setting(
        "KMS_VAULT_URL", roles: [.gateway],
        "Vault or OpenBao, as https://host:port, for SSE-KMS and KMS_VAULT_RING_KEY. Default: "
            + "none.")
    package let vaultRingKey = Setting(
        "KMS_VAULT_RING_KEY",
        "The transit key that wraps the key ring in place of ENCRYPTION_KEY. Default: none.")
    package let vaultOldRingKey = Setting(
        "KMS_VAULT_OLD_RING_KEY",
        "A transit key that only decrypts the key ring, during a move away from it.")
    package let vaultToken = Setting(
        "KMS_VAULT_TOKEN", traits: [.secret],
        "A Vault token. It is renewed, and its file is read again when it changes.")
    package let vaultRoleID = Setting(
        "KMS_VAULT_ROLE_ID", traits: [.file], "The role ID for an AppRole login to Vault.")
    package let vaultSecretID = Setting(
        "KMS_VAULT_SECRET_ID", traits: [.secret],
        "The secret ID for an AppRole login. Its file is read again for each login.")
    package let vaultKubernetesRole = Setting(
        "KMS_VAULT_KUBERNETES_ROLE", "The role for a Kubernetes login to Vault.")
    package let vaultJWTFile = Setting(
        "KMS_VAULT_JWT_FILE",
        "The service account token for a Kubernetes login. Default: the pod's own.")
    package let vaultAuthMount = Setting(
        "KMS_VAULT_AUTH_MOUNT", "The path of Vault's login method. Default: approle or kubernetes.")
    package let vaultMount = Setting(
        "KMS_VAULT_MOUNT", default: "transit", "The path of Vault's transit engine.")
    package let vaultNamespace = Setting(
        "KMS_VAULT_NAMESPACE", "The Vault namespace. Default: none.")
    package let vaultCAFile = Setting(
        "KMS_VAULT_CA_FILE", "PEM certificates to trust for Vault, besides the system's.")
    package let vaultCheckInterval = TypedSetting<Duration>(
        "KMS_VAULT_CHECK_INTERVAL", .duration(from: .seconds(1), to: .seconds(3600)),
        default: "10s",
        "How often a gateway checks Vault, its token and the key ring's transit key; 1s to 1h.")
    package let kmsDefaultKey = Setting(
        "SSE_KMS_DEFAULT_KEY", roles: [.gateway],
        "The transit key for SSE-KMS where neither the request nor the bucket names one. Default: "
            + "none.")
    package let kmsCacheTTL = TypedSetting<Duration>(
        "SSE_KMS_CACHE_TTL", .duration(from: .seconds(0), to: .seconds(3600)), default: "1m",
        "How long a gateway caches a key of SSE-KMS, and so how long a revoked key still works; "
            + "0s to 1h.")
}
