import AdminAPI
import ArgumentParser
import Core
import Foundation
import MinIO
import S3

/// `dstnode migrate import-iam`: has a gateway import MinIO's IAM export.
struct MigrateImportIAMCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import-iam",
        abstract: "Import MinIO's users, groups, policies and service accounts, with their keys.",
        discussion: """
            It needs no running migration. A later import into the same account applies MinIO's \
            changes, deletions included. It exits with code 2 if a credential will not work. \
            "Import MinIO's users" in the manual describes how rights are translated.
            """)

    @Argument(help: "The zip file of `mc admin cluster iam export`, or - for standard input.")
    var archive: String
    @Flag(help: "Show what would change, and change nothing.")
    var dryRun = false
    @Option(help: "The account that has MinIO's buckets. Default: the built-in one.")
    var account: String?
    @Option(help: "MINIO_ROOT_USER, to import its service accounts. Default: SOURCE_ACCESS_KEY.")
    var rootUser: String?
    @Option(
        help: """
            Let wildcards in policies reach this bucket, although no migration copied it. \
            Repeatable; may contain *.
            """)
    var allowBucket: [String] = []
    @OptionGroup var options: ReportOptions

    func run() async throws {
        var request = IAMImportRequest(archive: try read().base64EncodedString(), isDryRun: dryRun)
        request.account = account
        // A key that works in MinIO and is not in the archive is the root user's.
        request.rootUser = rootUser ?? ProcessInfo.processInfo.environment["SOURCE_ACCESS_KEY"]
        request.allowedBuckets = allowBucket
        let report = try await options.client().call(adminAPI.iamImport.run.sending(request))
        if options.json { try Terminal.printJSON(report) } else { show(report) }
        guard !report.failedCredentials.isEmpty else { return }
        Terminal.printError(
            "these credentials will not work: "
                + report.failedCredentials.joined(separator: ", ").printable)
        throw ExitCode(2)
    }

    private func read() throws -> Data {
        let bytesMax = MinIOLimits.archiveBytesMax
        let file = archive == "-" ? FileHandle.standardInput : FileHandle(forReadingAtPath: archive)
        guard let file, let data = try? file.read(upToCount: bytesMax + 1) else {
            throw CommandFailure("\(archive.printable) is missing, empty or unreadable")
        }
        guard data.count <= bytesMax else {
            throw CommandFailure(
                "\(archive.printable) is larger than the limit of \(bytesMax) bytes")
        }
        return data
    }

    private func show(_ report: IAMImportReport) {
        for entity in report.entities {
            let outcome = entity.outcome.rawValue.padding(toLength: 10, withPad: " ", startingAt: 0)
            Terminal.print("\(outcome)\(entity.kind.rawValue) \(entity.name.printable)")
            for reason in entity.reasons { Terminal.print("            " + reason.printable) }
        }
        for warning in report.warnings { Terminal.printError("warning: " + warning.printable) }
        let counts = IAMImportReport.Outcome.allCases.map { outcome in
            "\(report.entities.count { $0.outcome == outcome }) \(outcome.rawValue)"
        }
        Terminal.print(
            "account \(report.account): \(counts.joined(separator: ", "))"
                + (dryRun ? " (dry run: nothing was changed)" : ""))
    }
}
