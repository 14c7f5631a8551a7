import ArgumentParser
import Backup
import Coordinator
import Core
import Foundation
import S3Base

/// `dstnode restore`: makes a new coordinator from a backup.
struct RestoreCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Fill an empty data directory from a backup, as the cluster's only voter.",
        discussion: """
            Run it on one coordinator, with the settings of `dstnode start` and the gateways' \
            ENCRYPTION_KEY or Vault settings, while all coordinators are stopped. \
            `dstnode backup --help` \
            describes locations. If a coordinator's data directory has survived, `dstnode \
            recover` loses less. Without --yes and without a terminal it changes nothing. It can \
            be run again after an interruption, until the node has been started. To restore the \
            data too, use `dstnode backup restore`.
            """)

    @Option(
        help: ArgumentHelp(
            "A directory or a bucket's URL: one backup, or a target that holds several.",
            valueName: "location"))
    var from: String

    @Option(help: "The backup to restore. Default: the newest finished one.")
    var id: String?

    @OptionGroup var keyOptions: BackupKeyOptions
    @OptionGroup var options: RebuildOptions
    @OptionGroup(title: "Node settings") var flags: SettingFlags

    func run() async throws {
        try await OfflineRebuild.run(.restore, flags: flags, options: options) { rebuild in
            let stored = try await StoredBackup.open(
                try BackupLocation(from), id: try id.map { try BackupID(parsing: $0) },
                s3: rebuild.configuration.backup.s3)
            let manifest = stored.manifest
            if let known = try rebuild.core.checkRestorable(), known != manifest.cluster {
                throw RebuildError.otherCluster(found: manifest.cluster, directory: known)
            }
            try rebuild.checkCluster(manifest.cluster, name: manifest.clusterName)
            let node = rebuild.configuration
            guard let keys = try BackupKeySearch(values: node.encryptionKeys, vault: node.vault)
            else {
                throw CommandFailure(
                    "ENCRYPTION_KEY is not set, and the backup is encrypted with it: give the "
                        + "gateways' key, for example with --encryption-key-file. With Vault, "
                        + "give KMS_VAULT_URL, KMS_VAULT_RING_KEY and credentials instead")
            }
            let reader = try await keyOptions.authenticate(stored, with: keys)
            let time = ISODate.formatPrecise(WallTime(milliseconds: manifest.createdMilliseconds))
            rebuild.explain(summary(of: stored, createdAt: time))
            if manifest.data != nil {
                rebuild.explain(
                    "This restores only the catalogue. If the storage nodes are lost too, start a "
                        + "new cluster and run `dstnode backup restore` instead.")
            }
            try rebuild.confirm()
            try await rebuild.commit(reason: "backup \(manifest.id), created \(time)") {
                try await extract(reader, into: rebuild.core)
                return []
            }
        }
    }

    private func extract(_ reader: BackupReader, into core: CatalogueRebuild) async throws {
        let total = reader.manifest.bytes
        try core.beginRestore(bytes: total)
        defer { Terminal.endProgress() }
        var finished = 0
        let progress = BackupProgress("restoring")
        for file in reader.manifest.files {
            let path = core.stagedPath(of: RangeID(rawValue: file.range))
            try await reader.extract(file, to: path) { [finished] done, _ in
                progress.show("the catalogue", finished + done, of: total)
            }
            finished += file.bytes
        }
    }

    private func summary(of stored: StoredBackup, createdAt time: String) -> String {
        let manifest = stored.manifest
        return """
            Backup \(stored.location.printable)
            of cluster \(manifest.cluster) (\(manifest.clusterName.printable)), created \(time), \
            \(ByteSize.format(manifest.bytes)).

            This makes a new coordinator the cluster's only voter. All other coordinators are \
            removed permanently, also if they are still running.
            What may be lost: every change since \(time).
              - Objects and buckets written since are missing.
              - Objects deleted or overwritten since are listed again, and may be unreadable.
              - Access keys and join tokens revoked since are valid again; newer ones are unknown.
            """
    }
}
