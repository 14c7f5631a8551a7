import Cloud
import Core

/// The discovery plugins `aws`, `gcp`, `azure` and `cloud`. They find the instances that carry the
/// cluster's tag in this machine's AWS account and region, Google project or Azure resource group.
package struct CloudDiscovery: DiscoveryPlugin {
    private let provider: Cloud?
    /// The clouds' API clients. Their shared `shell` sends the HTTP requests and counts them.
    private let clients: CloudClients
    private let cluster: String
    private let port: Int

    /// - Parameters:
    ///   - provider: `nil` selects the cloud that this machine runs on, which is detected once.
    ///   - cluster: The value of the `dst-cluster` tag (`CLUSTER_NAME`).
    ///   - port: The port of every peer (`DISCOVERY_PORT`).
    package init(_ provider: Cloud?, clients: CloudClients, cluster: String, port: Int) {
        self.provider = provider
        self.clients = clients
        self.cluster = cluster
        self.port = port
    }

    package var name: String { provider?.rawValue ?? "cloud" }
    package var cost: DiscoveryCost { .apiQuota }
    package var callCount: Int { clients.shell.callCount }

    /// The peers' source is the actual cloud, even if this plugin's name is `cloud`.
    package func find() async throws(DiscoveryError) -> Discovered {
        do throws(CloudError) {
            let cloud: Cloud
            if let provider { cloud = provider } else { cloud = try await clients.detect() }
            let list = try await clients.instances(
                of: cloud, cluster: cluster, clients.shell.round())
            return CloudPeers.discovered(list, port: port, source: cloud.rawValue)
        } catch {
            throw .cloud(error)
        }
    }
}
