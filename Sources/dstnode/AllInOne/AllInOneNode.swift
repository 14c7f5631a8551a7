import Core
import Logging
import NIOCore
import NodeConfiguration
import Wire

/// `NODE_TYPE=all`: a coordinator, a storage node and a gateway behind one port.
struct AllInOneNode {
    /// It serves HTTP and stops first, so it reports to the service manager.
    let gateway: NodeBase
    private let coordinator: NodeBase
    private let storage: NodeBase
    private let shared: SharedProcess

    /// Takes the data directory, and generates the secrets that are missing.
    init(_ configuration: NodeConfiguration, group: any EventLoopGroup, logger: Logger) throws {
        let shared = SharedProcess(
            configuration, directories: try AllInOneDirectory.open(for: configuration))
        let complete = try GeneratedSecrets.completing(configuration, logger: logger)
        func base(_ role: NodeRole) throws -> NodeBase {
            try NodeBase(complete.configuration(of: role), group: group, shared: shared)
        }
        self.shared = shared
        coordinator = try base(.coordinator)
        storage = try base(.storage)
        gateway = try base(.gateway)
    }

    /// Runs until SIGTERM or SIGINT.
    ///
    /// - Parameter gateway: ``gateway``, with its zone and its supervision.
    func run(with gateway: NodeBase) async throws {
        var bases = [coordinator, storage, gateway]
        for index in bases.indices { bases[index].configuration.zone = gateway.configuration.zone }
        // A dial by address reaches the coordinator, so its identity stands for the directory.
        try await CloneCheck(base: coordinator).guarding {
            var port = gateway.port(http: { [shared] in shared.acceptClient($0) })
            port.sharedWire = { [shared] in shared.server(for: $0) }
            port.enrolment = coordinator.enrolment
            let listener = try await gateway.listen(port)
            do {
                try await ConsolePort.serve(gateway, http: port.http) {
                    try await NodeService.run(bases, logger: gateway.logger)
                }
            } catch {
                await listener.close()
                throw error
            }
            await listener.close()
        }
    }
}
