import ClusterClient
import ChunkStore
import ClusterView
import Coordinator
import Core
import Foundation
import Logging
import Messages
import Migration
import NIOCore
import NodeSettings
import ObjectStore
import RaftLog
import ServiceLifecycle
import StorageNode
import Wire

/// Assembles each role as the real binary does, but on simulated dependencies. Each method returns
/// the role's main loop.
extension SimulatedProcess {
    func coordinator(_ dependencies: Dependencies) throws -> @Sendable () async throws -> Void {
        let node = dependencies.node
        let directory = dependencies.directory
        let settings = node.settings
        var configuration = Coordinator.Configuration(
            me: FormationProposal.Member(
                node: identity.node, address: node.address, label: node.name, zone: node.zone),
            version: "simulated", directory: directory.path,
            policy: FormationCore.Policy(
                expectedCount: settings.founderCount, mayForm: true,
                settings: FormationProposal.Settings(
                    clusterName: "simulated", replicationFactor: settings.replicationFactor,
                    rangeCount: settings.rangeCount,
                    repairDelayMilliseconds: settings.repairDelayMilliseconds,
                    erasureCoding: settings.erasureProfile?.description)),
            settings: settings.ofCoordinator)
        configuration.supportedVersions = node.supportedVersions
        let clocks = dependencies.clocks
        let pool = dependencies.pool
        let loop = dependencies.loop
        let logger = dependencies.logger
        let me = identity.node
        let disk = logDisk
        let monitor = node.monitor
        let name = node.name
        let coordinator = try Coordinator(
            configuration,
            on: Coordinator.Dependencies(
                pool: pool, server: server,
                enrolment: EnrolmentServer(certificates: dependencies.certificates, logger: logger),
                certificates: dependencies.certificates, addresses: dependencies.addresses,
                clocks: clocks,
                logger: logger, seeds: { [network = node.network] in network.seeds },
                onClusterKnown: dependencies.join,
                openConsensus: { proposal, observer in
                    let host = try await RaftHost.open(
                        try Self.raft(me, directory.path, proposal, disk, node),
                        transport: WireRaftTransport(pool), clocks: clocks, eventLoop: loop,
                        observer: ElectionObserver(observer, monitor, name), logger: logger)
                    self.consensus = host
                    return host
                }))
        self.coordinator = coordinator
        unreadiness = { await coordinator.unreadiness() }
        return {
            do { try await coordinator.run() } catch
                where node.isCorrupted && Rejoin.resolves(error)
            {
                try await self.prepareRejoin(dependencies)
                throw error
            }
        }
    }

    /// Resets a damaged coordinator so that it can rejoin. The real binary then restarts within its
    /// process, and the simulation starts a new one.
    private func prepareRejoin(_ dependencies: Dependencies) async throws {
        let (node, rejoin): (SimulatedNode, Rejoin) = (
            dependencies.node, Rejoin(dependencies.directory)
        )
        let others: [String] = node.network.seeds.filter { $0 != node.address }
        guard let proposal = await rejoin.findQuorum(at: others, by: pool), node.process === self
        else { return }
        try node.rebuildDisk { _, _ in try rejoin.reset(for: proposal) }
    }

    private static func raft(
        _ me: NodeID, _ directory: String, _ proposal: FormationProposal, _ disk: ProcessDisk,
        _ node: SimulatedNode
    ) throws -> RaftHost.Configuration {
        let settings = node.settings
        var configuration = try RaftHost.Configuration(
            me: me, directory: directory, proposal: proposal, seed: Randomness.system.next(),
            supportedVersions: node.supportedVersions)
        configuration.logDisk = disk
        configuration.segmentBytes = node.logSegmentBytes
        configuration.freeBytes = { [home = node.home] in
            SimulatedFiles.faults(under: home)?.bytesLeft
        }
        let raft = configuration.raft
        configuration.raft.inflightAppendsMax = ProcessOverrides.limit(
            raft.inflightAppendsMax, tight: 1, name: "inflightAppendsMax")
        configuration.raft.commitBatchBytesMax = ProcessOverrides.limit(
            raft.commitBatchBytesMax, tight: 512, name: "commitBatchBytesMax")
        configuration.raft.appendBytesMax = ProcessOverrides.limit(
            raft.appendBytesMax, tight: 512, name: "appendBytesMax")
        configuration.raft.tailBytesMax = ProcessOverrides.limit(
            raft.tailBytesMax, tight: configuration.raft.appendBytesMax, name: "tailBytesMax")
        configuration.checkpoints.keptEntries = settings.keptEntries
        configuration.checkpoints.bytes =
            settings.keptEntries < RaftHostLimits.entriesKeptMax ? 8 << 10 : 256 << 10
        return configuration
    }

    func storage(_ dependencies: Dependencies) -> @Sendable () async throws -> Void {
        let node = dependencies.node
        let directory = dependencies.directory
        let settings = node.settings
        let storage = StorageNode(
            StorageNode.Configuration(
                node: identity.node, nodeName: node.name, address: node.address, zone: node.zone,
                version: "simulated", directory: directory.path,
                capacityBytes: settings.capacityBytes
            ).simulated(
                on: node.chunkDisk, settings, featureVersion: node.supportedVersions.newest),
            on: StorageNode.Dependencies(
                pool: dependencies.pool, server: server, addresses: dependencies.addresses,
                clocks: dependencies.clocks,
                logger: dependencies.logger, seeds: { [network = node.network] in network.seeds },
                cluster: directory.identity.cluster, clusterIsKnown: dependencies.join))
        self.storage = storage
        unreadiness = { await storage.unreadiness() }
        return { try await storage.run() }
    }

