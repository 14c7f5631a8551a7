import ArgumentParser
import Catalogue
import Foundation
import Logging
import NIOPosix
import NodeConfiguration
import SQLite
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
        var process: any NodeProcess
        #if DST_MUTATIONS
            try BuiltInBug.announce(ProcessInfo.processInfo.environment, logger)
        #endif
        do {
            process = try Self.open(loaded, logger: logger)
        } catch {
            throw end(error, logger)
        }
        let host = process.host
        let paths = configuration.disks.paths.joined(separator: ",")
        OpenFiles.raiseLimit(host.logger)
        SQLiteFiles.waitForDescriptors()
        for warning in loaded.warnings { host.logger.warning("\(warning)") }
        host.logger.info(
            "starting",
            metadata: [
                "version": "\(NodeBase.version)", "commit": "\(NodeBase.commit)",
                "path":
                    "\(paths.isEmpty || configuration.isAllInOne ? configuration.dataPath : paths)",
                "cluster": "\(process.cluster.map(\.hex) ?? "none yet")",
            ])
        process.host.serviceManager = ServiceManager(
            environment: ProcessInfo.processInfo.environment, clocks: host.clocks,
            logger: host.logger)
        if process.host.serviceManager?.watchdog == nil {
            process.host.watchdog = .ofProcess(clocks: host.clocks, logger: host.logger)
        }
        let hangups = await UnixSignalsSequence(trapping: .sighup)
        let reloads = Task { [https = host.https] in
            for await _ in hangups { https?.reload() }
        }
        defer { reloads.cancel() }
        do {
            try await process.run()
        } catch {
            throw end(error, host.logger)
        }
    }

    private static func open(_ loaded: LoadedConfiguration, logger: Logger) throws
        -> any NodeProcess
    {
        let (configuration, group) = (loaded.configuration, MultiThreadedEventLoopGroup.singleton)
        let disks = try DiskSurvey.forStart(configuration)
        if disks?.runsCatalogue != false {
            try DataPathCheck.run(loaded, logger: logger)
        }
        try MissingNetwork.check(loaded)
        if disks?.runsCatalogue ?? configuration.isAllInOne {
            return try AllInOneNode(configuration, disks: disks, group: group, logger: logger)
        }
        guard let disks else { return try NodeBase(configuration, group: group) }
        return try StorageProcess(configuration, survey: disks, group: group)
    }

    /// The log's last line says what is wrong and what to do.
    private func end(_ error: any Error, _ logger: Logger) -> ExitCode {
        let reason = ExitReason(error)
        logger.critical("\(reason)")
        return reason.exitCode
    }
}
