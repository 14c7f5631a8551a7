extension ClusterState {
    /// Whether all nodes have one address, as the roles of a single `NODE_TYPE=all` node do.
    package var isOneProcess: Bool {
        let addresses = nodes.values.lazy.filter { $0.membership != .left }.map(\.address)
        let first = addresses.first
        return addresses.allSatisfy { $0 == first }
    }
}
