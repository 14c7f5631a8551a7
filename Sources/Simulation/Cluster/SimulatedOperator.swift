import ClusterView
import Core
import Messages
import StorageNode

/// A simulated operator, who drains, removes and reinstates nodes through any gateway that is up,
/// and checks that a node reported as removable holds no needed copy.
///
/// `@unchecked Sendable`: confined to the thread of its ``SimulatedTime``.
final class SimulatedOperator: @unchecked Sendable {
    private static let attemptsMax = 200
    private static let pollsMax = 10

    private let clocks: SimulatedClocks
    private let operatorClient: OperatorClient
    private let monitor: ClusterMonitor
    private let inspect: () -> ClusterInspection
    /// The nodes reported as removable, by name. It must be safe to remove all of them at once.
    private var removable: [String: NodeID] = [:]
    /// How often each node's drain was cancelled. A change ends the wait for that drain, whatever a
    /// gateway with a stale state reports.
    private var drainCancellations: [NodeID: Int] = [:]

    init(
        _ time: SimulatedTime, _ nodes: [SimulatedNode], _ monitor: ClusterMonitor,
        inspect: @escaping () -> ClusterInspection
    ) {
        clocks = SimulatedClocks(time)
        operatorClient = OperatorClient(nodes: nodes)
        self.monitor = monitor
        self.inspect = inspect
    }

    /// Drains the node if there are enough others, as `dstnode drain` would. Waits until it is
    /// removable, and checks that removing it would lose no copy.
    ///
    /// - Parameter isUndisturbed: Whether no link is cut and no other drain starts or is cancelled.
    ///   The node must then keep draining, whatever happens to it.
    /// - Returns: Whether it became removable.
    @discardableResult
    func drain(
        _ node: SimulatedNode, copies: Int, atMost milliseconds: UInt64, isUndisturbed: Bool = false
    ) async -> Bool {
        guard let identity = node.process?.identity.node,
            let state = operatorClient.gateways.first?.follower?.state
        else { return false }
        let others = state.nodes(of: .storage).filter { $0.isMember && $0.id != identity }
        guard others.count >= copies else { return false }
        let before = drainCancellations[identity]
        guard await set(identity, .draining) else { return false }
        var hasSeenDraining = false
        var newest: UInt64 = 0
        let end = clocks.monotonic.milliseconds + milliseconds
        while clocks.monotonic.milliseconds < end, drainCancellations[identity] == before {
            // This gateway's state may be older than the previous one's.
            let state = operatorClient.newestState.flatMap { $0.revision < newest ? nil : $0 }
            newest = state?.revision ?? newest
            let membership = state?.nodes[identity]?.membership
            if membership == .draining { hasSeenDraining = true }
            if hasSeenDraining, membership == .member {
                guard !isUndisturbed else {
                    monitor.failed("\(node.name) drains no more, though nobody has taken it back")
                    return false
                }
                // An earlier request to cancel the drain, whose response was lost, took effect
                // late.
                await set(identity, .draining)
            }
            if let state, membership == .draining, state.partitionCount(of: identity) == 0 {
                let isReplicaNode = state.allPlaces.contains {
                    $0.nodes.contains(identity) || $0.next.contains(identity)
                }
                if isReplicaNode {
                    monitor.failed("\(node.name) could be removed, but has partitions")
                }
                expectNoLoss(without: node, identity)
                return true
            }
            try? await clocks.sleep(for: .milliseconds(100))
        }
        return false
    }

    /// Notifies the node that its machine is about to terminate, even if there are too few others.
    /// Waits until it reports that it may leave, and checks that this would lose no copy.
    func depart(
        _ node: SimulatedNode, _ storage: StorageNode, atMost milliseconds: UInt64
    ) async {
        guard let identity = node.process?.identity.node else { return }
        storage.depart("the machine is about to go")
        let end = clocks.monotonic.milliseconds + milliseconds
        while clocks.monotonic.milliseconds < end, node.process?.storage === storage {
            if storage.departureBlocker == nil { return expectNoLoss(without: node, identity) }
            try? await clocks.sleep(for: .milliseconds(100))
        }
    }

    /// Waits until the cluster reports the new factor: no chunk may lack a copy then.
    func setReplication(to factor: Int) async {
        for _ in 0..<10 * Self.attemptsMax {
            let state = operatorClient.newestState
            if state?.replicationFactor == factor, state?.surplusPartitionCount == 0 {
                guard let loss = inspect().loss(without: [], copies: factor) else { return }
                return monitor.failed("the replication factor is reported as changed, but \(loss)")
            }
            if state?.targetReplicationFactor != factor {
                _ = await operatorClient.propose {
                    $0.raiseReplication.factor = UInt32(factor)
                    $0.raiseReplication.mayLower = true
                }
            }
            try? await clocks.sleep(for: .milliseconds(500))
        }
    }

