import Backup
import Core
import NodeSettings
import Vault

/// The `BACKUP_…` settings.
extension NodeConfiguration {
    package struct BackupSettings: Sendable, Equatable {
        /// Gateways write scheduled backups to it; `nil`: there is no schedule.
        package var target: BackupLocation?
        package var s3: S3TargetSettings
    }

    /// What a tool needs to write or read a backup.
    package struct BackupAccess: Sendable {
        package var s3: S3TargetSettings
        /// Empty unless `ENCRYPTION_KEY` is set.
        package var encryptionKeys: [Redacted<[UInt8]>]
        package var vault: VaultSettings?
        /// Of a node with all roles that has the same settings.
        package var dataPaths: [String] = []
    }

    /// - Throws: ``ConfigurationProblems`` of these settings alone.
    package static func loadBackupAccess(_ sources: ConfigurationSources) throws -> BackupAccess {
        var reader = SettingReader(sources, locatesData: true)
        var keys = reader.encryptionKeys()
        let drives =
            [reader.text(.node.dataPath) ?? ""]
            + (reader.text(.node.dataPaths).flatMap { try? PathList.parse($0) } ?? [])
        let layouts = drives.flatMap { ["\($0)/\(MinIOService.ownDirectoryName)", $0] }
            .map(AllInOneLayout.init)
        if reader.values[.keys.encryptionKey] == nil,
            let layout = layouts.first(where: { $0.stores(.keys.encryptionKey) })
        {
            keys = reader.hexKeys(.keys.encryptionKey, inFile: layout.path(of: .keys.encryptionKey))
        }
        keys += reader.minio.staticKeys.map(\.bytes)
        let access = BackupAccess(
            s3: readS3Target(&reader, sources, isUsed: true), encryptionKeys: keys,
            vault: reader.vault(isUsed: false), dataPaths: layouts.filter(\.exists).map(\.path))
        guard reader.problems.isEmpty else {
            throw ConfigurationProblems(problems: reader.problems, warnings: reader.warnings)
        }
        return access
    }

    static func readBackup(
        _ reader: inout SettingReader, _ role: NodeRole?, _ sources: ConfigurationSources
    ) -> BackupSettings {
        let target = readBackupTarget(&reader)
        reader.read([.backup.interval, .backup.keep, .backup.withData, .backup.rate])
        reader.read([.backup.incrementalSize])
        let settings = BackupSettings(
            target: target, s3: readS3Target(&reader, sources, isUsed: role == .gateway))
        guard role == .gateway else { return settings }
        if case .s3 = settings.target, !settings.s3.usesInstanceRole {
            for setting in [Setting.backup.s3Endpoint, .backup.s3AccessKey, .backup.s3SecretKey] {
                reader.reportMissing(
                    setting, "is not set, but BACKUP_TARGET is an S3 location",
                    "set it; the AWS_ variables are not used for backups. To use the instance's "
                        + "role, set none of the three, nor AWS_EC2_METADATA_DISABLED")
            }
        }
        for setting in [.backup.interval, .backup.keep, .backup.withData] as [Setting]
        where reader.values[.backup.target] == nil && reader.values[setting]?.origin != .standard {
            reader.warn(
                setting, "has no effect, so no backups are scheduled", "set BACKUP_TARGET too")
        }
        return settings
    }

    private static func readBackupTarget(_ reader: inout SettingReader) -> BackupLocation? {
        guard let text = reader.text(.backup.target) else { return nil }
        if text.hasPrefix("/") || text.contains("://"), let location = try? BackupLocation(text) {
            return location
        }
        reader.refuse(
            .backup.target, "'\(text.prefix { $0 != "?" })' is not a backup location",
            "use an absolute path, \(BackupLocation.urlForms), with a valid bucket name")
        return nil
    }

    private static func readS3Target(
        _ reader: inout SettingReader, _ sources: ConfigurationSources, isUsed: Bool
    ) -> S3TargetSettings {
        var settings = S3TargetSettings(
            endpoint: reader.text(.backup.s3Endpoint), region: reader.value(.backup.s3Region),
            accessKey: reader.text(.backup.s3AccessKey), secretKey: reader.text(.backup.s3SecretKey)
        )
        settings.caCertificates = reader.certificates(.backup.s3CAFile, isUsed: isUsed)
        // Discovery reports an invalid client ID.
        settings.instance = InstanceIdentitySettings(
            environment: SettingText.normalized(sources.environment),
            azureClientID: reader.text(.node.discoveryAzureClientID))
        if let endpoint = settings.endpoint, !S3TargetSettings.isEndpoint(endpoint) {
            reader.refuse(
                .backup.s3Endpoint, "is not the URL of an S3 service",
                "use http://host:port or https://host, without a path or credentials")
        }
        if settings.accessKey?.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) == false {
            reader.refuse(
                .backup.s3AccessKey, "is not a valid access key",
                "use printable ASCII characters without spaces")
        }
        return settings
    }
}
