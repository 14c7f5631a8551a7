import CAllocator
import Coordinator
import Core
import Foundation
import Logging
import NIOCore
import NodeConfiguration
import NodeSettings
import Telemetry

/// Builds a `Coordinator` from a ``NodeBase`` and its settings, and runs it.
enum CoordinatorAssembly {
    static func run(_ base: NodeBase) async throws {
        let configuration = base.configuration
        let directory = base.directory
        let ballast = Ballast(directory: directory.path, logger: base.logger)
        try ballast.releaseIfFull()
        var settings = Coordinator.Configuration(
            me: member(base), version: BuildInfo.version, directory: directory.path,
            policy: policy(configuration), settings: configuration.settings)
        settings.erasureCoding = configuration.erasureCoding
        settings.secretEncryptionKeys = base.secretEncryptionKeys()
        settings.isAllInOne = configuration.isAllInOne
        (settings.machine, settings.disk) = (configuration.machine, configuration.disk)
        settings.eventLoops = base.group
        let consensusMetrics = ConsensusMetrics(base)
        var dependencies = Coordinator.Dependencies(
            pool: base.pool, server: base.server, enrolment: base.enrolment,
            certificates: base.certificates, addresses: base.addresses, clocks: base.clocks,
            logger: base.logger, seeds: base.seeds,
            onClusterKnown: { try directory.join($0) },
            openConsensus: { proposal, observer in
                let host = try await openConsensus(base, proposal, observer)
                consensusMetrics.observe(host)
                return host
            })
        let publishers = TokenPublisher.all(of: base)
        dependencies.onIdle = { dst_allocator_trim() }
        let disks = base.shared?.disks
        dependencies.areDisksStarting = { disks?.hasStarted == false }
        dependencies.problems = {
            base.problems() + publishers.compactMap(\.problem)
                + (disks?.problems(reportedBy: nil) ?? [])
        }
        dependencies.diskOutages = { disks?.outages(reportedBy: nil) ?? [] }
        let coordinator = try Coordinator(settings, on: dependencies)
        base.shared?.add(coordinator, as: directory.identity.node)
        defer { base.shared?.removeCoordinator(directory.identity.node) }
        CoordinatorMetrics.register(coordinator, on: base)
        try await base.serve(
            NodeChecks(
                isOpen: { await coordinator.isOpen() },
                disk: DiskProbe(directory, clocks: base.clocks), problem: { nil },
                unreadiness: { await coordinator.unreadiness() },
                redundancy: { coordinator.redundancyBlocker },
                departing: DepartureHooks(
                    depart: { _ in await coordinator.depart() },
                    departureBlocker: { await coordinator.departureBlocker() },
                    sendShutdownNotice: { await coordinator.sendShutdownNotice() }))
        ) {
            async let _: Void = consensusMetrics.run()
            async let _: Void = ballast.create(clocks: base.clocks)
            async let _: Void = TokenPublisher.run(publishers, coordinator)
            async let _: Void = LaunchWatch.run(base.host) { await coordinator.launchBlocker() }
            try await coordinator.run()
        }
    }

    private static func member(_ base: NodeBase) -> FormationProposal.Member {
        FormationProposal.Member(
            node: base.directory.identity.node,
            address: base.configuration.advertiseAddress.description,
            label: base.configuration.nodeName, zone: base.configuration.zone)
    }

    private static func policy(
        _ configuration: NodeConfiguration
    ) -> FormationCore.Policy {
        let (mayForm, end): (Bool, WallTime?) =
            switch configuration.formation {
            case .auto: (true, nil)
            case .never: (false, nil)
            case .until(let end): (true, end)
            }
        return FormationCore.Policy(
            expectedCount: configuration.bootstrapExpect, mayForm: mayForm, formsUntil: end,
            presentCountMin: configuration.minio.serverCount,
            settings: FormationProposal.Settings(
                clusterName: configuration.clusterName,
                replicationFactor: configuration.replicationFactor,
                rangeCount: configuration.settings[.data.metadataRanges],
                repairDelayMilliseconds: configuration.settings.milliseconds(.data.repairDelay),
                erasureCoding: configuration.erasureCoding.flatMap { $0 == .off ? nil : "\($0)" }))
    }

    /// The Raft groups with their stores: the system range and the ranges of the object index.
    private static func openConsensus(
        _ base: NodeBase, _ proposal: FormationProposal, _ observer: any ConsensusObserver
    ) async throws -> RaftHost {
        try await RaftHost.open(
            RaftHost.Configuration(
                me: base.directory.identity.node, directory: base.directory.path,
                proposal: proposal, seed: UInt64.random(in: .min ... .max),
                budget: CatalogueBudget(directory: base.directory.path),
                isAllInOne: base.configuration.isAllInOne),
            transport: WireRaftTransport(base.pool), clocks: base.clocks,
            eventLoop: base.group.next(), observer: observer, logger: base.logger)
    }
}
