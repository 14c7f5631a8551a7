import AdminServer
import ClusterClient
import ClusterView
import HTTPServer
import MigrationJobs
import Placement
import Synchronization

/// Decides the gateway's health and readiness, with the texts of `/health` and `/ready`.
final class GatewayStatus: Sendable {
    private struct State {
        var isStopping = false
        var departure: String?
        var refusal: String?
    }

    private let follower: ClusterFollower
    private let heartbeats: Heartbeats
    private let keyCheck: EncryptionKeyCheck
    let provisioning: StartupProvisioning
    let targets: DeclaredTargets
    private let takeover: TakeoverGate
    private let state = Mutex(State())

    init(
        follower: ClusterFollower, heartbeats: Heartbeats, keyCheck: EncryptionKeyCheck,
        provisioning: StartupProvisioning, targets: DeclaredTargets, takeover: TakeoverGate
    ) {
        self.targets = targets
        self.takeover = takeover
        self.provisioning = provisioning
        self.follower = follower
        self.heartbeats = heartbeats
        self.keyCheck = keyCheck
    }

    func stop() { state.withLock { $0.isStopping = true } }

    func depart(_ reason: String) { state.withLock { $0.departure = reason } }

    func refuse(_ reason: String) { state.withLock { $0.refusal = reason } }

    /// The cluster has accepted this process and its ENCRYPTION_KEY.
    var hasJoined: Bool { follower.isFresh && heartbeats.isAccepted && keyCheck.refusal == nil }

    /// Provisioning waits until a MinIO volume's buckets, users and settings are taken over.
    var canProvision: Bool { hasJoined && takeover.unreadiness == nil }

    var health: NodeEndpoints.CheckResult {
        if let refusal = state.withLock({ $0.refusal }) {
            return .problem("the cluster refuses this node: \(refusal)")
        }
        return .ok
    }

    var readiness: NodeEndpoints.CheckResult {
        let state = state.withLock { $0 }
        if state.isStopping { return .problem("the gateway is stopping") }
        if let departure = state.departure { return .problem(departure) }
        if let refusal = state.refusal { return .problem(refusal) }
        guard follower.isFresh else {
            let reason = follower.problem.map { ": \($0)" } ?? ""
            return .problem("the gateway has no contact with the coordinators\(reason)")
        }
        if let problem = keyCheck.problem ?? keyCheck.pendingReason { return .problem(problem) }
        let cluster = follower.state
        guard cluster.replicationFactor > 0, cluster.partitions.allSatisfy({ !$0.nodes.isEmpty })
        else { return .problem("too few storage nodes have joined to create the cluster map") }
        let live = cluster.nodes(of: .storage).filter { node in
            cluster.liveness[node.id]?.isConfirmedUp == true
        }
        let copies = cluster.partitions.lazy.map { cluster.requiredCopies(on: $0.nodes) }.min() ?? 0
        guard live.count >= Redundancy.writeQuorum(of: copies) else {
            return .problem("\(live.count) storage nodes are up: too few for a write quorum")
        }
        guard heartbeats.isAccepted else {
            return .problem("the cluster has not accepted this process yet")
        }
        return NodeEndpoints.CheckResult(
            problem: keyCheck.refusal ?? targets.unreadiness ?? takeover.unreadiness
                ?? provisioning.unreadiness)
    }
}