    func isRemoved(_ node: SimulatedNode) -> Bool {
        guard let identity = node.process?.identity.node else { return false }
        return operatorClient.newestState?.nodes[identity]?.membership == .left
    }

    /// Removes a dead node, as `dstnode node remove` does.
    func remove(_ node: NodeID) async { await set(node, .left) }

    /// Whether `dstnode health --ready` would succeed on each node.
    func areReady(_ nodes: [SimulatedNode]) async -> Bool {
        for node in nodes {
            guard let process = node.process, await process.unreadiness() == nil else {
                return false
            }
        }
        return true
    }

    /// - Returns: Whether the cluster commits a no-op command in time.
    func isServed(within milliseconds: UInt64) async -> Bool {
        let end = clocks.monotonic.milliseconds + milliseconds
        while clocks.monotonic.milliseconds < end {
            let storage = operatorClient.nodes.first { $0.role == .storage }?.process
            if let node = storage?.identity.node {
                let outcome = await operatorClient.propose {
                    $0.setMembership.node = node.data
                    $0.setMembership.membership = .member
                }
                if outcome == ProtoCatalogueFailure.none { return true }
            }
            try? await clocks.sleep(for: .milliseconds(500))
        }
        return false
    }

    /// Notifies a coordinator that its machine is about to terminate.
    ///
    /// - Returns: Whether it reports in time that it may leave.
    func awaitDeparture(_ node: SimulatedNode, atMost milliseconds: UInt64) async -> Bool {
        guard let coordinator = node.process?.coordinator else { return false }
        let end = clocks.monotonic.milliseconds + milliseconds
        while clocks.monotonic.milliseconds < end, node.process?.coordinator === coordinator {
            await coordinator.depart()
            if await coordinator.departureBlocker() == nil {
                await coordinator.sendShutdownNotice()
                return true
            }
            try? await clocks.sleep(for: .milliseconds(500))
        }
        return false
    }

    private func expectNoLoss(without node: SimulatedNode, _ identity: NodeID) {
        removable[node.name] = identity
        if let loss = inspect().loss(without: Set(removable.values)) {
            monitor.failed("\(node.name) could be removed, it was said: \(loss)")
        }
    }

    /// Records that the node's machine stays after all, so that it no longer counts as removable.
    func cancelRemoval(_ node: SimulatedNode) { removable[node.name] = nil }

    /// Records that a departing machine has restarted. Its node asks to be a member again, so
    /// earlier reports about its drain no longer count.
    func recordRestart(_ node: SimulatedNode) {
        cancelRemoval(node)
        if let identity = node.process?.identity.node {
            drainCancellations[identity, default: 0] += 1
        }
    }

    func cancelDrain(_ node: SimulatedNode) async {
        recordRestart(node)
        if let identity = node.process?.identity.node { await set(identity, .member) }
    }

    /// Cancels the drains of all nodes that are not lost. Polls for a while, since a gateway may
    /// learn of a drain late.
    ///
    /// - Parameter stays: Returns `false` for a node that is still departing. Called at each poll.
    func cancelAllDrains(_ stays: (ClusterState.Node) -> Bool) async {
        for _ in 0..<Self.pollsMax {
            for node in (operatorClient.newestState?.nodes.values.sorted { $0.id < $1.id }) ?? []
            where node.membership == .draining && stays(node) && !monitor.lost.contains(node.name) {
                removable[node.name] = nil
                drainCancellations[node.id, default: 0] += 1
                await set(node.id, .member)
            }
            try? await clocks.sleep(for: .seconds(3))
        }
    }

    /// - Returns: `false` for a drain that is refused, because it leaves too few nodes for a pool.
    @discardableResult
    private func set(_ node: NodeID, _ membership: ProtoMembership) async -> Bool {
        for _ in 0..<Self.attemptsMax {
            let outcome = await operatorClient.propose {
                $0.setMembership.node = node.data
                $0.setMembership.membership = membership
            }
            if outcome == ProtoCatalogueFailure.none { break }
            if outcome == .preconditionFailed, membership == .draining { return false }
            try? await clocks.sleep(for: .milliseconds(500))
        }
        return true
    }
}
