import Core
import HTTPTransport
import NodeSettings
import Vault

/// The `KMS_VAULT_…` settings. `VAULT_ADDR` and its kin belong to other software and are not read.
extension SettingReader {
    private static let podTokenPath = "/var/run/secrets/kubernetes.io/serviceaccount/token"
    private static let caBytesMax = 1 << 20

    /// - Parameter isUsed: If not, incomplete settings are no problem: roles may share a file.
    mutating func vault(isUsed: Bool) -> VaultSettings? {
        let endpoint = vaultEndpoint()
        let authentication = vaultAuthentication(isUsed: isUsed)
        let ringKey = transitKey(.keys.vaultRingKey)
        let oldRingKey = transitKey(.keys.vaultOldRingKey)
        let mount = vaultPath(.keys.vaultMount)
        let namespace = vaultPath(.keys.vaultNamespace)
        let certificates = certificates(.keys.vaultCAFile, isUsed: isUsed || authentication != nil)
        let interval = value(.keys.vaultCheckInterval)
        if ringKey != nil, ringKey == oldRingKey {
            refuse(
                .keys.vaultOldRingKey, "is the same as KMS_VAULT_RING_KEY", "remove one of the two")
        }
        let objectKey = transitKey(.keys.kmsDefaultKey)
        let lifetime = value(.keys.kmsCacheTTL)
        if objectKey != nil, [ringKey, oldRingKey].contains(objectKey) {
            refuse(.keys.kmsDefaultKey, "is a transit key of the key ring", "use another key")
        }
        if isUsed, ringKey ?? oldRingKey ?? objectKey != nil {
            reportMissing(
                .keys.vaultURL, "is not set, but a transit key is", "use https://host:port")
        } else if isUsed, authentication != nil, values[.keys.vaultURL] == nil {
            warn(
                .keys.vaultURL, "is not set, so Vault is not used",
                "set it, or remove the credentials")
        }
        guard let endpoint, let authentication, let mount else { return nil }
        var settings = VaultSettings(endpoint: endpoint, authentication: authentication)
        (settings.ringKey, settings.oldRingKey) = (ringKey, oldRingKey)
        (settings.mount, settings.namespace) = (mount, namespace)
        (settings.caCertificates, settings.checkInterval) = (certificates, interval)
        (settings.defaultObjectKey, settings.cacheLifetime) = (objectKey, lifetime)
        return settings
    }

    /// With a transit key its file may be blank, because deployment templates always name one.
    mutating func encryptionKeys() -> [Redacted<[UInt8]>] {
        if text(.keys.vaultRingKey) != nil, isFileBlank(.keys.encryptionKey) { return [] }
        return hexKeys(.keys.encryptionKey, countMax: 8)
    }

    private mutating func vaultEndpoint() -> HTTPEndpoint? {
        guard let text = text(.keys.vaultURL) else { return nil }
        guard let endpoint = HTTPEndpoint(text) else {
            // Not quoted: it may hold a password.
            refuse(
                .keys.vaultURL, "is not the URL of a server",
                "use https://host:port, without a path or credentials")
            return nil
        }
        if !endpoint.isSecure, !["localhost", "127.0.0.1", "[::1]"].contains(endpoint.host) {
            warn(.keys.vaultURL, "sends the token and keys unencrypted", "use https://")
        }
        return endpoint
    }

    private mutating func vaultAuthentication(isUsed: Bool) -> VaultSettings.Authentication? {
        let token = vaultSecret(.keys.vaultToken)
        let secretID = vaultSecret(.keys.vaultSecretID)
        let roleID = text(.keys.vaultRoleID)
        let role = text(.keys.vaultKubernetesRole)
        let mount = vaultPath(.keys.vaultAuthMount)
        let jwtPath = text(.keys.vaultJWTFile)
        let methods = [Setting.keys.vaultToken, .keys.vaultRoleID, .keys.vaultKubernetesRole].filter
        {
            values[$0] != nil
        }
        if methods.count > 1 {
            refuse(methods[1], "conflicts with \(methods[0].name)", "keep one way to log in")
        } else if isUsed, roleID != nil {
            reportMissing(.keys.vaultSecretID, "is not set, but KMS_VAULT_ROLE_ID is", "set both")
        } else if isUsed, methods.isEmpty, values[.keys.vaultURL] != nil {
            reportMissing(
                .keys.vaultToken, "is not set, but KMS_VAULT_URL is",
                "set it, or KMS_VAULT_ROLE_ID and KMS_VAULT_SECRET_ID, or "
                    + "KMS_VAULT_KUBERNETES_ROLE")
        }
        if let token { return .token(token) }
        if let roleID, let secretID {
            return .appRole(mount: mount ?? "approle", roleID: roleID, secretID: secretID)
        }
        let jwt = VaultSecret(nil, path: jwtPath ?? Self.podTokenPath)
        return role.map { .kubernetes(mount: mount ?? "kubernetes", role: $0, jwt: jwt) }
    }

    private mutating func vaultSecret(_ setting: Setting) -> VaultSecret? {
        guard let text = text(setting) else { return nil }
        if VaultSecret.isValid(text) { return VaultSecret(text, path: files[setting]) }
        refuse(setting, "is not a valid credential", "use printable ASCII without spaces")
        return nil
    }

    private mutating func transitKey(_ setting: Setting) -> String? {
        guard let text = text(setting) else { return nil }
        if VaultSettings.isKeyName(text) { return text }
        refuse(
            setting, "'\(text)' is not the name of a transit key",
            "use up to \(VaultLimits.keyNameBytesMax) letters, digits and underscores, with dots "
                + "or hyphens between them")
        return nil
    }

    private mutating func vaultPath(_ setting: Setting) -> String? {
        guard let text = text(setting) else { return nil }
        let names = text.split(separator: "/")
        if !names.isEmpty, names.allSatisfy({ VaultSettings.isKeyName($0) }) {
            return names.joined(separator: "/")
        }
        refuse(setting, "'\(text)' is not a path in Vault", "use names separated by slashes")
        return nil
    }

    /// The PEM text of the file that the setting names.
    mutating func certificates(_ setting: Setting, isUsed: Bool) -> String? {
        guard let path = text(setting), isUsed else { return nil }
        do {
            let pem = try TextFile.read(path, bytesMax: Self.caBytesMax)
            if VaultSettings.areCertificates(pem) { return pem }
            refuse(setting, "\(path) holds no certificate", "use a PEM file")
        } catch {
            refuse(setting, "\(path) \(error.text)", error.advice)
        }
        return nil
    }
}