    /// A gateway without HTTP: its view of the cluster, its heartbeats and its object service.
    func gateway(_ dependencies: Dependencies) -> @Sendable () async throws -> Void {
        let node = dependencies.node
        let directory = dependencies.directory
        let follower = ClusterFollower(
            pool: dependencies.pool, addresses: dependencies.addresses, clocks: dependencies.clocks,
            logger: dependencies.logger,
            seeds: { [network = node.network] in network.seeds },
            mark: HighWaterMark(directory: directory.path, logger: dependencies.logger),
            featureVersion: node.supportedVersions.newest)
        let view = ClusterSnapshotSource(zone: node.zone)
        follower.observe { [monitor = MapMonitor(of: node.name, node.monitor)] in
            view.update($0)
            monitor.check($0, as: view.snapshot)
        }
        let catalogue = RemoteCatalogueClient(follower: follower, clocks: dependencies.clocks)
        self.catalogue = catalogue
        self.follower = follower
        let chunks = RemoteChunkClient(
            pool: dependencies.pool, clocks: dependencies.clocks, logger: dependencies.logger)
        self.chunks = chunks
        let objects = ObjectService(
            cluster: view, catalogue: MonitoredCatalogue(catalogue, node.monitor),
            chunks: MonitoredChunks(chunks, node.monitor),
            keys: KeyRing(current: [UInt8](repeating: 7, count: 32), older: []),
            clocks: dependencies.clocks, memoryBytesMax: node.settings.gatewayMemoryBytes)
        ImportService(objects).attach(imports: nil)
        self.objects = objects
        let heartbeats = Heartbeats(
            node: .with {
                $0.id = identity.node.data
                $0.name = node.name
                $0.role = .gateway
                $0.address = node.address
                $0.zone = node.zone
                $0.membership = .member
                $0.version = "simulated"
                $0.featureVersionMax = UInt32(node.supportedVersions.newest)
            }, pool: dependencies.pool, follower: follower, logger: dependencies.logger,
            report: { Heartbeats.Report() })
        unreadiness = {
            guard follower.isFresh else { return "no contact with the cluster leader" }
            let state = follower.state
            return state.partitions.allSatisfy { !$0.nodes.isEmpty } && state.replicationFactor > 0
                ? nil : "there is no cluster map yet"
        }
        let finder = ClusterFinder(
            pool: dependencies.pool, addresses: dependencies.addresses, clocks: dependencies.clocks,
            logger: dependencies.logger,
            seeds: { [network = node.network] in network.seeds }, onWaiting: follower.setWaitReason)
        let delivery = deliveryEngine(dependencies, follower, catalogue)
        return {
            if directory.identity.cluster == nil {
                try dependencies.join(try await finder.findCluster())
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { await follower.run() }
                group.addTask { await objects.run() }
                group.addTask { try await heartbeats.run() }
                if let delivery { group.addTask { await delivery.run() } }
                group.addTask {
                    try? await gracefulShutdown()
                    await heartbeats.sendShutdownNotice()
                    await delivery?.stop()
                    throw CancellationError()
                }
                do {
                    while try await group.next() != nil {}
                } catch is CancellationError {
                    group.cancelAll()
                }
            }
        }
    }
}

extension ClusterSimulation.Settings {
    fileprivate var ofCoordinator: NodeSettings {
        var settings = NodeSettings()
        settings[.data.garbageGrace] = .milliseconds(garbageGraceMilliseconds)
        // So that a cluster without a window does not get the default one.
        settings.isGraceGiven = true
        if undoWindowMilliseconds > 0 {
            settings[.data.undoWindow] = .milliseconds(undoWindowMilliseconds)
        }
        settings[.data.sweepAge] = .milliseconds(effectiveSweepAge)
        settings[.data.staleUploadsExpiry] = .milliseconds(staleUploadsExpiryMilliseconds)
        settings[.data.lifecycleDay] = .milliseconds(VersionWorkload.dayMilliseconds)
        settings[.data.upgradeFinalizeAfter] = .seconds(1)
        settings[.data.fsckInterval] = nil
        return settings
    }
}

extension StorageNode.Configuration {
    fileprivate func simulated(
        on disk: SimulatedChunkDisk, _ settings: ClusterSimulation.Settings, featureVersion: Int
    ) -> Self {
        var configuration = self
        configuration.featureVersion = featureVersion
        configuration.simulatedStore = ChunkStore.SimulatedStore(
            disk: disk, segmentBytes: settings.chunkSegmentBytes, tombstoneFileBytes: 64 << 10)
        configuration.settings[.data.sweepAge] = .milliseconds(4 * settings.effectiveSweepAge)
        configuration.checkSchedule = settings.checkSchedule
        configuration.strayGraceMilliseconds = 10_000
        return configuration
    }
}
