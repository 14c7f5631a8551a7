import ClusterView

extension StorageNode {
    /// What keeps this node from replacing another one; `nil` once it has caught up.
    package func launchObstacle() async -> String? {
        await unreadiness() ?? follower.state.storageLaunchObstacle(of: configuration.node)
    }
}
