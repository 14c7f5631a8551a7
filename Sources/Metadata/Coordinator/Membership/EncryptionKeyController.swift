import ClusterView
import Core
import Messages

/// The part of the system range's leader in managing the key ring, driven by heartbeats. The ring
/// holds the cluster's data keys, wrapped in one slot for each master key that the gateways list in
/// their `ENCRYPTION_KEY` setting (a *value*). The leader sees only the values' ids.
///
/// It tells a gateway when older values may be retired, and recovers keys that only storage nodes
/// still have.
actor EncryptionKeyController {
    private let context: CoordinatorContext
    /// The ids of each gateway's `ENCRYPTION_KEY` values, as reported since the ring last changed.
    /// A gateway reports before it adds a slot, so an earlier report never causes a slot to be
    /// retired.
    private var values: [NodeID: [UInt64]] = [:]
    /// The version of the ring that `values` refers to. The timeline changes when the cluster
    /// continues from an older catalogue, so that generations may repeat.
    private var reportedAt: (timeline: UInt64, generation: UInt64) = (0, 0)
    private var isProposing = false

    init(_ context: CoordinatorContext) { self.context = context }

    /// Records a gateway's values, and checks whether the older ones may be retired.
    ///
    /// - Returns: The ring's generation if the gateway may retire the older values: all gateways
    ///   list the same value first, and other values still have slots. Otherwise 0.
    func agreement(after reported: [UInt64], from gateway: NodeID) -> UInt64 {
        let state = context.mirror.state
        let ring = state.keyRing
        if reportedAt != (state.timeline, ring.generation) {
            values = [:]
            reportedAt = (state.timeline, ring.generation)
        }
        values[gateway] = Array(reported.prefix(KeyRingLimits.valuesMax))
        if values.count > state.nodes.count {
            values = values.filter { state.nodes[$0.key] != nil }
        }
        guard let first = reported.first, ring.current.valueIDs != [first] else { return 0 }
        let gateways = state.nodes(of: .gateway).filter(\.isMember).map { values[$0.id] }
        return ring.mayRetireAll(except: first, gateways: gateways) ? ring.generation : 0
    }

    /// Merges a storage node's copy of the key ring into the catalogue's. A failure needs no retry
    /// here: the node sends its copy with each heartbeat until the cluster has the keys.
    func include(_ copy: ProtoWrappedKeyRing, from node: NodeID) async {
        guard !isProposing, let ring = context.mirror.state.keyRing.including(copy) else { return }
        isProposing = true
        defer { isProposing = false }
        let result = await SystemProposal.propose(context.consensus, context.clocks, context.logger)
        {
            $0.putKeyRing = ring
        }
        guard let result, result.failure == .none else { return }
        context.logger.notice(
            "key ring recovered from a storage node", metadata: ["node": "\(node)"])
        await context.mirror.waitFor(revision: result.revision)
    }
}
