import ClusterView
import Core

extension Coordinator {
    /// Returns why this newly launched coordinator cannot replace an old one yet, as in a rolling
    /// instance refresh. Returns `nil` once it has caught up and every range has its full fault
    /// tolerance.
    package func launchBlocker() async -> String? {
        if let problem = await unreadiness() { return problem }
        guard let consensus = running.withLock({ $0 }) else { return "not part of a cluster yet" }
        for range in consensus.ranges {
            guard let group = await consensus.state(of: range) else {
                return "\(range) has no known leader"
            }
            // `follower.state` is the cluster state received from the system range's leader.
            let blocker = follower.state.coordinatorLaunchBlocker(
                voters: group.voters, expectedCount: configuration.policy.expectedCount)
            if let blocker { return "\(range): \(blocker)" }
        }
        return nil
    }
}
