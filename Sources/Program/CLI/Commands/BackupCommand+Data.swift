import AdminAPI
import ArgumentParser
import Backup
import Core

/// What the subcommands do for backups with data.
extension BackupCommand {
    struct Prune: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "prune",
            abstract: "Delete the data in a target that none of its backups needs.",
            discussion: """
                `delete` and each backup with data do this themselves. Run it to discard what an \
                interrupted backup has copied. It needs no cluster and no key, and deletes no \
                backup.
                """)

        @Argument(help: "The target: a directory or a bucket's URL.") var location: String
        @Flag(help: "Print JSON.")
        var json = false

        func run() async throws {
            try await reporting {
                let target = try BackupLocation(location).target(s3: try access().s3)
                let freed = try await BackupCommand.prune(target)
                if json { return try Terminal.printJSON(["freedBytes": freed]) }
                Terminal.print("freed \(ByteSize.format(freed)) in \(target.location)")
            }
        }
    }

    /// - Returns: The bytes freed.
    static func prune(_ target: any BackupTarget) async throws -> Int {
        let progress = BackupProgress("pruning")
        defer { Terminal.endProgress() }
        return try await PackPruner(target) {
            progress.show("packs of \($0)", $1, of: $2) { "\($0)" }
        }.run()
    }

    /// For the column DATA.
    static func dataText(of backup: BackupReport) -> String {
        guard let data = backup.data else { return "-" }
        guard backup.state == "complete" else { return "\(data.progressText) copied" }
        return dataText(Int(clamping: data.bytes), omitted: Int(clamping: data.omittedChunks))
    }

    static func dataText(_ bytes: Int, omitted: Int) -> String {
        ByteSize.format(bytes) + (omitted > 0 ? " (chunks omitted: \(omitted))" : "")
    }

    static func setDamageMark(_ isDamaged: Bool, on backup: StoredBackup) async {
        do { try await backup.setDamageMark(isDamaged) } catch {
            Terminal.printError("warning: `dstnode status` will not show this: \(error)".printable)
        }
    }

    /// Reads every chunk, and throws unless all are intact.
    static func verifyData(of backup: StoredBackup, reader: BackupReader?) async throws {
        let progress = BackupProgress("verifying")
        let findings = try await DataCheck(backup, reader: reader).run {
            progress.show("data", $0, of: $1)
        }
        Terminal.endProgress()
        guard findings.lostCount > 0 || findings.damagedPackCount > 0 else { return }
        if findings.lostCount > backup.omittedCount { await setDamageMark(true, on: backup) }
        for damage in findings.damage { Terminal.printError("\(damage)".printable) }
        var text =
            "backup \(backup.manifest.id) lacks \(findings.lostCount) of its "
            + "\(backup.manifest.data?.chunkCount ?? 0) chunks."
        if backup.omittedCount > 0 {
            text += " The cluster could not read \(backup.omittedCount): run `dstnode fsck`."
        }
        if let failure = findings.retireFailure {
            text +=
                " Damaged packs could not be marked (\(failure)), so new backups would reuse "
                + "them: run this command with write access, then create a backup."
        } else if findings.damagedPackCount > 0 {
            text +=
                " Damaged packs: \(findings.damagedPackCount). Create a new backup, which copies "
                + "their chunks again."
        }
        throw CommandFailure(text)
    }
}
