import AdminAPI
import ArgumentParser
import Backup
import Core
import Jobs
import Foundation
import NodeConfiguration
import S3
import UnixSignals

/// `dstnode backup`: backups of the catalogue.
struct BackupCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup",
        abstract: "Create, list, verify and delete backups of the catalogue.",
        discussion: """
            A backup holds the catalogue, which includes small objects. It does not hold the \
            chunks on the storage nodes. It is encrypted under the cluster's key ring.

            A location is a directory on this machine, or s3://BUCKET/PREFIX with \
            BACKUP_S3_ENDPOINT, BACKUP_S3_ACCESS_KEY, BACKUP_S3_SECRET_KEY (or \
            BACKUP_S3_SECRET_KEY_FILE) and optionally BACKUP_S3_REGION in the environment. On a \
            cloud instance, s3:// without these settings, gs://BUCKET/PREFIX and \
            https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX use the instance's identity.
            """,
        subcommands: [
            Create.self, Start.self, List.self, Verify.self, Cancel.self, Delete.self,
            EndSchedule.self,
        ])

    /// The S3 settings and `ENCRYPTION_KEY`, from the environment or the file in `DST_CONFIG`.
    static func access() throws -> NodeConfiguration.BackupAccess {
        try NodeConfiguration.loadBackupAccess(
            ConfigurationSources(
                flags: [:], environment: ProcessInfo.processInfo.environment, yamlPath: nil,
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

    static func time(_ milliseconds: Int64) -> String {
        Timestamp.iso8601(WallTime(milliseconds: milliseconds))
    }

    struct Create: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Back up the catalogue of a running cluster.")

        @Option(help: "The target: a directory or a bucket's URL. It can hold many backups.")
        var to: String
        @Option(
            help: """
                How long the chunks of objects that are deleted after the backup stay on the \
                storage nodes, so that a restore finds them.
                """)
        var pin: DurationOption = "7d"
        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        private struct Created: Encodable {
            let id: BackupID
            let location: String
            let bytes: Int
            let createdMilliseconds: Int64
            let pinExpiresMilliseconds: Int64?
        }

        func validate() throws {
            guard NewBackup.pinSecondsRange.contains(try pin.value(of: "--pin").components.seconds)
            else { throw ValidationError("--pin must be at most 366d") }
        }

        func run() async throws { try await reporting { try await create() } }

        private func create() async throws {
            let location = try BackupLocation(to)
            let target = try location.target(s3: try access().s3)
            // A limit on file sizes then fails the write, which is cleaned up.
            signal(SIGXFSZ, SIG_IGN)
            let request = NewBackup(
                target: "\(location)", pinSeconds: try pin.value(of: "--pin").components.seconds)
            let source = try await AdminBackupSource.begin(request, by: try options.client())
            let progress = BackupProgress("writing")
            let job = BackupJob(
                source: source, target: target, progress: { progress.show($0, $1, of: $2) },
                warn: { Terminal.complain("warning: \($0): \($1)") })
            let manifest = try await Self.untilSignal { try await job.run() }
            Terminal.endProgress()
            let created = Created(
                id: manifest.id, location: location.path(of: "\(manifest.id)"),
                bytes: manifest.bytes, createdMilliseconds: manifest.createdMilliseconds,
                pinExpiresMilliseconds: source.record.pinExpiresMilliseconds)
            if json { return try Terminal.sayJSON(created) }
            Terminal.say(
                """
                backup \(created.id) is complete: \(ByteSize.format(created.bytes)) in \
                \(created.location)
                It holds the catalogue and small objects, not the chunks. Its chunks are pinned \
                until \(time(created.pinExpiresMilliseconds ?? 0)).
                """)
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

    struct Start: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Have the gateway write a backup to its BACKUP_TARGET now.",
            discussion: "Unlike `create`, it needs no administrator, and does not wait.")

        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let record = try await options.client().jsonOfNewRoute(
                "POST", AdminPaths.startBackup, as: BackupReport.self)
            if json { return try Terminal.sayJSON(record) }
            Terminal.say("backup \(record.id) started; `dstnode backup list` shows its state")
        }
    }

    struct Cancel: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "End the backup that is in progress, and release its pin.",
            discussion: """
                Another backup can begin at once. The writer stops when it next renews its lease, \
                and removes its files. A scheduled backup counts as failed and is retried.
                """)

        @Argument(help: "The backup's ID. Default: the one in progress.") var id: String?
        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        func run() async throws { try await reporting { try await cancel() } }

        private func cancel() async throws {
            let wanted = try id.map { "\(try BackupID(parsing: $0))" }
            let client = try options.client()
            let running = try await client.jsonOfNewRoute(
                "GET", AdminPaths.backups, as: BackupList.self
            ).backups.first { $0.state == "running" && (wanted == nil || $0.id == wanted) }
            guard let running else {
                throw CommandFailure(
                    wanted.map { "backup \($0) is not in progress" } ?? "no backup is in progress")
            }
            let id = try BackupID(parsing: running.id)
            try await AdminBackupSource(client: client, id: id, record: running).cancel()
            if json { return try Terminal.sayJSON(["id": id]) }
            Terminal.say("backup \(id) cancelled")
        }
    }

    struct Delete: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Delete a backup's files and its record, and release its pin.")

        @Argument(help: "The backup's ID, from `dstnode backup list`.") var id: String
        @Option(help: "The target that holds it. Default: the one in the cluster's record.")
        var from: String?
        @Flag(help: "Delete only the record and the pin, and leave the target alone.")
        var keepFiles = false
        @Flag(help: "Print JSON.")
        var json = false
        @OptionGroup var options: ClientOptions

        private struct Deleted: Encodable {
            let id: BackupID
            let filesDeleted: Bool
            let recordDeleted: Bool
        }

        func validate() throws {
            if keepFiles, from != nil { throw ValidationError("--keep-files takes no --from") }
        }

        func run() async throws { try await reporting { try await delete() } }

        /// The files go before the record, so a denial must be known first. A gateway without this
        /// route has listed the backups only for the root key.
        private func requireRight(_ client: SignedClient) async throws {
            struct Rights: Decodable { let actions: [String] }
            let (path, action) = (AdminPaths.root + "/permissions", AdminAction.deleteBackup.name)
            let response = try await client.send("GET", path)
            if response.status == 405 { return }
            try AdminBackupSource.check(response, of: client)
            guard try client.decode(Rights.self, from: response, of: path).actions.contains(action)
            else { throw CommandFailure("this key lacks \(action); nothing was deleted") }
        }

        private func delete() async throws {
            let id = try BackupID(parsing: id)
            let client = try options.client()
            let record = try await client.jsonOfNewRoute(
                "GET", AdminPaths.backups, as: BackupList.self
            ).backups.first { $0.id == "\(id)" }
            guard record?.state != "running" else {
                throw CommandFailure(
                    "backup \(id) is in progress; nothing was deleted. "
                        + "End it with `dstnode backup cancel`")
            }
            guard let place = from ?? record?.target else {
                throw CommandFailure(
                    "the cluster has no record of backup \(id); to delete its files, add --from")
            }
            if !keepFiles {
                try await requireRight(client)
                let target = try BackupLocation(place).target(s3: try access().s3)
                guard try await target.removeBackup(id) || record?.state == "failed" else {
                    throw CommandFailure(
                        "no files of backup \(id) found at \(place); nothing was deleted. Name "
                            + "their target with --from, or delete only the record and the pin "
                            + "with --keep-files")
                }
            }
            if record != nil {
                let response = try await client.send("DELETE", "\(AdminPaths.backups)/\(id)")
                try AdminBackupSource.check(response, of: client)
            }
            let deleted = Deleted(id: id, filesDeleted: !keepFiles, recordDeleted: record != nil)
            if json { return try Terminal.sayJSON(deleted) }
            let parts = (keepFiles ? [] : ["files"]) + (record == nil ? [] : ["record", "pin"])
            Terminal.say("backup \(id) deleted: \(parts.joined(separator: ", "))")
        }
    }

    struct EndSchedule: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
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
                    try await client.send("DELETE", AdminPaths.backupSchedule), of: client)
            }
            Terminal.say("no scheduled backup is expected any more")
        }
    }
}
