import Core
import Synchronization

/// The last known address of each node, for new connections. Every component that learns an address
/// records it here.
package final class AddressBook: Sendable {
    private struct State {
        var addresses: [NodeID: String] = [:]
        var coordinators: [String] = []
    }

    private let state = Mutex(State())
    /// Keeps ``coordinators`` across restarts.
    package let known: KnownCoordinators?

    package init(known: KnownCoordinators? = nil) { self.known = known }

    package func address(of node: NodeID) -> String? { state.withLock { $0.addresses[node] } }

    /// The coordinators' addresses as the leader last reported them; empty before that.
    package var coordinators: [String] { state.withLock { $0.coordinators } }

    package func set(_ address: String, of node: NodeID) {
        state.withLock { $0.addresses[node] = address }
    }

    /// - Parameter nodes: All nodes of the cluster.
    package func set(_ nodes: some Collection<ClusterState.Node>) {
        let coordinators = nodes.filter { $0.role == .coordinator && $0.isMember }
            .map(\.address).sorted()
        state.withLock { state in
            for node in nodes { state.addresses[node.id] = node.address }
            state.coordinators = coordinators
        }
        known?.record(coordinators)
    }
}
