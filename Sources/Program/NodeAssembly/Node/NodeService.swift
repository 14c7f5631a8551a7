import ClusterView
import Core
import Logging
import NIOCore
import NodeConfiguration
import ServiceLifecycle

/// One node in one role, from opening its port to closing it. Stops gracefully with the service
/// group around it.
package struct NodeService: Service {
    /// After SIGTERM, hand-overs and requests in flight get this long before they are cancelled.
    /// The systemd units' `TimeoutStopSec` is longer.
    static let gracefulStopMax = Duration.seconds(25)

    let base: NodeBase

    package func run() async throws {
        guard let shared = base.shared else {
            return try await CloneCheck(base: base).guarding(runRole)
        }
        do {
            try await runRole()
        } catch let error as HeartbeatRefused
            where error.isFinal && base.configuration.role == .storage
        {
            base.logger.warning(
                "the storage role was removed from the cluster: the other roles continue",
                metadata: ["path": "\(base.directory.path)"])
            shared.remove(.storage)
            try await gracefulShutdown()
        }
    }

    private func runRole() async throws {
        switch base.configuration.role {
        case .coordinator: try await CoordinatorRestarts.run(base)
        case .storage: try await StorageAssembly.run(base)
        case .gateway: try await GatewayAssembly.run(base)
        }
    }

    /// Runs nodes until SIGTERM or SIGINT. The list is in dependency order: its last node stops
    /// first.
    package static func run(_ bases: [NodeBase], logger: Logger) async throws {
        try await run(services: bases.map(NodeService.init), logger: logger)
    }

    static func run(services: [any Service], logger: Logger) async throws {
        var configuration = ServiceGroupConfiguration(
            // The default name reflects the whole service, with all of its settings.
            services: services.map { .init(service: $0, serviceName: "\(type(of: $0))") },
            gracefulShutdownSignals: [.sigterm, .sigint], logger: logger)
        configuration.maximumGracefulShutdownDuration = gracefulStopMax
        try await ServiceGroup(configuration: configuration).run()
    }
}
