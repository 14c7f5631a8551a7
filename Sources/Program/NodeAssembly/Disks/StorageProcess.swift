import Core
import Logging
import NIOCore
import NodeConfiguration
import ServiceLifecycle
import Telemetry
import Wire

/// `NODE_TYPE=storage` with `DATA_PATHS`: a storage node for each disk, behind one port. The
/// process keeps no files of its own, so it depends on no single disk.
struct StorageProcess: NodeProcess {
    var host: NodeHost
    let survey: DiskSurvey

    init(_ configuration: NodeConfiguration, survey: DiskSurvey, group: any EventLoopGroup) throws {
        host = try NodeHost(configuration, group: group)
        self.survey = survey
    }

    var cluster: ClusterID? { survey.usable.compactMap { $0.identity?.cluster }.first }

    mutating func run() async throws {
        let isZoneAutomatic = host.configuration.isZoneAutomatic
        if isZoneAutomatic {
            host.configuration.zone = try await AutomaticZone.find(
                host, saved: survey.usable.compactMap(\.zone).first)
        }
        NodeMetrics.registerProcess(in: host.metrics)
        let disks = DiskSet(host, survey: survey, shared: nil, savesZone: isZoneAutomatic)
        try await NodeService.run(services: [Port(disks: disks)], logger: host.logger)
    }

    private struct Port: Service {
        let disks: DiskSet

        func run() async throws {
            let host = disks.host
            let checks = disks.makeChecks()
            let endpoints = StatusEndpoints(host, checks: checks) {
                MetricRegistry.text(of: disks.metrics)
            }
            var port = host.port(http: endpoints.initializer)
            port.sharedWire = { disks.server(for: $0) }
            let listener = try await host.listen(port, as: nil)
            async let _: Void = host.run(supervising: checks)
            async let _: Void = StartBanner.run(host, checks: checks)
            async let _: Void = DepartureAssembly.run(host, disks.departing)
            async let _: Void = LaunchWatch.run(host) { await disks.launchBlocker() }
            do {
                try await endpoints.run { try await DiskSupervisor(disks: disks).run() }
            } catch {
                await listener.close()
                throw error
            }
            await listener.close()
            host.logger.info("stopped")
        }
    }
}
