import ArgumentParser
import NodeConfiguration

/// `dstnode config check`: what would be in force, and where it comes from.
struct ConfigCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Inspect a node's settings.",
        subcommands: [Check.self])

    struct Check: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Validate the settings and print each effective value with its source.")

        @OptionGroup var flags: SettingFlags

        func run() throws {
            let loaded = try flags.load()
            Terminal.say(loaded.report)
            for warning in loaded.warnings { Terminal.complain("warning: \(warning)") }
        }
    }
}
