import NodeAssembly
import AdminAPI
import ArgumentParser
import Backup
import BackupRestore
import Core
import Foundation
import Messages
import ObjectStore
import S3

extension RestorePlan.Omission: ExpressibleByArgument {}

extension ProgressLine: RestoreProgress {
    static func end() { Terminal.endProgress() }
}

extension BackupCommand {
    struct Restore: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "restore",
            abstract: "Restore a backup with data into a new cluster, or one bucket into any.",
            discussion: """
                Needs a running cluster of any size, an administrator, and in ENCRYPTION_KEY or \
                the Vault settings the key of the cluster that was backed up. It never replaces a \
                bucket. After an interruption, run it again to continue. Exits with code 2 if it \
                finished without some of the data.
                """)

        @OptionGroup var place: LocationOptions
        @Option(help: "The backup to restore. Default: the newest one.")
        var id: String?
        @Option(help: "Restore only this bucket.")
        var bucket: String?
        @Option(
            name: .customLong("as"), help: ArgumentHelp("The bucket's new name.", valueName: "name")
        )
        var newName: String?
        @Option(help: "Give the bucket and its objects to this account, without ACLs and policy.")
        var account: String?
        @Option(help: ArgumentHelp("Leave out this bucket setting.", valueName: "setting"))
        var without: [RestorePlan.Omission] = []
        @Flag(help: "Continue past damaged data. Those objects are listed, but cannot be read.")
        var allowDamaged = false
        @Option(help: "Limit the chunk data sent per second, such as 100MiB.")
        var rate: String?
        @Option(
            help: ArgumentHelp(
                "Concurrent requests of up to 8 MiB, from 1 to 8. Default: 4, or 1 under a memory "
                    + "limit below 1 GiB."))
        var concurrency: Int?
        @Option(help: "Holds one range of the catalogue at a time. Default: TMPDIR, or /tmp.")
        var workDir: String?
        @Option(help: BackupCommand.keyFileHelp) var encryptionKeyFile: String?
        @OptionGroup var keyOptions: BackupKeyOptions
        @OptionGroup var options: ReportOptions

        private var bytesPerSecond: Int? { rate.flatMap { ByteSize.parse($0) } }

        func validate() throws {
            if bucket == nil, newName != nil || account != nil {
                throw ValidationError("--as and --account need --bucket")
            }
            if let newName, !BucketName.isValid(newName) {
                throw ValidationError("--as: \(newName.printable) is not a valid bucket name")
            }
            if let account, !UserName.isValid(account) {
                throw ValidationError("--account: \(account.printable) is not a valid account name")
            }
            guard (1...8).contains(concurrency ?? 1) else {
                throw ValidationError("--concurrency takes 1 to 8")
            }
            if rate != nil, bytesPerSecond ?? 0 < 1 << 20 {
                throw ValidationError("--rate takes a size of at least 1MiB")
            }
        }

        func run() async throws {
            guard let text = place.text else {
                throw ValidationError(
                    "give a location: a directory, or a URL like s3://BUCKET/PREFIX")
            }
            try await reporting { try await restore(from: try BackupLocation(text)) }
        }

        private func restore(from location: BackupLocation) async throws {
            let isLowOnMemory: Bool = MemoryAssembly.fitCommand()
            let client = try await RestoreClient(try options.client())
            let source = try await open(location)
            let created = time(source.reader.manifest.createdMilliseconds)
            ProgressLine.note("restoring from backup \(source.id), created \(created)")
            var run = try await RestoreRun(
                RestorePlan(
                    bucket: bucket, newName: newName, newOwner: account, omissions: without),
                from: source, through: client, requestsMax: concurrency ?? (isLowOnMemory ? 1 : 4),
                bytesPerSecond: bytesPerSecond, allowsDamage: allowDamaged)
            do { try await run.run() } catch {
                run.report.notes.forEach(ProgressLine.note)
                if run.hasBegun {
                    ProgressLine.note(
                        "The restore is unfinished. To continue, run this command again with --id "
                            + "\(source.id).")
                }
                throw CommandFailure("\(error)")
            }
            Terminal.endProgress()
            if options.json { try Terminal.printJSON(run.report) } else { Self.print(run.report) }
            if run.report.damaged > 0 { throw ExitCode(2) }
        }

        private func open(_ location: BackupLocation) async throws -> RestoreSource {
            let access = try access(keyFile: encryptionKeyFile)
            let backup = try await StoredBackup.open(
                location, id: try id.map { try BackupID(parsing: $0) }, s3: access.s3)
            guard backup.manifest.data != nil else {
                throw CommandFailure(
                    "backup \(backup.manifest.id) holds only the catalogue: select one that was "
                        + "created --with-data by its --id, or use `dstnode restore` if the "
                        + "storage nodes have survived")
            }
            guard
                let search = try BackupKeySearch(values: access.encryptionKeys, vault: access.vault)
            else {
                throw CommandFailure(
                    "the backup is encrypted: set ENCRYPTION_KEY, ENCRYPTION_KEY_FILE, "
                        + "MINIO_KMS_SECRET_KEY or the KMS_VAULT_ settings as the gateways of its "
                        + "cluster had them")
            }
            let (reader, keys) = try await keyOptions.unlock(backup, with: search) {
                await BackupKeyOptions.keyRing(from: options.connection)
            }
            let ring = KeyRing()
            ring.add(keys)
            return RestoreSource(
                reader: reader, ring: ring,
                workDirectory: workDir ?? ProcessInfo.processInfo.environment["TMPDIR"] ?? "/tmp",
                output: ProgressLine.self)
        }

        private static func print(_ report: RestoreReport) {
            let buckets = report.buckets.count == 1 ? "1 bucket" : "\(report.buckets.count) buckets"
            Terminal.print(
                "restored \(buckets) from backup \(report.backup): \(report.versions) versions, "
                    + ByteSize.format(Int(clamping: report.bytes)))
            if report.damaged > 0 {
                Terminal.print(
                    "Some data is missing. `dstnode fsck --deep` lists unreadable objects.")
            }
            for note in report.notes { Terminal.print(note.printable) }
        }
    }

    struct CancelRestore: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "cancel-restore",
            abstract: "End unfinished restores, and delete their incomplete buckets.",
            discussion: "Buckets that are complete stay, as do restored users, keys and targets.")

        @Option(help: "Cancel only the restore into this bucket.")
        var bucket: String?
        @Flag(help: "Do not ask for confirmation.")
        var yes = false
        @OptionGroup var options: ClientOptions

        func run() async throws {
            let client = RestoreSession(try await RestoreClient(try options.client()))
            let state = try await client.state()
            let buckets = state.buckets.filter { bucket == nil || $0.name == bucket }
            let endsWhole = bucket == nil && state.hasCluster && !state.cluster.isFinished
            guard endsWhole || !buckets.isEmpty else {
                throw CommandFailure(
                    bucket.map { "bucket \($0) is not being restored" }
                        ?? "no restore is unfinished")
            }
            for bucket in buckets { Terminal.print("incomplete bucket: \(bucket.name.printable)") }
            if !yes { try Terminal.confirm("cancel") }
            if endsWhole { try await client.change(.cancel(true), of: state.cluster.backup) }
            for bucket in buckets { try await client.discard(bucket, output: ProgressLine.self) }
            Terminal.print("The restore is cancelled, and its incomplete buckets are deleted.")
        }
    }
}
