import ArgumentParser
import Catalogue
import Foundation
import Logging
import NIOPosix
import NodeConfiguration
import UnixSignals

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
        LoggingSetup.bootstrap(level: configuration.logLevel, format: configuration.logFormat)
        let logger = Logger(label: configuration.isAllInOne ? "all" : configuration.role.rawValue)
        let group = MultiThreadedEventLoopGroup.singleton
        var base: NodeBase
        var allInOne: AllInOneNode?
        #if DST_MUTATIONS
            try BuiltInBug.announce(ProcessInfo.processInfo.environment, logger)
        #endif
        do {
            try DataPathCheck.run(loaded, logger: logger)
            try MissingNetwork.check(loaded)
            if configuration.isAllInOne {
                allInOne = try AllInOneNode(configuration, group: group, logger: logger)
            }
            base = try allInOne?.gateway ?? NodeBase(configuration, group: group)
        } catch {
            throw end(error, logger)
        }
        OpenFiles.raiseLimit(base.logger)
        SQLiteFiles.waitForDescriptors()
        for warning in loaded.warnings { base.logger.warning("\(warning)") }
        base.logger.info(
            "starting",
            metadata: [
                "version": "\(NodeBase.version)", "commit": "\(NodeBase.commit)",
                "path": "\(configuration.dataPath)",
                "cluster": "\(base.directory.identity.cluster.map(\.hex) ?? "none yet")",
            ])
        base.serviceManager = ServiceManager(
            environment: ProcessInfo.processInfo.environment, clocks: base.clocks,
            logger: base.logger)
        if base.serviceManager?.watchdog == nil {
            base.watchdog = .ofProcess(clocks: base.clocks, logger: base.logger)
        }
        let hangups = await UnixSignalsSequence(trapping: .sighup)
        let reloads = Task { [https = base.https] in
            for await _ in hangups { https?.reload() }
        }
        defer { reloads.cancel() }
        do {
            if configuration.isZoneAutomatic {
                base.configuration.zone = try await AutomaticZone.find(base)
            }
            if let allInOne { return try await allInOne.run(with: base) }
            try await NodeService.run([base], logger: base.logger)
        } catch {
            throw end(error, base.logger)
        }
    }

    /// The log's last line says what is wrong and what to do.
    private func end(_ error: any Error, _ logger: Logger) -> ExitCode {
        let reason = ExitReason(error)
        logger.critical("\(reason)")
        return reason.exitCode
    }
}
