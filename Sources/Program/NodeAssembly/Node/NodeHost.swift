import Cloud
import Core
import Discovery
import HTTPServer
import Logging
import NIOCore
import NodeConfiguration
import NodeSettings
import Telemetry
import Wire

/// The part of a node that needs no identity: its settings, log, metrics, discovery, port and
/// supervision. A storage process with `DATA_PATHS` has one that outlives any of its disks.
package struct NodeHost: Sendable {
    var configuration: NodeConfiguration
    let group: any EventLoopGroup
    private(set) var logger: Logger
    let clocks: any Clocks = SystemClocks()
    /// `nil` where the port serves no HTTPS.
    let https: CertificateReloader?
    private let candidates: Candidates
    /// For requests to the machine's cloud. None is sent until a caller needs one.
    let clouds: CloudClients
    private(set) var metrics: MetricRegistry
    /// The service manager that started this process and expects notifications, if any.
    var serviceManager: ServiceManager?
    /// The watchdog for when the service manager has none; `nil` also if other nodes share the
    /// process.
    var watchdog: FallbackWatchdog?

    /// - Parameter directory: Keeps the results of discovery across restarts.
    /// - Throws: `CertificateFileError`, `CloudError.badEndpoint`.
    init(
        _ configuration: NodeConfiguration, group: any EventLoopGroup,
        environment: [String: String] = SettingText.environment, directory: DataDirectory? = nil
    ) throws {
        self.configuration = configuration
        self.group = group
        var logger = Logger(label: configuration.role.rawValue)
        logger[metadataKey: "node"] = "\(configuration.nodeName)"
        self.logger = logger
        metrics = MetricRegistry(node: configuration.nodeName)
        https = try configuration.http.certificate.map { [clocks] in
            try CertificateReloader($0, clocks: clocks, logger: logger)
        }
        clouds = try DiscoveryAssembly.clouds(configuration.discovery, environment: environment)
        // In a shared process, the coordinator discovers for all roles.
        let discovers =
            !configuration.isAllInOne
            || configuration.role == .coordinator && !configuration.isStandalone
        let plugins = DiscoveryAssembly.plugins(
            configuration.discoveryPlan, clouds: clouds, clocks: clocks)
        candidates = Candidates(
            plugins: discovers ? plugins : [], path: directory?.path(of: "candidates.json"),
            logger: logger, clocks: clocks)
        resetMetrics()
    }

    /// The same with the name, log and metrics of one disk.
    func host(ofDisk path: String, in directory: DataDirectory) -> NodeHost {
        var own = self
        own.configuration = configuration.configuration(ofDisk: path, in: directory)
        own.logger[metadataKey: "node"] = "\(own.configuration.nodeName)"
        own.logger[metadataKey: "disk"] = "\(path)"
        own.metrics = MetricRegistry(node: own.configuration.nodeName, disk: path)
        return own
    }

    /// The same with the name, log and metrics of one catalogue replica of an `all` node.
    func host(ofReplica configuration: NodeConfiguration) -> NodeHost {
        var own = self
        own.configuration = configuration
        own.logger[metadataKey: "node"] = "\(configuration.nodeName)"
        own.metrics = MetricRegistry(node: configuration.nodeName)
        own.resetMetrics()
        return own
    }

    /// Leaves only its own metrics.
    func resetMetrics() {
        metrics.removeProviders()
        if let https { metrics.add { Self.samples(of: https) } }
        metrics.add { [candidates] in DiscoveryAssembly.samples(candidates.report) }
    }

    private static func samples(of https: CertificateReloader) -> [MetricRegistry.Sample] {
        [
            .init(
                "dst_tls_certificate_expiry_timestamp_seconds", [], https.expiry.milliseconds / 1000
            ),
            .init("dst_tls_reload_failures", [], https.failureCount, isCounter: true),
        ]
    }

    /// Never runs on a disk's thread: if that hung, the look-up would stay in flight for all disks.
    func findCandidates() async -> [String] {
        await withTaskExecutorPreference(globalConcurrentExecutor) { await candidates.find() }
    }

    /// With the settings, discovery and the HTTPS certificate, for heartbeats.
    var problems: [String] {
        configuration.problems + candidates.report.problems + (https?.problems ?? [])
    }

    /// Runs until cancelled.
    func run(supervising checks: NodeChecks) async {
        await withDiscardingTaskGroup { tasks in
            if let serviceManager {
                tasks.addTask { await serviceManager.run { await facts(checks) } }
            }
            if let watchdog { tasks.addTask { await watchdog.run(checks.health) } }
            if let https { tasks.addTask { await https.run() } }
            tasks.addTask { await candidates.run() }
        }
    }

    private func facts(_ checks: NodeChecks) async -> ServiceReport.Facts {
        // Goes through an event loop, so that a stalled loop stops the watchdog pings.
        try? await group.next().submit {}.get()
        return ServiceReport.Facts(
            isOpen: await checks.isOpen(), problem: await checks.health(),
            unreadiness: await checks.ready())
    }

    /// The port's limits and its HTTP side.
    func port(http: PortListener.Initializer?) -> PortListener.Configuration {
        var listening = PortListener.Configuration(
            address: "\(configuration.listenAddress)", group: group, logger: logger)
        listening.connectionsMax = min(listening.connectionsMax, OpenFiles.clientConnectionsMax)
        listening.diskCount = max(1, configuration.disks.paths.count)
        listening.http = http
        if let https { listening.https = { https.context } }
        return listening
    }

    func listen(_ port: PortListener.Configuration, as node: NodeID?) async throws -> PortListener {
        let listener = try await PortListener.bind(port)
        var metadata: Logger.Metadata = [
            "address": "\(configuration.listenAddress)",
            "advertised": "\(configuration.advertiseAddress)",
        ]
        if let node { metadata["node.id"] = "\(node)" }
        logger.info("listening", metadata: metadata)
        return listener
    }

    var httpOptions: HTTPOptions {
        var options = HTTPOptions()
        let hasGateway = configuration.role == .gateway || configuration.isAllInOne
        options.requiresTLS = hasGateway && configuration.settings[.http.tlsRequired]
        options.trustedProxies = configuration.http.trustedProxies
        options.metricsToken = configuration.http.metricsToken.map { BearerToken($0.value) }
        options.metricsAuth = configuration.settings[.http.metricsAuth]
        options.consolePort = configuration.http.consoleAddress?.port
        options.isLiveOnlyOnceReady = configuration.isStandalone
        options.holdsRequestsAtStart = configuration.minio.isService
        return options
    }
}
