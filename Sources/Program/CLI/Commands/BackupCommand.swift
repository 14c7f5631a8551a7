import AdminAPI
import ArgumentParser
import Backup
import BackupJobs
import Core
import Foundation
import NodeAssembly
import NodeConfiguration
import NodeSettings
import S3
import UnixSignals

/// `dstnode backup`: backups of the catalogue, with or without the data.
struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Create, list, verify, restore and delete backups.",
        discussion: """
            A backup holds the catalogue, which includes small objects. With --with-data it also \
            holds the chunks on the storage nodes. It is encrypted under the cluster's key ring.

            A location is a directory on this machine, or s3://BUCKET/PREFIX with \
            BACKUP_S3_ENDPOINT, BACKUP_S3_ACCESS_KEY, BACKUP_S3_SECRET_KEY (or \
            BACKUP_S3_SECRET_KEY_FILE) and optionally BACKUP_S3_REGION in the environment. On a \
            cloud instance, s3:// without these settings, gs://BUCKET/PREFIX and \
            https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX use the instance's identity.
            """,
        subcommands: [
            Create.self, Start.self, List.self, Verify.self, Cancel.self, Delete.self,
            Prune.self, AcceptTarget.self, EndSchedule.self, Restore.self, CancelRestore.self,
        ])

    static var keyFileHelp: ArgumentHelp {
        ArgumentHelp("A file with the ENCRYPTION_KEY of the backup's cluster.", valueName: "file")
    }

    /// The S3 settings and `ENCRYPTION_KEY`, from the environment or the file in `DST_CONFIG`.
    static func access(keyFile: String? = nil) throws -> NodeConfiguration.BackupAccess {
        let flags = keyFile.map { [Setting.keys.encryptionKey.flagKey: $0] } ?? [:]
        return try NodeConfiguration.loadBackupAccess(
            ConfigurationSources(
                flags: flags, environment: ProcessInfo.processInfo.environment, yamlPath: nil,
                machine: .current()))
    }

    /// Runs a subcommand. Errors quote manifests and servers, so they are escaped.
    static func reporting(_ body: () async throws -> Void) async throws {
        do {
            try await body()
        } catch let error as BackupError {
            Terminal.endProgress()
            throw CommandFailure("\(error)")
        }
    }

    static func warn(ofSecrets backup: BackupReport) {
        if let warning = backup.secretsWarning {
            Terminal.printError("warning: \(warning.printable)")
        }
    }

    static func time(_ milliseconds: Int64) -> String {
        ISODate.formatPrecise(WallTime(milliseconds: milliseconds))
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "create",
            abstract: "Back up a running cluster: its catalogue, or everything.")
        private static let packsAtOnce = 4

        @Option(help: "The target: a directory or a bucket's URL. It can hold many backups.")
        var to: String
        @Option(
            help: """
                How long the chunks of objects that are deleted after the backup stay on the \
                storage nodes, so that a restore finds them. Default: 7d, and none with --with-data.
                """)
        var pin: DurationOption?
        @Flag(
            help: """
                Also copy the chunks that the target does not have yet. After an interruption, \
                run the command again to continue.
                """)
        var withData = false
        @Option(help: "The most bytes to copy per second, such as 50MiB. Default: no limit.")
        var rate: String?
        @OptionGroup var options: ReportOptions

        private struct Created: Encodable {
            let id: BackupID
            let location: String
            let bytes: Int
            let createdMilliseconds: Int64
            let pinExpiresMilliseconds: Int64?
            let data: BackupDataReport?
        }

        private func pinSeconds() throws -> Int64 {
            try pin?.value(of: "--pin").components.seconds ?? (withData ? 0 : 7 * 86_400)
        }

        func validate() throws {
            guard NewBackup.pinSecondsRange.contains(try pinSeconds()) else {
                throw ValidationError("--pin must be at most 366d")
            }
            if let rate, ByteSize.parse(rate) ?? 0 < BackupLimits.rateMin {
                throw ValidationError(
                    "--rate must be a size of at least \(ByteSize.format(BackupLimits.rateMin)), "
                        + "such as 50MiB")
            }
        }

        func run() async throws { try await reporting { try await create() } }

        private func create() async throws {
            let location = try BackupLocation(to)
            try refuseUnmountedDisk(at: location)
            let target = try location.target(s3: try access().s3)
            // A limit on file sizes then fails the write, which is cleaned up.
            signal(SIGXFSZ, SIG_IGN)
            let request = NewBackup(
                target: "\(location)", pinSeconds: try pinSeconds(), withData: withData)
            let client: SignedClient = try options.client()
            let source = try await AdminBackupSource.begin(request, by: client)
            await warnOfMigration(client)
            await warnOfPlace(target, client)
            let progress = BackupProgress("writing")
            let packsAtOnce: Int = MemoryAssembly.fitCommand() ? 1 : Self.packsAtOnce
            let phase = BackupDataPhase(source: source, packsAtOnce: packsAtOnce) {
                if $0.newBytes > 0 {
                    progress.show("data", Int($0.copiedBytes), of: Int($0.newBytes))
                }
            }
            let job = BackupJob(
                source: source, target: target, data: withData ? phase : nil,
                rate: rate.flatMap(ByteSize.parse), progress: { progress.show($0, $1, of: $2) },
                warn: { Terminal.printError("warning: \($0): \($1)") })
            let manifest = try await Self.untilSignal { try await job.run() }
            Terminal.endProgress()
            let created = Created(
                id: manifest.id, location: location.path(of: "\(manifest.id)"),
                bytes: manifest.bytes, createdMilliseconds: manifest.createdMilliseconds,
                pinExpiresMilliseconds: source.record.pinExpiresMilliseconds,
                data: withData ? phase.progress : nil)
            if options.json {
                try Terminal.printJSON(created)
            } else {
                Terminal.print(Self.text(created))
            }
            warn(ofSecrets: source.record)
            if let problem = created.data?.omission(in: "\(created.id)") {
                throw CommandFailure(problem)
            }
        }

        /// The backup itself reports a target or a gateway that cannot be reached.
        /// The backup would fill the system disk, and the right disk would later hide it. A target
        /// that is in use there passes.
        private func refuseUnmountedDisk(at location: BackupLocation) throws {
            guard case .directory(let path) = location,
                let point = UnmountedDisk.missingMount(for: path)
            else { return }
            let names: [String] = (try? FileManager.default.contentsOfDirectory(atPath: path)) ?? []
            guard !names.contains(where: { BackupID($0) != nil }) else { return }
            throw CommandFailure(
                "\(path) belongs on the disk that /etc/fstab lists at \(point.printable), but that "
                    + "disk is not mounted: mount it, or remove its line from /etc/fstab")
        }

        private func warnOfPlace(_ target: any BackupTarget, _ client: SignedClient) async {
            guard let fileSystem = try? await target.fileSystem() else { return }
            let dataPaths: [String] = (try? access().dataPaths) ?? []
            let placement = BackupPlacement(of: target.location, dataPaths: dataPaths)
            if let warning = placement.warning(on: fileSystem) {
                Terminal.printError("warning: \(warning.printable)")
            }
            guard let known = try? await client.call(adminAPI.backups.list).backups,
                let found = try? await target.list("").directories
            else { return }
            let earlier = known.filter {
                $0.target == "\(target.location)" && $0.state == "complete"
            }
            if !earlier.isEmpty, !earlier.contains(where: { found.contains($0.id) }) {
                Terminal.printError(
                    "warning: none of the backups that were written to \(target.location) is "
                        + "there: check that it is mounted")
            }
        }

        private func warnOfMigration(_ client: SignedClient) async {
            do {
                let status: MigrationStatus = try await client.call(adminAPI.migration.show)
                guard status.state.isActive else { return }
                Terminal.printError(
                    "warning: a migration is running, so this backup lacks the objects that are "
                        + "only at its source: create another after `dstnode migrate finish`")
            } catch {
                // A gateway that is too old for a backup with data has no migrations.
                guard withData else { return }
                Terminal.printError("warning: cannot tell whether a migration is running: \(error)")
            }
        }

        private static func text(_ created: Created) -> String {
            let size = ByteSize.format(created.bytes)
            guard let data = created.data else {
                return """
                    backup \(created.id) is complete: \(size) in \(created.location)
                    It holds the catalogue and small objects, not the chunks. Its chunks are \
                    pinned until \(time(created.pinExpiresMilliseconds ?? 0)).
                    """
            }
            return """
                backup \(created.id) is \(data.omittedChunks == 0 ? "complete" : "written"): \
                \(created.location)
                It holds the catalogue (\(size)) and \(ByteSize.format(Int(data.bytes))) of data, \
                of which \(ByteSize.format(Int(data.copiedBytes))) had to be copied.
                """
        }

        /// Cancels `body` on SIGINT or SIGTERM, and lets it clean up.
        private static func untilSignal<Value: Sendable>(
            _ body: @escaping @Sendable () async throws -> Value
        ) async throws -> Value {
            let signals = await UnixSignalsSequence(trapping: .sigint, .sigterm)
            let work = Task { try await body() }
            let watch = Task { for await _ in signals { work.cancel() } }
            defer { watch.cancel() }
            do {
                return try await work.value
            } catch {
                throw work.isCancelled ? BackupError.source("the backup was interrupted") : error
            }
        }
    }

    struct Cancel: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "cancel",
            abstract: "End the backup that is in progress, and release its pin.",
            discussion: """
                Another backup can begin at once. The writer stops when it next renews its lease, \
                and removes its files. A scheduled backup counts as failed and is retried.
                """)

        @Argument(help: "The backup's ID. Default: the one in progress.") var id: String?
        @OptionGroup var options: ReportOptions

        func run() async throws { try await reporting { try await cancel() } }

        private func cancel() async throws {
            let wanted = try id.map { "\(try BackupID(parsing: $0))" }
            let client = try options.client()
            let running = try await client.call(adminAPI.backups.list).backups.first {
                $0.state == "running" && (wanted == nil || $0.id == wanted)
            }
            guard let running else {
                throw CommandFailure(
                    wanted.map { "backup \($0) is not in progress" } ?? "no backup is in progress")
            }
            let id = try BackupID(parsing: running.id)
            try await AdminBackupSource(client: client, id: id, record: running).cancel()
            if options.json { return try Terminal.printJSON(["id": id]) }
            Terminal.print("backup \(id) cancelled")
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "delete",
            abstract: "Delete a backup's files and its record, and release its pin.",
            discussion: "Also deletes the chunks in the target that no other backup needs.")

        @Argument(help: "The backup's ID, from `dstnode backup list`.") var id: String
        @Option(help: "The target that holds it. Default: the one in the cluster's record.")
        var from: String?
        @Flag(help: "Delete only the record and the pin, and leave the target alone.")
        var keepFiles = false
        @OptionGroup var options: ReportOptions

        private struct Deleted: Encodable {
            let id: BackupID
            let filesDeleted: Bool
            let recordDeleted: Bool
            let freedBytes: Int?
        }

        func validate() throws {
            if keepFiles, from != nil { throw ValidationError("--keep-files takes no --from") }
        }

        func run() async throws { try await reporting { try await delete() } }

        /// The files go before the record, so a denial must be known first. A gateway without this
        /// route has listed the backups only for the root key.
        private func requireRight(_ client: SignedClient) async throws {
            let route = adminAPI.permissions.show
            let action = AdminAction.deleteBackup.name
            let response = try await client.send(route)
            if response.status == 405 { return }
            try AdminBackupSource.check(response, of: client)
            guard try client.decode(response, of: route).actions.contains(action)
            else { throw CommandFailure("this key lacks \(action); nothing was deleted") }
        }

        private func delete() async throws {
            let id = try BackupID(parsing: id)
            let client = try options.client()
            let record = try await client.call(adminAPI.backups.list).backups.first {
                $0.id == "\(id)"
            }
            guard record?.state != "running" else {
                throw CommandFailure(
                    "backup \(id) is in progress; nothing was deleted. "
                        + "End it with `dstnode backup cancel`")
            }
            guard let place = from ?? record?.target else {
                throw CommandFailure(
                    "the cluster has no record of backup \(id); to delete its files, add --from")
            }
            let target = keepFiles ? nil : try BackupLocation(place).target(s3: try access().s3)
            var hadData = record?.data != nil
            if let target {
                try await requireRight(client)
                if try await target.hasData(of: id) { hadData = true }
                guard try await target.removeBackup(id) || record?.state == "failed" else {
                    throw CommandFailure(
                        "no files of backup \(id) found at \(place); nothing was deleted. Name "
                            + "their target with --from, or delete only the record and the pin "
                            + "with --keep-files")
                }
            }
            if record != nil {
                let response = try await client.send(adminAPI.backups.delete["\(id)"])
                try AdminBackupSource.check(response, of: client)
            }
            var freed: Int?
            if let target, hadData { freed = await prune(target) }
            let deleted = Deleted(
                id: id, filesDeleted: !keepFiles, recordDeleted: record != nil, freedBytes: freed)
            if options.json { return try Terminal.printJSON(deleted) }
            let parts = (keepFiles ? [] : ["files"]) + (record == nil ? [] : ["record", "pin"])
            Terminal.print("backup \(id) deleted: \(parts.joined(separator: ", "))")
            if let freed { Terminal.print("freed \(ByteSize.format(freed)) of data") }
        }

        private func prune(_ target: any BackupTarget) async -> Int? {
            do {
                return try await BackupCommand.prune(target)
            } catch {
                Terminal.printError(
                    "warning: unused data stays until the next backup with data or "
                        + "`dstnode backup prune`: \(error)")
                return nil
            }
        }
    }

    struct AcceptTarget: AsyncParsableCommand {
        static let configuration: CommandConfiguration = CommandConfiguration(
            commandName: "accept-target",
            abstract: "Start over in a BACKUP_TARGET that was emptied or replaced.",
            discussion: """
                Gateways write nothing to a target that has lost the cluster's backups, because it \
                may be an empty mount point. Run this once the right disk, share or bucket is \
                there. It starts a backup at once, and deletes nothing.
                """)

        @OptionGroup var options: ReportOptions

        func run() async throws {
            let record: BackupReport = try await options.client().call(
                adminAPI.backups.acceptTarget)
            if options.json { return try Terminal.printJSON(record) }
            Terminal.print(
                "accepted \(record.target.printable); backup \(record.id) started, and "
                    + "`dstnode backup list` shows its state")
        }
    }

    struct EndSchedule: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "end-schedule",
            abstract: "Stop reporting scheduled backups as failed or overdue.",
            discussion: """
                Run it after removing BACKUP_TARGET from all gateways. A gateway that still has \
                the setting resumes the schedule. No backup is deleted.
                """)

        @OptionGroup var options: ClientOptions

        func run() async throws {
            let client = try options.client()
            try await reporting {
                try AdminBackupSource.check(
                    try await client.send(adminAPI.backups.endSchedule), of: client)
            }
            Terminal.print("no scheduled backup is expected any more")
        }
    }
}
