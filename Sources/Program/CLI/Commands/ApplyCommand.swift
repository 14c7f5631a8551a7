import AdminAPI
import ArgumentParser
import Foundation
import NodeConfiguration
import NodeSettings

/// `dstnode apply`: validates a provisioning file here, and has a gateway apply it.
struct ApplyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply",
        abstract: "Create and update the buckets, identities and keys of a provisioning file.",
        discussion: """
            It deletes nothing, and a second run changes nothing. An invalid file exits with code \
            78, and a conflict with the cluster with code 1, both before any change. \
            "Provisioning" in the manual describes the file.
            """)

    @Argument(help: "The YAML file, or - for standard input. Default: PROVISION_FILE.")
    var file: String?
    @Flag(help: "Show what would change, and change nothing.")
    var dryRun = false
    @OptionGroup var options: ReportOptions

    func run() async throws {
        let body = try read().json
        let route = dryRun ? adminAPI.provision.plan : adminAPI.provision.apply
        let report = try await options.client().call(route.sending(bytes: body))
        if options.json { try Terminal.printJSON(report) } else { show(report) }
        if !report.conflicts.isEmpty { throw ExitCode.failure }
    }

    private func read() throws -> ProvisionFile {
        guard let path = file ?? SettingText.environment[Setting.s3.provisionFile.name] else {
            throw ValidationError("give a file, or set PROVISION_FILE")
        }
        do {
            return try ProvisionFile(
                path: path == "-" ? "/dev/stdin" : path,
                environment: ProcessInfo.processInfo.environment)
        } catch {
            Terminal.printError("\(error)\nthe file is invalid; nothing was changed")
            throw ExitCode(EX_CONFIG)
        }
    }

    private func show(_ report: ProvisionReport) {
        for change in report.changes {
            let verb = dryRun ? "would \(change.action)" : "\(change.action)d"
            let settings = change.settings.joined(separator: ", ")
            Terminal.print(
                "\(verb) \(change.kind) \(change.name)" + (settings.isEmpty ? "" : ": \(settings)"))
        }
        for warning in report.warnings { Terminal.printError("warning: \(warning)") }
        for conflict in report.conflicts { Terminal.printError("conflict: \(conflict)") }
        let count = report.changes.count
        if !report.conflicts.isEmpty {
            Terminal.printError(count == 0 ? "nothing was changed" : "the rest was not applied")
        } else if count == 0 {
            Terminal.print("nothing to change")
        } else {
            let outcome = dryRun ? "planned; nothing was changed" : "applied"
            Terminal.print("\(count) change\(count == 1 ? "" : "s") \(outcome)")
        }
    }
}
