import Core
import Synchronization

/// Where nodes are, for the connections that are made next. Filled by whoever learns an address.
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

    /// Where the cluster's coordinators are, by what its leader said last; empty before that.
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
