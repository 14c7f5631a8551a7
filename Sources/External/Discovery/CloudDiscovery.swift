import Cloud
import Core

/// `aws`, `gcp`, `azure` and `cloud`: the instances that carry the cluster's tag, in this AWS
/// account and region, Google project or Azure resource group.
package struct CloudDiscovery: DiscoveryPlugin {
    private let provider: Cloud?
    private let clients: CloudClients
    private let cluster: String
    private let port: Int

    /// - Parameters:
    ///   - provider: `nil`: the cloud that this machine runs on, which is detected once.
    ///   - cluster: `CLUSTER_NAME`, the value of `dst-cluster`.
    ///   - port: `DISCOVERY_PORT`.
    package init(_ provider: Cloud?, clients: CloudClients, cluster: String, port: Int) {
        self.provider = provider
        self.clients = clients
        self.cluster = cluster
        self.port = port
    }

    package var name: String { provider?.rawValue ?? "cloud" }
    package var price: DiscoveryPrice { .calls }
    package var callCount: Int { clients.shell.callCount }

    /// What is found names its cloud as the source.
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
