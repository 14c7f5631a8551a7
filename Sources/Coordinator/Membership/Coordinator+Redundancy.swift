import ClusterView

extension Coordinator {
    /// For a ready coordinator: `nil` once the others know that it has caught up, and so can hand
    /// over leadership to it when they stop.
    package var redundancyObstacle: String? {
        follower.state.rejoinObstacle(of: configuration.me.node)
    }
}
