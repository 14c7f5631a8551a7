import Core
import Foundation
import Logging
import NIOPosix
import NodeConfiguration
import SQLite
import Telemetry
import UnixSignals

/// Runs a node, in one role or in all three, until it is stopped or fails.
package enum NodeLauncher {
    package static func run(_ loaded: LoadedConfiguration, logger: Logger) async throws(ExitReason)
    {
        let configuration: NodeConfiguration = MemoryAssembly.apply(to: loaded, logger: logger)
        var process: any NodeProcess
        do {
            process = try Self.open(configuration, from: loaded, logger: logger)
        } catch {
            throw end(error, configuration, logger)
        }
        let host = process.host
        let paths = configuration.disks.paths.joined(separator: ",")
        OpenFiles.raiseLimit(host.logger)
        SQLiteFiles.waitForDescriptors()
        for warning in loaded.warnings { host.logger.warning("\(warning)") }
        host.logger.info(
            "starting",
            metadata: [
                "version": "\(BuildInfo.version)", "commit": "\(BuildInfo.commit)",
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
            throw end(error, configuration, host.logger)
        }
    }

    private static func open(
        _ configuration: NodeConfiguration, from loaded: LoadedConfiguration, logger: Logger
    ) throws -> any NodeProcess {
        let group: MultiThreadedEventLoopGroup = .singleton
        try UnsupportedLibrary.check()
        var configuration = configuration
        let volume = try TakeoverCheck.run(&configuration, logger: logger)
        let disks = try DiskSurvey.forStart(configuration)
        if disks == nil || configuration.isAllInOne && disks?.home == configuration.dataPath {
            try DataPathCheck.run(loaded, logger: logger)
        }
        try MissingNetwork.check(loaded)
        if configuration.isAllInOne {
            return try AllInOneNode(
                configuration, disks: disks, volume: volume, group: group, logger: logger)
        }
        guard let disks else { return try NodeBase(configuration, group: group) }
        return try StorageProcess(configuration, survey: disks, group: group)
    }

    /// Logs the last line, which says what is wrong and what to do.
    private static func end(_ error: any Error, _ node: NodeConfiguration, _ logger: Logger)
        -> ExitReason
    {
        // The disks of DATA_PATHS name their own faults.
        let hasOwnDirectory: Bool = node.isAllInOne || node.disks.paths.isEmpty
        let explained = hasOwnDirectory ? DirectoryFault.explain(error, in: node.dataPath) : error
        if explained is ExplainedError {
            logger.error("the data directory can't be used", metadata: ["error": "\(error)"])
        }
        let reason = ExitReason(explained)
        logger.critical("\(reason)")
        return reason
    }
}
