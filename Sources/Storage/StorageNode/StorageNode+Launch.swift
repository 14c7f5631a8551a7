import ClusterView

extension StorageNode {
    /// Why this new node cannot yet replace an old one in its auto-scaling group; `nil` once it is
    /// ready and has its share of the partitions.
    package func launchObstacle() async -> String? {
        await unreadiness() ?? follower.state.storageLaunchObstacle(of: configuration.node)
    }
}
