import Cloud
import ClusterView
import Core
import Discovery
import Foundation
import HTTPServer
import Logging
import NIOCore
import NIOPosix
import NodeConfiguration
import ServiceLifecycle
import StorageNode
import Telemetry
import Wire

/// The parts that every node has, whatever its role: its data directory and identity, its
/// certificates, and its connections to other nodes. An assembly builds one role on top of it.
package struct NodeBase: Sendable {
    /// How long calls in flight may take to end when the node stops.
    static let drainTime = TimeAmount.seconds(5)

    var host: NodeHost
    let directory: DataDirectory
    let addresses: AddressBook
    let pool: WirePool
    let server: WireServer
    let certificates: NodeCertificates
    let enrolment: EnrolmentServer
    /// Obtains the certificate of a node that joins with a token; `nil` if it has CLUSTER_SECRET.
    let certificateController: CertificateController?
    /// The state that the roles of `NODE_TYPE=all` share; `nil` for a node with its own port.
    let shared: SharedProcess?

    var configuration: NodeConfiguration { host.configuration }
    var group: any EventLoopGroup { host.group }
    var logger: Logger { host.logger }
    var clocks: any Clocks { host.clocks }
    var clouds: CloudClients { host.clouds }
    var metrics: MetricRegistry { host.metrics }

    /// Opens and locks the data directory. It touches nothing else on the machine.
    ///
    /// - Throws: ``DataDirectoryError``, `TrustError`, `CertificateFileError`,
    ///   `CloudError.badEndpoint`.
    package init(
        _ configuration: NodeConfiguration, group: any EventLoopGroup,
        environment: [String: String] = SettingText.environment, shared: SharedProcess? = nil
    ) throws {
        var random = SystemRandomNumberGenerator()
        let directory =
            try shared?.directories[configuration.role]
            ?? DataDirectory.open(
                path: configuration.dataPath, role: configuration.role, using: &random)
        let host = try NodeHost(
            configuration, group: group, environment: environment, directory: directory)
        try self.init(host, directory: directory, shared: shared)
    }

    /// After an election, every disk connects to the new leader at once. A handshake that is given
    /// up has cost its CPU time for nothing, so short timeouts could keep a busy leader overloaded.
    private static let crowdedHandshakeTimeout: TimeAmount = .seconds(20)

    /// Reads files of the directory, and blocks.
    package init(_ host: NodeHost, directory: DataDirectory, shared: SharedProcess?) throws {
        self.host = host
        self.directory = directory
        self.shared = shared
        let configuration = host.configuration
        let group = host.group
        let clocks = host.clocks
        let logger = host.logger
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
        dialling.localNodes = shared?.localNodes
        if configuration.role == .storage {
            dialling.settings.idleTimeout = StorageNodeLimits.idleConnectionTimeout
            if configuration.disks.paths.count >= 8 {
                dialling.settings.handshakeTimeout = Self.crowdedHandshakeTimeout
            }
        }
        pool = WirePool(dialling)
        var serving = WireSettings()
        serving.handshakeTimeout = Self.crowdedHandshakeTimeout
        server = WireServer(
            certificates: certificates, logger: logger, settings: serving, cluster: cluster)
        certificateController =
            configuration.clusterSecrets.isEmpty
            ? CertificateController(
                CertificateController.Configuration(
                    nodeName: configuration.nodeName, token: configuration.joinToken?.value,
                    tokenSource: TokenSecret.source(configuration, host.clouds),
                    file: CredentialFile(path: directory.path(of: "certificate.json"))),
                certificates: certificates, client: EnrolmentClient(group: group, clocks: clocks),
                addresses: addresses, clocks: clocks, logger: logger,
                seeds: { await host.findCandidates() }) : nil
    }

    /// A coordinator finds the others in its catalogue. The storage role of an `all` node remembers
    /// them in case that is damaged, and so does each disk of DATA_PATHS.
    private static func addressBook(
        _ configuration: NodeConfiguration, _ directory: DataDirectory, _ logger: Logger
    ) -> AddressBook {
        let isKept =
            configuration.isAllInOne
            ? configuration.role == .storage
            : !configuration.seeds.isEmpty || !configuration.disk.isEmpty
        guard configuration.role != .coordinator, isKept else { return AddressBook() }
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

    /// The keys that encrypt the secrets of access keys. A node that joins with a token receives
    /// them with its certificate.
    var secretEncryptionKeys: @Sendable () -> [[UInt8]] {
        let own = AccessKeyEncryption.keys(of: configuration.clusterSecrets.map(\.value))
        return { [certificates] in own.isEmpty ? certificates.credential?.sealKeys ?? [] : own }
    }

    /// Runs `body` while the port is open, then lets calls in flight finish and closes everything.
    /// The service manager is kept informed throughout.
    ///
    /// - Parameter http: The role's own HTTP handler; `nil` to serve only ``StatusEndpoints``.
    func serve(
        _ checks: NodeChecks, http: PortListener.Initializer? = nil,
        _ body: @escaping @Sendable () async throws -> Void
    ) async throws {
        if http == nil, shared == nil {
            let endpoints = StatusEndpoints(host, checks: checks) { metrics.text }
            return try await serve(checks, http: endpoints.initializer) {
                try await endpoints.run(during: body)
            }
        }
        let listener =
            shared == nil ? try await host.listen(ownPort(http), as: directory.identity.node) : nil
        shared?.add(self, checks: checks, http: http)
        let supervised = shared?.checks ?? checks
        try await withThrowingTaskGroup(of: Void.self) { tasks in
            tasks.addTask { await host.run(supervising: supervised) }
            if shared == nil { tasks.addTask { await StartBanner.run(host, checks: checks) } }
            if let disk = checks.disk { tasks.addTask { await disk.run() } }
            if let certificateController { tasks.addTask { await certificateController.run() } }
            if let departing = checks.departing {
                tasks.addTask { await DepartureAssembly.run(host, departing) }
            }
            if configuration.role == .gateway {
                // Stop accepting early in a shutdown: a load balancer retries a refused connection
                // on another gateway, but rarely a request that it has already sent.
                tasks.addTask {
                    try? await gracefulShutdown()
                    try? await Task.sleep(for: HTTPLimits.shutdownNoticeTime)
                    await listener?.stopAccepting()
                    shared?.stopAcceptingClients()
                }
            }
            defer { tasks.cancelAll() }
            try await serve(listener, body)
        }
    }

    private func ownPort(_ http: PortListener.Initializer?) -> PortListener.Configuration {
        var listening = host.port(http: http)
        listening.wire = server
        if configuration.role == .coordinator { listening.enrolment = enrolment }
        return listening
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

    /// Returns the addresses at which the role looks for coordinators.
    var seeds: @Sendable () async -> [String] {
        guard let shared, configuration.role != .coordinator else {
            return { [host, addresses, shared] in
                let found = await host.findCandidates() + (shared?.rememberedPeers ?? [])
                return addresses.known?.adding(to: found) ?? found
            }
        }
        return { [directory] in await shared.seeds(hasJoined: directory.identity.cluster != nil) }
    }

    /// The problems of discovery and of the certificates, for the node's heartbeats.
    var problems: @Sendable () -> [String] {
        { [host, certificates] in host.problems + (certificates.problem.map { [$0] } ?? []) }
    }
}
