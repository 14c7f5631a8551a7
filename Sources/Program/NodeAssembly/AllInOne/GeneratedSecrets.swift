import Core
import Foundation
import Logging
import NodeConfiguration
import NodeSettings

/// The secrets that a single node generates into its data directory at its first start.
enum GeneratedSecrets {
    private static let secretBytes: Int = 32

    /// Fills in the missing secrets, which are durable when it returns. The caller holds the
    /// directory's locks.
    static func completing(
        _ configuration: NodeConfiguration, logger: Logger
    ) throws -> NodeConfiguration {
        let layout = AllInOneLayout(path: configuration.dataPath)
        var complete = try DerivedSecrets.completing(configuration, logger: logger)
        if complete.clusterSecrets.isEmpty { complete.storedSecrets[.node.clusterSecret] = Date() }
        if !complete.canWrapKeyRing { complete.storedSecrets[.keys.encryptionKey] = Date() }
        if complete.clusterSecrets.isEmpty {
            complete.clusterSecrets = [
                try generate(.node.clusterSecret, in: layout, logger: logger)
            ]
        }
        if !complete.canWrapKeyRing {
            complete.encryptionKeys = [
                try generate(.keys.encryptionKey, in: layout, logger: logger)
            ]
        }
        for setting in [Setting.node.clusterSecret, .keys.encryptionKey] {
            // A directory of secrets may be read-only.
            do { try ShadowCopy.synchronize(layout.path(of: setting)) } catch {
                logger.warning("cannot keep a copy of a secret", metadata: ["error": "\(error)"])
            }
        }
        guard layout.stores(.node.clusterSecret) || layout.stores(.keys.encryptionKey) else {
            return complete
        }
        // Also if an earlier start wrote the files and was killed before it synced their names.
        try DurableFile.syncDirectory(layout.secretsPath)
        try DurableFile.syncDirectory(layout.path)
        guard layout.stores(.keys.encryptionKey) else {
            logger.notice(
                "CLUSTER_SECRET is stored beside the data: keep a copy elsewhere for a restore",
                metadata: ["path": "\(layout.secretsPath)"])
            return complete
        }
        logger.notice(
            """
            secrets are stored beside the data: a copy of this volume can be decrypted, and no \
            backup can be restored without the encryption key. Keep a copy of both secrets \
            elsewhere. To move them out, set \
            CLUSTER_SECRET_FILE and ENCRYPTION_KEY_FILE to the copies and delete the originals
            """, metadata: ["path": "\(layout.secretsPath)"])
        return complete
    }

    /// `nil` if both secrets come from the settings.
    static func backupWarning(_ configuration: NodeConfiguration) -> String? {
        let names: [String] = configuration.storedSecrets.keys.map(\.name).sorted()
        guard !names.isEmpty else { return nil }
        return "backups do not contain the generated \(names.joined(separator: " and ")), which a "
            + "restore may need and only this node's disks hold: keep a copy of secrets/ in its data "
            + "directory on another machine"
    }

    private static func generate(
        _ setting: Setting, in layout: AllInOneLayout, logger: Logger
    ) throws -> Redacted<[UInt8]> {
        let secret = (0..<secretBytes).map { _ in UInt8.random(in: .min ... .max) }
        try store(secret, as: setting, in: layout)
        logger.notice(
            "secret generated",
            metadata: ["setting": "\(setting.name)", "path": "\(layout.path(of: setting))"])
        return Redacted(secret)
    }

    static func store(_ secret: [UInt8], as setting: Setting, in layout: AllInOneLayout) throws {
        let path = layout.path(of: setting)
        // Another process ran here between reading the settings and taking the locks.
        guard !layout.holdsData, !layout.stores(setting) else {
            throw DataDirectoryError.locked(path: layout.path)
        }
        guard mkdir(layout.secretsPath, 0o700) == 0 || errno == EEXIST else {
            throw DataDirectoryError.failed(
                path: layout.secretsPath, operation: "mkdir",
                reason: String(cString: strerror(errno)))
        }
        try DurableFile.replace(path, with: Array((Hex.encode(secret) + "\n").utf8))
    }
}
