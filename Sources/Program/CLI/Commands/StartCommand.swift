import ArgumentParser
import Foundation
import Logging
import NodeAssembly
import NodeConfiguration
import NodeSettings
import Telemetry

/// `dstnode start`: one node, in one role or in all three.
struct StartCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "start", abstract: "Run a node.",
        discussion: """
            Settings come from flags, the environment (NODE_TYPE=storage …) and a YAML file, in \
            that order of precedence. `dstnode config check` shows which value wins and where it \
            comes from. SIGTERM stops the node gracefully. SIGHUP makes a gateway reload its HTTPS \
            certificate and never stops a node. It exits with code 78 if an operator must fix \
            something first, 75 on a temporary failure, and 1 on any other failure.
            """)

    @OptionGroup var flags: SettingFlags

    func run() async throws {
        signal(SIGHUP, SIG_IGN)
        let loaded = try flags.load()
        let configuration = loaded.configuration
        LoggingSetup.bootstrap(
            level: configuration.settings[.log.level], format: configuration.settings[.log.format])
        let logger = Logger(label: configuration.isAllInOne ? "all" : configuration.role.rawValue)
        #if DST_MUTATIONS
            try EnabledMutation.announce(ProcessInfo.processInfo.environment, logger)
        #endif
        do {
            try await NodeLauncher.run(loaded, logger: logger)
        } catch {
            throw error.exitCode
        }
    }
}

extension ExitReason {
    var exitCode: ExitCode { ExitCode(code) }
}
