import Backup
import NodeSettings
import Testing

@testable import NodeConfiguration

private func sources(_ environment: [String: String]) -> ConfigurationSources {
    ConfigurationSources(
        flags: [:], environment: environment, yamlPath: nil,
        machine: .init(hostName: "host-7", address: "127.0.0.1"))
}

private func loadGateway(_ more: [String: String]) throws -> LoadedConfiguration {
    let key = "00112233445566778899aabbccddeeff0123456789abcdeffedcba9876543210"
    let base = [
        "NODE_TYPE": "gateway", "CLUSTER_SECRET": key, "ENCRYPTION_KEY": String(key.reversed()),
        "SEED_NODES": "127.0.0.2:9000",
    ]
    return try NodeConfiguration.load(sources(base.merging(more) { $1 }))
}

struct BackupSettingTests {
    @Test func `a schedule is read, and its secret is never shown`() throws {
        let loaded = try loadGateway([
            "BACKUP_TARGET": "s3://vault/a", "BACKUP_INTERVAL": "6h",
            "BACKUP_S3_ENDPOINT": "http://127.0.0.1:1", "BACKUP_S3_ACCESS_KEY": "id",
            "BACKUP_S3_SECRET_KEY": "hush",
        ])
        let (backup, settings) = (loaded.configuration.backup, loaded.configuration.settings)
        #expect(backup.target == .s3(bucket: "vault", prefix: "a"))
        #expect(settings[.backup.interval] == .seconds(6 * 3600) && settings[.backup.keep] == 7)
        #expect(backup.s3.secretKey == "hush")
        #expect(!(loaded.report + "\(loaded.configuration)").contains("hush"))
    }

    @Test(arguments: [
        ("BACKUP_TARGET", "relative/path", "is not a backup location"),
        ("BACKUP_TARGET", "https://example.com/vault", "is not a backup location"),
        ("BACKUP_KEEP", "0", "from 1 to 500"),
        ("BACKUP_RATE", "1KiB", "too small"),
        ("BACKUP_S3_ENDPOINT", "127.0.0.1:9000", "is not the URL"),
    ])
    func `bad settings are refused`(name: String, value: String, expected: String) {
        let error = #expect(throws: ConfigurationProblems.self) { try loadGateway([name: value]) }
        #expect(error?.description.contains(expected) == true)
    }

    @Test(arguments: [
        ("BACKUP_S3_ACCESS_KEY", "id"), ("BACKUP_S3_ENDPOINT", "http://127.0.0.1:1"),
        ("AWS_EC2_METADATA_DISABLED", "true"),
    ])
    func `an S3 target uses the role only without other settings`(name: String, value: String)
        throws
    {
        let target = ["BACKUP_TARGET": "s3://vault"]
        #expect(try loadGateway(target).configuration.backup.s3.usesInstanceRole)
        let error = #expect(throws: ConfigurationProblems.self) {
            try loadGateway(target.merging([name: value]) { $1 })
        }
        #expect(error?.description.contains("BACKUP_S3_SECRET_KEY: is not set") == true)
    }

    @Test func `an interval without a target is a warning`() throws {
        #expect(
            try loadGateway(["BACKUP_INTERVAL": "1h"]).warnings.contains {
                $0.text.contains("no backups")
            })
    }

    @Test func `tools need no node settings, and ignore the AWS variables`() throws {
        let access = try NodeConfiguration.loadBackupAccess(
            sources(["AWS_ENDPOINT_URL": "http://127.0.0.1:1", "AWS_ACCESS_KEY_ID": "root"]))
        #expect(access.s3 == S3TargetSettings())
    }
}
