import HTTPServer
import CBuild
import Cloud
import ClusterView
import Core
import Discovery
import Foundation
import Logging
import NIOCore
import NIOPosix
import NodeConfiguration
import ServiceLifecycle
import Wire

/// What every node has, whatever its role: its directory and identity, its certificates, its
/// connections to others.
struct NodeBase: Sendable {
    static let version = "0.3.0"
    /// What was built; "unknown" where whoever built it did not say.
    static let commit = String(cString: dst_commit())
    /// How long calls in flight may take to end when the node stops.
    static let drainTime = TimeAmount.seconds(5)
    /// How long answers to `/health` and the like may take to end.
    static let statusStopTime = Duration.seconds(1)

    var configuration: NodeConfiguration
    let directory: DataDirectory
    let group: any EventLoopGroup
    let logger: Logger
    let clocks: any Clocks
    let addresses: AddressBook
    let pool: WirePool
    let server: WireServer
    let certificates: NodeCertificates
    let enrolment: EnrolmentServer
    /// Of a node that joins by a token; `nil` where it has CLUSTER_SECRET.
    let certificateKeeper: CertificateKeeper?
    /// `nil` where the port serves no HTTPS.
    let https: CertificateReloader?
    let candidates: Candidates
    /// What the machine's cloud is asked with; nobody is asked before somebody wants to know.
    let clouds: CloudClients
    let metrics: MetricRegistry
    /// Who started this process and wants to know how it does, if anybody.
    var serviceManager: ServiceManager?
    /// Where that does not look after it; `nil` as well where other nodes are in the process.
    var watchdog: OwnWatchdog?
    /// Of `NODE_TYPE=all`; `nil` for a node with a port of its own.
    let shared: SharedProcess?

    /// Takes the data directory; touches nothing else of the machine.
    ///
    /// - Throws: ``DataDirectoryError``, `TrustError`, `CertificateFileError`,
    ///   `CloudError.badEndpoint`.
    init(
        _ configuration: NodeConfiguration, group: any EventLoopGroup,
        environment: [String: String] = SettingText.environment, shared: SharedProcess? = nil
    ) throws {
        self.shared = shared
        self.configuration = configuration
        self.group = group
        var logger = Logger(label: configuration.role.rawValue)
        logger[metadataKey: "node"] = "\(configuration.label)"
        self.logger = logger
        let clocks = SystemClocks()
        self.clocks = clocks
        var random = SystemRandomNumberGenerator()
        let directory =
            try shared?.directories[configuration.role]
            ?? DataDirectory.open(
                path: configuration.dataPath, role: configuration.role, using: &random)
        self.directory = directory
        let certificates = try Self.certificates(
            of: PeerIdentity(node: directory.identity.node, role: configuration.role),
            configuration, clocks)
        self.certificates = certificates
        enrolment = EnrolmentServer(certificates: certificates, logger: logger)
        let addresses = Self.addressBook(configuration, directory, logger)
        self.addresses = addresses
        let cluster: @Sendable () -> ClusterID? = { directory.identity.cluster }
        var dialling = WirePool.Configuration(
            certificates: certificates, group: group, logger: logger, cluster: cluster,
            addressOf: { shared?.address(of: $0) ?? addresses.address(of: $0) })
        dialling.shortcuts = shared?.shortcuts ?? [:]
        pool = WirePool(dialling)
        server = WireServer(certificates: certificates, logger: logger, cluster: cluster)
        metrics = MetricRegistry(node: configuration.label)
        https = try configuration.http.certificate.map {
            try CertificateReloader($0, clocks: clocks, logger: logger)
        }
        if let https { metrics.add { Self.samples(of: https) } }
        clouds = try DiscoveryAssembly.clouds(
            configuration.discovery, environment: environment)
        // In a shared process, the coordinator discovers for all roles.
        let discovers =
            shared == nil || configuration.role == .coordinator && !configuration.isStandalone
        let plugins = DiscoveryAssembly.plugins(
            configuration.discoveryPlan, clouds: clouds, group: group, clocks: clocks)
        let candidates = Candidates(
            plugins: discovers ? plugins : [],
            path: directory.path(of: "candidates.json"), logger: logger, clocks: clocks)
        self.candidates = candidates
        metrics.add { DiscoveryAssembly.samples(candidates.report) }
        certificateKeeper =
            configuration.clusterSecrets.isEmpty
            ? CertificateKeeper(
                CertificateKeeper.Configuration(
                    label: configuration.label, token: configuration.joinToken?.value,
                    tokenSource: TokenSecret.source(configuration, clouds),
                    file: CredentialFile(path: directory.path(of: "certificate.json"))),
                certificates: certificates, client: EnrolmentClient(group: group, clocks: clocks),
                addresses: addresses, clocks: clocks, logger: logger,
                seeds: { [candidates] in await candidates.find() }) : nil
    }

    /// A process with a coordinator finds the others in its catalogue.
    private static func addressBook(
        _ configuration: NodeConfiguration, _ directory: DataDirectory, _ logger: Logger
    ) -> AddressBook {
        guard configuration.role != .coordinator, !configuration.isAllInOne,
            !configuration.seeds.isEmpty
        else { return AddressBook() }
        return AddressBook(
            known: KnownCoordinators(
                path: directory.path(of: "coordinators.json"),
                seeds: configuration.seeds.map { "\($0)" }, logger: logger))
    }

    private static func certificates(
        of identity: PeerIdentity, _ configuration: NodeConfiguration, _ clocks: any Clocks
    ) throws -> NodeCertificates {
        let secrets = configuration.clusterSecrets.map(\.value)
        if secrets.isEmpty { return NodeCertificates(joining: identity, clocks: clocks) }
        return try NodeCertificates(identity: identity, secrets: secrets, clocks: clocks)
    }

