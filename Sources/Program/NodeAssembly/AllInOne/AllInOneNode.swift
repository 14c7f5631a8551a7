import Core
import Logging
import MigrationJobs
import NIOCore
import NodeConfiguration
import ServiceLifecycle
import Wire

/// `NODE_TYPE=all`: a gateway, a storage node for each disk and up to three coordinators, behind
/// one port.
struct AllInOneNode: NodeProcess {
    private enum Storage {
        case single(NodeBase)
        case disks(NodeHost, DiskSurvey)
    }

    private var gateway: NodeBase
    private var node: NodeConfiguration
    private let discovery: NodeHost
    private let storage: Storage
    private let shared: SharedProcess

    /// The gateway serves HTTP and stops first, so it reports to the service manager.
    var host: NodeHost {
        get { gateway.host }
        set { gateway.host = newValue }
    }

    var cluster: ClusterID? { gateway.cluster }

    /// Takes the data directory, and generates the secrets that are missing.
    init(
        _ configuration: NodeConfiguration, disks: DiskSurvey?, volume: TakeoverVolume?,
        group: any EventLoopGroup,
        logger: Logger
    ) throws {
        var configuration = configuration
        if let disks { configuration.dataPath = disks.home }
        let replica =
            disks.map(\.firstReplica)
            ?? AllInOneLayout(path: configuration.dataPath).path(of: .coordinator)
        let directories = try AllInOneDirectory.open(for: configuration, replica: replica)
        var complete = try GeneratedSecrets.completing(configuration, logger: logger)
        let derived = DerivedSecrets.inUse(by: complete)
        if let note = try DerivedSecrets.formerPasswordNote(on: derived, complete, logger: logger) {
            complete.notes.append(note)
        }
        complete.disk = disks?.disk(of: complete.dataPath) ?? ""
        node = complete
        DriveFiles.update(complete, derived: derived.map(\.secret), disks: disks, logger: logger)
        // With several disks, discovery must not depend on one of them.
        discovery = try NodeHost(
            complete.configuration(of: .coordinator), group: group,
            directory: disks == nil ? directories[.coordinator] : nil)
        let shared = SharedProcess(
            configuration, directories: directories, discovery: discovery, volume: volume)
        func base(_ role: NodeRole) throws -> NodeBase {
            try NodeBase(complete.configuration(of: role), group: group, shared: shared)
        }
        self.shared = shared
        gateway = try base(.gateway)
        if let disks {
            var machine = complete.configuration(of: .storage)
            machine.nodeName = complete.nodeName
            storage = .disks(try NodeHost(machine, group: group), disks)
        } else {
            storage = .single(try base(.storage))
        }
    }

    mutating func run() async throws {
        try await gateway.resolveZone()
        node.zone = host.configuration.zone
        let others = [storageService(), NodeService(base: gateway)]
        let first = try shared.directories[.coordinator].map {
            try NodeBase(
                discovery.host(ofReplica: node.configuration(ofReplica: $0.path)), directory: $0,
                shared: shared)
        }
        let coordinators: [any Service] =
            if let disks = shared.disks {
                [ReplicaSupervisor(ReplicaSite(node, discovery, shared, disks), first: first)]
            } else {
                first.map { [NodeService(base: $0)] } ?? []
            }
        if let first {
            // The identity of a coordinator stands for the directory.
            try await CloneCheck(base: first).guarding { try await serve(coordinators + others) }
        } else {
            try await serve(coordinators + others)
        }
        // A thread that waits for a hung disk would keep the locks beyond the exit of the process.
        for directory in shared.directories.values { directory.release() }
    }

    private func storageService() -> any Service {
        switch storage {
        case .single(var base):
            base.host.configuration.zone = host.configuration.zone
            return NodeService(base: base)
        case .disks(var machine, let survey):
            machine.configuration.zone = host.configuration.zone
            let disks = DiskSet(machine, survey: survey, shared: shared)
            shared.add(disks)
            return DiskSupervisor(disks: disks)
        }
    }

    private func serve(_ services: [any Service]) async throws {
        var port = host.port(http: shared.clients)
        port.sharedWire = { [shared] in shared.server(for: $0) }
        port.sharedEnrolment = { [shared] in shared.enrolment }
        let listener = try await host.listen(port, as: gateway.directory.identity.node)
        do {
            try await ConsolePort.serve(host, http: port.http) {
                async let _: Void = StartBanner.run(host, checks: shared.checks)
                try await NodeService.run(services: services, logger: host.logger)
            }
        } catch {
            await listener.close()
            throw error
        }
        await listener.close()
    }
}
