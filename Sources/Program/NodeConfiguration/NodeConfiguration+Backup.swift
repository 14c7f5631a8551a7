import Backup
import Core
import Vault

/// The `BACKUP_…` settings.
extension NodeConfiguration {
    package struct BackupSettings: Sendable, Equatable {
        /// Gateways write scheduled backups to it; `nil`: there is no schedule.
        package var target: BackupLocation?
        package var interval: Duration
        package var keep: Int
        package var withData: Bool
        /// Bytes per second; `nil`: unlimited.
        package var rate: Int?
        package var s3: S3TargetSettings
    }

    /// What a tool needs to write or read a backup.
    package struct BackupAccess: Sendable {
        package var s3: S3TargetSettings
        /// Empty unless `ENCRYPTION_KEY` is set.
        package var encryptionKeys: [Redacted<[UInt8]>]
        package var vault: VaultSettings?
    }

    /// - Throws: ``ConfigurationProblems`` of these settings alone.
    package static func loadBackupAccess(_ sources: ConfigurationSources) throws -> BackupAccess {
        var reader = SettingReader(sources)
        var keys = reader.encryptionKeys()
        let layout = AllInOneLayout(path: reader.text(.dataPath) ?? "")
        if reader.values[.encryptionKey] == nil, layout.stores(.encryptionKey) {
            keys = reader.hexKeys(.encryptionKey, inFile: layout.path(of: .encryptionKey))
        }
        let access = BackupAccess(
            s3: readS3Target(&reader, sources, isUsed: true), encryptionKeys: keys,
            vault: reader.vault(isUsed: false))
        guard reader.problems.isEmpty else {
            throw ConfigurationProblems(problems: reader.problems, warnings: reader.warnings)
        }
        return access
    }

    static func readBackup(
        _ reader: inout SettingReader, _ role: NodeRole?, _ sources: ConfigurationSources
    ) -> BackupSettings {
        let month = Duration.seconds(30 * 86400)
        let settings = BackupSettings(
            target: readBackupTarget(&reader),
            interval: reader.duration(.backupInterval, in: .seconds(1)...month) ?? month,
            keep: reader.whole(.backupKeep, in: 1...500) ?? 1,
            withData: reader.flag(.backupWithData) ?? false,
            rate: reader.size(.backupRate, min: BackupLimits.rateMin),
            s3: readS3Target(&reader, sources, isUsed: role == .gateway))
        guard role == .gateway else { return settings }
        if case .s3 = settings.target, !settings.s3.usesInstanceRole {
            for setting in [Setting.backupS3Endpoint, .backupS3AccessKey, .backupS3SecretKey] {
                reader.miss(
                    setting, "is not set, but BACKUP_TARGET is an S3 location",
                    "set it; the AWS_ variables are not used for backups. To use the instance's "
                        + "role, set none of the three, nor AWS_EC2_METADATA_DISABLED")
            }
        }
        for setting in [Setting.backupInterval, .backupKeep, .backupWithData]
        where reader.values[.backupTarget] == nil && reader.values[setting]?.origin != .standard {
            reader.warn(
                setting, "has no effect, so no backups are scheduled", "set BACKUP_TARGET too")
        }
        return settings
    }

    private static func readBackupTarget(_ reader: inout SettingReader) -> BackupLocation? {
        guard let text = reader.text(.backupTarget) else { return nil }
        if text.hasPrefix("/") || text.contains("://"), let location = try? BackupLocation(text) {
            return location
        }
        reader.refuse(
            .backupTarget, "'\(text.prefix { $0 != "?" })' is not a backup location",
            "use an absolute path, \(BackupLocation.urlForms), with a valid bucket name")
        return nil
    }

    private static func readS3Target(
        _ reader: inout SettingReader, _ sources: ConfigurationSources, isUsed: Bool
    ) -> S3TargetSettings {
        var settings = S3TargetSettings(
            endpoint: reader.text(.backupS3Endpoint), region: reader.label(.backupS3Region),
            accessKey: reader.text(.backupS3AccessKey), secretKey: reader.text(.backupS3SecretKey))
        settings.caCertificates = reader.certificates(.backupS3CAFile, isUsed: isUsed)
        // Discovery reports an invalid client ID.
        settings.instance = InstanceIdentitySettings(
            environment: SettingText.normalized(sources.environment),
            azureClientID: reader.text(.discoveryAzureClientID))
        if let endpoint = settings.endpoint, !S3TargetSettings.isEndpoint(endpoint) {
            reader.refuse(
                .backupS3Endpoint, "is not the URL of an S3 service",
                "use http://host:port or https://host, without a path or credentials")
        }
        if settings.accessKey?.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) == false {
            reader.refuse(
                .backupS3AccessKey, "is not a valid access key",
                "use printable ASCII characters without spaces")
        }
        return settings
    }
}