    private static func samples(of https: CertificateReloader) -> [MetricRegistry.Sample] {
        [
            .init(
                "dst_tls_certificate_expiry_timestamp_seconds", [], https.expiry.milliseconds / 1000
            ),
            .init("dst_tls_reload_failures", [], https.failureCount, isCounter: true),
        ]
    }

    /// What the secrets of access keys are sealed with; a joining node has it with its certificate.
    var sealKeys: @Sendable () -> [[UInt8]] {
        let own = AccessKeySeal.keys(of: configuration.clusterSecrets.map(\.value))
        return { [certificates] in own.isEmpty ? certificates.credential?.sealKeys ?? [] : own }
    }

    /// Runs `body` while the port is open, then lets calls in flight end and closes everything.
    /// The service manager is kept informed all the while.
    ///
    /// - Parameter http: The role's own HTTP; `nil`: only what every node says of itself.
    func serve(
        _ checks: NodeChecks, http: PortListener.Initializer? = nil,
        _ body: @escaping @Sendable () async throws -> Void
    ) async throws {
        if http == nil, shared == nil { return try await serveOwnEndpoints(checks, body) }
        let listener = shared == nil ? try await listen(ownPort(http)) : nil
        shared?.add(self, checks: checks, http: http)
        let supervised = shared?.checks ?? checks
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            if let serviceManager {
                tasks.addTask { await serviceManager.run { await facts(supervised) } }
            }
            if let watchdog { tasks.addTask { await watchdog.run(supervised.health) } }
            if let disk = checks.disk { tasks.addTask { await disk.run() } }
            if let certificateKeeper { tasks.addTask { await certificateKeeper.run() } }
            if let https { tasks.addTask { await https.run() } }
            tasks.addTask { [candidates] in await candidates.run() }
            if let departing = checks.departing {
                tasks.addTask { await DepartureAssembly.run(self, departing) }
            }
            if configuration.role == .gateway {
                // A load balancer takes a connection that was refused elsewhere, but hardly a
                // request that was sent.
                tasks.addTask {
                    try? await gracefulShutdown()
                    try? await Task.sleep(for: HTTPLimits.noticeTime)
                    await listener?.stopAccepting()
                    shared?.stopAcceptingClients()
                }
            }
            defer { tasks.cancelAll() }
            try await serve(listener, body)
        }
    }

    private func serveOwnEndpoints(
        _ checks: NodeChecks, _ body: @escaping @Sendable () async throws -> Void
    ) async throws {
        let metrics = metrics
        let service = HTTPService(
            endpoints: NodeEndpoints(
                health: { NodeEndpoints.Verdict(problem: await checks.health()) },
                readiness: { NodeEndpoints.Verdict(problem: await checks.ready()) },
                redundancy: { NodeEndpoints.Verdict(problem: await checks.redundant()) },
                metrics: { metrics.text }),
            options: httpOptions, logger: logger, clocks: clocks)
        try await serve(checks, http: service.initializer) {
            async let _: Void = service.run()
            let result: Result<Void, any Error>
            do { result = .success(try await body()) } catch { result = .failure(error) }
            await service.shutdown(atMost: Self.statusStopTime)
            try result.get()
        }
    }

    private func facts(_ checks: NodeChecks) async -> ServiceReport.Facts {
        // By way of an event loop: one that stands still keeps the facts from ever being told.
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
        listening.http = http
        if let https { listening.https = { https.context } }
        return listening
    }

    private func ownPort(_ http: PortListener.Initializer?) -> PortListener.Configuration {
        var listening = port(http: http)
        listening.wire = server
        if configuration.role == .coordinator { listening.enrolment = enrolment }
        return listening
    }

    func listen(_ listening: PortListener.Configuration) async throws -> PortListener {
        let listener = try await PortListener.bind(listening)
        logger.info(
            "listening",
            metadata: [
                "address": "\(configuration.listenAddress)",
                "advertised": "\(configuration.advertiseAddress)",
                "node.id": "\(directory.identity.node)",
            ])
        return listener
    }

    private func serve(
        _ listener: PortListener?, _ body: @Sendable () async throws -> Void
    ) async throws {
        let result: Result<Void, any Error>
        do { result = .success(try await body()) } catch { result = .failure(error) }
        logger.info("stopping")
        await listener?.stopAccepting()
        await server.shutdown(deadline: .now() + Self.drainTime)
        await listener?.close()
        await pool.shutdown()
        logger.info("stopped")
        try result.get()
    }

    var httpOptions: HTTPOptions {
        var options = HTTPOptions()
        options.requiresTLS = configuration.http.requiresTLS
        options.trustedProxies = configuration.http.trustedProxies
        options.metricsToken = configuration.http.metricsToken.map { BearerToken($0.value) }
        options.consolePort = configuration.http.consoleAddress?.port
        options.isLiveOnlyOnceReady = configuration.isStandalone
        return options
    }

    /// Candidates of discovery, as the roles ask for them.
    var seeds: @Sendable () async -> [String] {
        guard let shared, configuration.role != .coordinator else {
            return { [candidates, addresses] in
                let found = await candidates.find()
                return addresses.known?.adding(to: found) ?? found
            }
        }
        return { [directory] in await shared.seeds(hasJoined: directory.identity.cluster != nil) }
    }

    /// What discovery complains of, and what is wrong with the certificates, for the node's
    /// heartbeats.
    var problems: @Sendable () -> [String] {
        { [candidates, certificates, https] in
            candidates.report.problems + (certificates.problem.map { [$0] } ?? [])
                + (https?.problems ?? [])
        }
    }
}
