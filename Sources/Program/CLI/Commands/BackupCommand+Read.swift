import AdminAPI
import ArgumentParser
import Backup
import ClusterView
import Core
import Foundation
import Messages
import NodeConfiguration

/// The subcommands that read a target, which need no running cluster.
extension BackupCommand {
    struct LocationOptions: ParsableArguments {
        @Argument(help: "A directory or a bucket's URL: a target, or one backup in it.")
        var location: String?
        @Option(
            name: [.customLong("from"), .customLong("to")], help: "The location, as an option.")
        var from: String?

        func validate() throws {
            if location != nil, from != nil { throw ValidationError("give only one location") }
        }

        var text: String? { location ?? from }
    }

    struct List: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "List the backups at a location, or the cluster's records of its backups.")

        @OptionGroup var place: LocationOptions
        @OptionGroup var options: ReportOptions

        private struct Stored: Encodable {
            let id: String
            /// `complete`, `incomplete` or `unusable`.
            var state: String
            var problem: String?
            var cluster: ClusterID?
            var clusterName: String?
            var createdMilliseconds: Int64?
            var isScheduled: Bool?
            var bytes: Int?
            /// Both are `nil` if it holds only the catalogue.
            var dataBytes: Int?
            var omittedChunks: Int?

            init(_ entry: BackupInventory.Entry, s3: S3TargetSettings) async throws {
                id = entry.name
                state = "complete"
                do {
                    switch entry.state {
                    case .incomplete: state = "incomplete"
                    case .unreadable(let error): throw error
                    case .complete(let backup):
                        let manifest = backup.manifest
                        cluster = manifest.cluster
                        clusterName = manifest.clusterName
                        createdMilliseconds = manifest.createdMilliseconds
                        isScheduled = manifest.isScheduled
                        bytes = manifest.bytes
                        if let data = manifest.data {
                            dataBytes = data.bytes
                            omittedChunks = backup.omittedCount
                        }
                        _ = try await backup.opened(s3: s3)
                    }
                } catch let error as BackupError {
                    switch error {
                    case .unreachable, .refused: throw error
                    default: (state, problem) = ("unusable", "\(error)")
                    }
                }
            }
        }

        func run() async throws {
            guard let text = place.text else { return try await listRecords() }
            try await reporting { try await list(at: try BackupLocation(text)) }
        }

        private func list(at location: BackupLocation) async throws {
            let s3: S3TargetSettings = try access().s3
            var backups: [Stored] = []
            for entry in try await BackupInventory(of: try location.target(s3: s3)).entries {
                backups.append(try await Stored(entry, s3: s3))
            }
            if options.json { return try Terminal.printJSON(["backups": backups]) }
            guard !backups.isEmpty else { return Terminal.print("no backups at \(location)") }
            var table = TextTable(["ID", "CREATED", "STATE", "KIND", "SIZE", "DATA", "CLUSTER"])
            for backup in backups {
                table.append([
                    backup.id, backup.createdMilliseconds.map(time) ?? "-", backup.state,
                    backup.isScheduled.map { $0 ? "scheduled" : "manual" } ?? "-",
                    backup.bytes.map(ByteSize.format) ?? "-",
                    backup.dataBytes.map { dataText($0, omitted: backup.omittedChunks ?? 0) }
                        ?? "-",
                    backup.cluster.map { "\(backup.clusterName ?? "") (\($0))" } ?? "-",
                ])
            }
            Terminal.print(table.text)
            for problem in backups.compactMap(\.problem) { Terminal.print(problem.printable) }
        }

        private func listRecords() async throws {
            let list = try await options.client().call(adminAPI.backups.list)
            if options.json { return try Terminal.printJSON(list) }
            guard !list.backups.isEmpty else { return Terminal.print("the cluster has no backups") }
            var table = TextTable([
                "ID", "CREATED", "STATE", "KIND", "SIZE", "DATA", "PIN", "PINNED", "TARGET",
            ])
            for backup in list.backups {
                let pin = backup.pin == "low-space" ? "released for space" : backup.pin
                table.append([
                    backup.id, time(backup.createdMilliseconds), backup.state,
                    backup.isScheduled ? "scheduled" : "manual",
                    backup.bytes > 0 ? ByteSize.format(Int(clamping: backup.bytes)) : "-",
                    dataText(of: backup),
                    backup.pinExpiresMilliseconds.map { "until \(time($0))" } ?? pin,
                    ByteSize.format(Int(clamping: backup.pinnedBytes)), backup.target,
                ])
            }
            Terminal.print(table.text)
            for backup in list.backups {
                if let failure = backup.failure {
                    Terminal.print("\(backup.id): \(failure)".printable)
                }
            }
        }
    }

    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "verify",
            abstract: "Read a backup and check that it is intact.",
            discussion: """
                Always compares sizes and checksums. With ENCRYPTION_KEY or the Vault settings, \
                it also authenticates the manifest and decrypts every block. Without the key, a \
                gateway authenticates the manifest if one is configured and reachable.

                Of a backup with data it reads every chunk, and marks damaged packs in the \
                target, so that the next backup copies their chunks again.
                """)

        @OptionGroup var place: LocationOptions
        @Option(help: "The backup to check. Default: the newest finished one.")
        var id: String?
        @Option(help: BackupCommand.keyFileHelp) var encryptionKeyFile: String?
        @OptionGroup var keyOptions: BackupKeyOptions
        @OptionGroup var options: ReportOptions

        private struct Verified: Encodable {
            let id: BackupID
            let location: String
            let bytes: Int
            let createdMilliseconds: Int64
            let isAuthenticated: Bool
            let isDecrypted: Bool
            let dataBytes: Int?
        }

        func run() async throws {
            guard let text = place.text else {
                throw ValidationError(
                    "give a location: a directory, or a URL like s3://BUCKET/PREFIX")
            }
            try await reporting { try await verify(try BackupLocation(text)) }
        }

        private func verify(_ location: BackupLocation) async throws {
            let access = try access(keyFile: encryptionKeyFile)
            let backup = try await StoredBackup.open(
                location, id: try id.map { try BackupID(parsing: $0) }, s3: access.s3)
            var reader: BackupReader?
            if let keys = try BackupKeySearch(values: access.encryptionKeys, vault: access.vault) {
                reader = try await keyOptions.authenticate(backup, with: keys) {
                    await BackupKeyOptions.keyRing(from: options.connection)
                }
            } else if keyOptions.keyRing != nil {
                throw CommandFailure("--key-ring needs ENCRYPTION_KEY or Vault, which decrypts it")
            }
            let isAuthenticated = reader == nil ? try await isAuthenticByGateway(backup) : true
            let manifest: BackupManifest = backup.manifest
            do {
                try await Self.verifyCatalogue(of: backup, reader: reader)
            } catch let error as BackupError where error.isDamage {
                await setDamageMark(true, on: backup)
                throw error
            }
            try await verifyData(of: backup, reader: reader)
            // Checksums alone do not refute a failed authentication.
            if reader != nil { await setDamageMark(false, on: backup) }
            let verified = Verified(
                id: manifest.id, location: backup.location, bytes: manifest.bytes,
                createdMilliseconds: manifest.createdMilliseconds,
                isAuthenticated: isAuthenticated, isDecrypted: reader != nil,
                dataBytes: manifest.data?.bytes)
            guard !options.json else { return try Terminal.printJSON(verified) }
            let ring = manifest.keyRing.flatMap(KeyRingFile.decode)?.current
            let usesVault =
                reader == nil
                ? ring?.transitCiphertexts.isEmpty == false : access.vault?.ringKey != nil
            Terminal.print(
                Self.text(verified, key: usesVault ? "the KMS_VAULT_ settings" : "ENCRYPTION_KEY"))
        }

        private static func verifyCatalogue(of backup: StoredBackup, reader: BackupReader?)
            async throws
        {
            let progress: BackupProgress = BackupProgress("verifying")
            for file in backup.manifest.files {
                let show: StoredBackup.Progress = {
                    progress.show(RangeID(rawValue: file.range), $0, of: $1)
                }
                if let reader {
                    try await reader.verify(file, progress: show)
                } else {
                    try await backup.verifyChecksum(of: file, progress: show)
                }
            }
        }

        private static func text(_ verified: Verified, key: String) -> String {
            let checked =
                if verified.isDecrypted {
                    "Checked: sizes and checksums; the manifest and every block are authentic and "
                        + "decrypt with \(key)."
                } else if verified.isAuthenticated {
                    "Checked: sizes and checksums; the gateway authenticated the manifest. Not "
                        + "decrypted: set \(key) to authenticate every block."
                } else {
                    "Checked: sizes and checksums only. Not authenticated or decrypted: set "
                        + "\(key) for that."
                }
            let data = verified.dataBytes.map { " and \(ByteSize.format($0)) of data" } ?? ""
            return "backup \(verified.id) is intact: \(ByteSize.format(verified.bytes))\(data) in "
                + "\(verified.location)\n\(checked)"
        }

        /// - Returns: `false` if no gateway could be asked.
        private func isAuthenticByGateway(_ backup: StoredBackup) async throws -> Bool {
            guard options.connection.namesGateway(SettingText.environment) else { return false }
            let body = ManifestSignature(
                keyID: backup.signature.keyID, digest: backup.signature.digest,
                tag: backup.signature.tag)
            let response: SignedClient.Response
            do {
                let client = try options.client()
                response = try await client.send(adminAPI.backups.authenticate.sending(body))
                if !response.text.contains("<Code>BadDigest</Code>") {
                    try AdminBackupSource.check(response, of: client)
                    return true
                }
            } catch {
                Terminal.printError("warning: no gateway authenticated the manifest: \(error)")
                return false
            }
            throw BackupError.source(
                "the gateway rejects \(backup.location): \(SignedClient.errorText(response.text))")
        }
    }
}
