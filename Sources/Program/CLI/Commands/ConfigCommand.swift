import ArgumentParser
import Core
import NodeAssembly
import NodeConfiguration

/// `dstnode config check`: shows the effective settings and the origin of each.
struct ConfigCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Inspect a node's settings.",
        subcommands: [Check.self])

    struct Check: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "check",
            abstract: "Validate the settings and print each effective value with its source.")

        @OptionGroup var flags: SettingFlags

        func run() throws {
            let loaded = try flags.load()
            Terminal.print(loaded.report)
            for warning in loaded.warnings { Terminal.printError("warning: \(warning)") }
            guard !loaded.configuration.disks.paths.isEmpty else { return }
            let survey = DiskSurvey(loaded.configuration)
            for line in survey.problems { Terminal.printError("warning: \(line.printable)") }
            do {
                try survey.checkConflicts()
            } catch {
                Terminal.printError("\(error)".printable)
                throw ExitReason(error).exitCode
            }
        }
    }
}
