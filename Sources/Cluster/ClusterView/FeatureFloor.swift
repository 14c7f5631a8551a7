import Core
import Messages

/// The state of a cluster that is below ``FeatureVersion/floor``. No node receives its state, so no
/// role serves or starts background work, and no other code needs to ask for an older version.
package enum FeatureFloor {
    private static let namesMax = 10

    /// What the cluster waits for, for logs and the readiness check.
    ///
    /// - Parameter running: The nodes that are not known to be down or stopped.
    package static func problem(at version: Int, running: [ClusterState.Node]) -> String {
        // A leader of release 0.1.0 reports no version.
        let active = version == 0 ? FeatureVersion.firstRelease : version
        let fact =
            "the cluster is at feature version \(active), and serves nothing until it is at "
            + "\(FeatureVersion.floor). "
        // A founder of a new cluster has version 1 until its first heartbeat.
        let old = running.filter { (2..<FeatureVersion.floor).contains($0.featureVersionMax) }
        guard !old.isEmpty else {
            return fact
                + "A leader of release 0.6.0 or later raises it once every range has a quorum"
        }
        return fact + "Stop or upgrade these nodes, which run a release before 0.5.0: "
            + old.map(\.name).sorted().prefix(namesMax).joined(separator: ", ")
            + (old.count > namesMax ? " and \(old.count - namesMax) more" : "")
    }

    /// The same from the reply of an older leader, which sends its state below the floor too.
    static func problem(in reply: ProtoWatchReply) -> String {
        let states: [ProtoNodeState] = [.up, .suspect]
        let ids = Set(reply.liveness.filter { states.contains($0.state) }.map(\.node))
        return problem(
            at: Int(reply.changes.featureVersion),
            running: reply.changes.nodes.filter { ids.contains($0.id) }
                .compactMap { ClusterState.Node($0) })
    }
}
