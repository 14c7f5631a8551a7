import ClusterClient
import ClusterView
import Coordinator
import Core
import Foundation
import Logging
import Messages
import NIOCore
import ObjectStore
import RaftLog
import ServiceLifecycle
import StorageNode
import Wire

/// A process on a ``SimulatedNode``: all the state that a crash loses.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SimulatedProcess: @unchecked Sendable {
    let processor: SimulatedProcessor
    let clocks: SimulatedClocks
    let loop: SimulatedLoop
    let pool: WirePool
    let server: WireServer
    let identity: PeerIdentity
    /// A gateway's object service and chunk client.
    var objects: ObjectService?
    var chunks: (any ChunkClient)?
    /// A gateway's catalogue client, which simulated operators use too.
    var catalogue: RemoteCatalogueClient?
    var follower: ClusterFollower?
    var storage: StorageNode?
    var coordinator: Coordinator?
    /// Set on a coordinator once it is a member of the cluster.
    var consensus: RaftHost?
    private var task: Task<Void, Never>?
    private var serviceGroup: ServiceGroup?
    /// Whether a graceful shutdown has begun: the process refuses new work and finishes the rest.
    private(set) var isStopping = false
    /// Whether it has shut down without an error.
    private(set) var hasStopped = false
    let logDisk: ProcessDisk
    /// The error with which the process exited by itself.
    private(set) var failure: String?
    var unreadiness: @Sendable () async -> String? = { "starting" }

    init(_ node: SimulatedNode) throws {
        let time = node.time
        let network = node.network
        processor = SimulatedProcessor(time, of: node.name)
        let clocks = SimulatedClocks(time, driftMillionths: node.driftMillionths, on: processor)
        let loop = SimulatedLoop(time, clocks: clocks)
        self.clocks = clocks
        self.loop = loop
        logDisk = ProcessDisk(node.logDisk)
        var random = Randomness.system
        let directory = try DataDirectory.open(
            path: node.directory, role: node.role, using: &random)
        let identity = PeerIdentity(node: directory.identity.node, role: node.role)
        self.identity = identity
        let certificates = NodeCertificates(joining: identity, clocks: clocks)
        var logger = Logger(label: node.name) { _ in
            SimulatedLog(node.name, home: node.home, clocks)
        }
        logger.logLevel = node.settings.logLevel
        let addresses = AddressBook()
        let cluster: @Sendable () -> ClusterID? = { directory.identity.cluster }
        let monitor = node.monitor
        let join: @Sendable (ClusterID) throws -> Void = { cluster in
            monitor.joined(cluster, node.name)
            try directory.join(cluster)
        }
        var configuration = WirePool.Configuration(
            certificates: certificates, group: loop, logger: logger, cluster: cluster,
            addressOf: { addresses.address(of: $0) })
        configuration.settings.connectionWindowBytes = ProcessOverrides.limit(
            configuration.settings.connectionWindowBytes, tight: 4 << 20,
            name: "connectionWindowBytes")
        configuration.settings.isOverloaded = { network.refusesCall() }
        let name = node.name
        let timeout = UInt64(configuration.settings.connectTimeout.nanoseconds)
        configuration.dialer = .simulated { place, _ in
            network.connect(from: name, identity, loop, to: place, timeout: timeout)
        }
        pool = WirePool(configuration)
        server = WireServer(
            certificates: certificates, logger: logger, settings: configuration.settings,
            cluster: cluster)
        let dependencies = Dependencies(
            node: node, directory: directory, clocks: clocks, loop: loop, pool: pool,
            server: server, certificates: certificates, addresses: addresses, logger: logger,
            join: join)
        let run = try role(dependencies)
        network.listen(
            node.address,
            SimulatedNetwork.Listener(name: name, identity: identity, loop: loop, server: server))
        task = time.run(on: processor) {
            launch(run, logger) { [weak self, weak node] in
                if let self { node?.ended(self) }
            }
        }
    }

    /// - Parameter ended: Called when the process exits with an error.
    private func launch(
        _ run: @escaping @Sendable () async throws -> Void, _ logger: Logger,
        ended: @escaping @Sendable () -> Void
    ) -> Task<Void, Never> {
        var configuration = ServiceGroupConfiguration(
            services: [RoleService(body: run)], logger: logger)
        // The service group's own messages would only clutter the node's log.
        configuration.logger.logLevel = .critical
        let serviceGroup = ServiceGroup(configuration: configuration)
        self.serviceGroup = serviceGroup
        return Task {
            do {
                try await serviceGroup.run()
                self.hasStopped = true
            } catch is CancellationError {
                return
            } catch {
                self.failure = "\(error)"
                logger.error("the process ends", metadata: ["reason": "\(error)"])
                ended()
            }
        }
    }

    /// Begins a graceful shutdown, as SIGTERM does.
    func stop() {
        isStopping = true
        processor.run { [serviceGroup] in Task { await serviceGroup?.triggerGracefulShutdown() } }
    }

    private struct RoleService: Service {
        let body: @Sendable () async throws -> Void
        func run() async throws { try await body() }
    }

    /// Kills the process. Its leftover tasks have no further effect.
    func end() {
        logDisk.end()
        processor.resume()
        task?.cancel()
    }

    /// The dependencies that all roles share.
    struct Dependencies {
        var node: SimulatedNode
        var directory: DataDirectory
        var clocks: SimulatedClocks
        var loop: SimulatedLoop
        var pool: WirePool
        var server: WireServer
        var certificates: NodeCertificates
        var addresses: AddressBook
        var logger: Logger
        var join: @Sendable (ClusterID) throws -> Void
    }

    private func role(_ dependencies: Dependencies) throws -> @Sendable () async throws -> Void {
        switch dependencies.node.role {
        case .coordinator: try coordinator(dependencies)
        case .storage: storage(dependencies)
        case .gateway: gateway(dependencies)
        }
    }
}
