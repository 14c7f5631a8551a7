import CLibCrypto
import Core
import Foundation
import Logging
import NodeConfiguration
import NodeSettings

/// Derives the cluster's secrets from the root password, for nodes that share only that password
/// and MinIO's server URLs (decision 68).
enum DerivedSecrets {
    /// Derives and stores the missing secrets. The caller holds the directory's locks.
    static func completing(
        _ configuration: NodeConfiguration, logger: Logger
    ) throws -> NodeConfiguration {
        guard configuration.minio.serverCount > 1, let root = configuration.rootKey else {
            return configuration
        }
        try discardProvisional(configuration)
        var missing: [Setting] = configuration.clusterSecrets.isEmpty ? [.node.clusterSecret] : []
        if !configuration.canWrapKeyRing { missing.append(.keys.encryptionKey) }
        guard !missing.isEmpty else { return configuration }
        let master = try stretch(root)
        let secrets = missing.map { HMACSHA256.derive(from: master, info: $0.name) }
        let layout = AllInOneLayout(path: configuration.dataPath)
        try mark(secrets, in: layout)
        var complete = configuration
        for (setting, secret) in zip(missing, secrets) {
            try GeneratedSecrets.store(secret, as: setting, in: layout)
            complete.storedSecrets[setting] = AllInOneLayout.modificationDate(
                of: layout.path(of: setting))
            if setting == .node.clusterSecret {
                complete.clusterSecrets = [Redacted(secret)]
            } else {
                complete.encryptionKeys = [Redacted(secret)]
            }
        }
        logger.warning(
            """
            secrets derived from the root password: they are stored, so the password can change, \
            but this password yields them until they are rotated. After a change, give a node with \
            an empty volume a copy of them
            """,
            metadata: [
                "settings": "\(missing.map(\.name).joined(separator: ", "))",
                "path": "\(layout.secretsPath)",
            ])
        return complete
    }

    typealias Secret = (setting: Setting, secret: [UInt8])

    /// The secrets that the node accepts, and that one of its drives records as derived.
    static func inUse(by configuration: NodeConfiguration) -> [Secret] {
        let layouts: [AllInOneLayout] = ([configuration.dataPath] + configuration.places)
            .map(AllInOneLayout.init)
        let all: [Secret] =
            configuration.clusterSecrets.map { (.node.clusterSecret, $0.value) }
            + configuration.encryptionKeys.map { (.keys.encryptionKey, $0.value) }
        return all.filter { own in layouts.contains { $0.isMarkedDerived(own.secret) } }
    }

    /// A note for `dstnode status`, if the present root password does not yield all of them.
    static func formerPasswordNote(
        on derived: [Secret], _ configuration: NodeConfiguration, logger: Logger
    ) throws -> String? {
        guard !derived.isEmpty else { return nil }
        let master: [UInt8]? = try configuration.rootKey.map(stretch)
        let names: [String] = derived.filter { own in
            master.map { HMACSHA256.derive(from: $0, info: own.setting.name) } != own.secret
        }.map(\.setting.name)
        guard !names.isEmpty else { return nil }
        logger.warning(
            "a former root password still yields secrets that are in use: rotate them",
            metadata: ["settings": "\(names.joined(separator: ", "))"])
        return "a former root password still yields \(names.joined(separator: " and ")), so anyone "
            + "who knows it can join a server or decrypt the disks: see \"After a change of the "
            + "root password\" in \"Replace MinIO\" in the manual"
    }

    static func mark(_ secrets: [[UInt8]], in layout: AllInOneLayout) throws {
        try DurableFile.replace(
            layout.derivedMarkPath,
            with: Array(secrets.map(AllInOneLayout.derivedMark).joined().utf8))
    }

    /// scrypt with 32 MiB. Nodes of every release must get the same result: change nothing here.
    private static func stretch(_ root: NodeConfiguration.RootKey) throws -> [UInt8] {
        let password = root.secretKey.value
        let salt = Array("dstorage cluster secrets 1 \(root.accessKey)".utf8)
        var key = [UInt8](repeating: 0, count: 32)
        let result = EVP_PBE_scrypt(
            password, password.utf8.count, salt, salt.count, 1 << 15, 8, 4, 64 << 20, &key,
            key.count)
        guard result == 1 else {
            throw AllInOneDirectory.Refusal(
                description: "cannot derive secrets from the root password, because libcrypto's "
                    + "scrypt failed: set CLUSTER_SECRET and ENCRYPTION_KEY")
        }
        return key
    }

    private static func discardProvisional(_ configuration: NodeConfiguration) throws {
        for layout in configuration.places.map(AllInOneLayout.init) {
            for setting in configuration.provisionalSecrets where layout.stores(setting) {
                try FileManager.default.removeItem(atPath: layout.path(of: setting))
                try ShadowCopy.synchronize(layout.path(of: setting))
                try DurableFile.syncDirectory(layout.secretsPath)
            }
        }
    }
}
