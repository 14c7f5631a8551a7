import Cloud
import Core
import Discovery
import NodeConfiguration
import Telemetry

/// Builds discovery from the settings: one plugin for each entry of `DISCOVERY_METHOD`.
package enum DiscoveryAssembly {
    /// - Parameter environment: For the endpoints of clouds.
    /// - Throws: `CloudError.badEndpoint`.
    package static func clouds(
        _ discovery: NodeConfiguration.Discovery, environment: [String: String]
    ) throws -> CloudClients {
        CloudClients(
            shell: CloudShell(endpoints: try CloudEndpoints(environment: environment)),
            azureClientID: discovery.azureClientID)
    }

    package static func plugins(
        _ plan: NodeConfiguration.DiscoveryPlan, clouds: CloudClients,
        clocks: any Clocks
    ) -> [any DiscoveryPlugin] {
        let discovery = plan.discovery
        let cluster = plan.clusterName
        let port = discovery.port
        return discovery.methods.map { method -> any DiscoveryPlugin in
            switch method {
            case .static: StaticDiscovery(seeds: plan.seeds)
            case .dns:
                DNSDiscovery(
                    names: discovery.dnsNames.compactMap { DNSDiscoveryName($0) },
                    resolver: DNSResolver(
                        settings: discovery.dnsServer.map(ResolverSettings.only) ?? .system,
                        clocks: clocks))
            case .aws: CloudDiscovery(.aws, clients: clouds, cluster: cluster, port: port)
            case .gcp: CloudDiscovery(.gcp, clients: clouds, cluster: cluster, port: port)
            case .azure: CloudDiscovery(.azure, clients: clouds, cluster: cluster, port: port)
            case .cloud: CloudDiscovery(nil, clients: clouds, cluster: cluster, port: port)
            }
        }
    }

    /// The metrics of each discovery source.
    static func samples(_ report: DiscoveryReport) -> [MetricRegistry.Sample] {
        report.sources.flatMap { source in
            let labels = [("source", source.name)]
            func count(_ name: String, _ value: Int) -> MetricRegistry.Sample {
                MetricRegistry.Sample("discovery.\(name)", labels, value, isCounter: true)
            }
            return [
                MetricRegistry.Sample("discovery.peers", labels, source.peers.count),
                MetricRegistry.Sample("discovery.failing", labels, source.error == nil ? 0 : 1),
                MetricRegistry.Sample(
                    "discovery.asked.seconds", labels,
                    (source.lastRoundAt?.milliseconds ?? 0) / 1000),
                count("rounds", source.roundCount), count("failures", source.failureCount),
                count("calls", source.callCount),
            ]
        }
    }
}
