import ClusterView
import Core
import Messages

/// The leader's part in the key ring, of which it sees only ids: it tells a gateway when older
/// values of `ENCRYPTION_KEY` may be retired, and takes back keys that only storage nodes have.
actor EncryptionKeyController {
    private let context: CoordinatorContext
    /// As reported since the ring last changed. A gateway reports before it adds a slot, so a slot
    /// is never retired on the strength of an earlier report.
    private var values: [NodeID: [UInt64]] = [:]
    private var reportedAt: (timeline: UInt64, generation: UInt64) = (0, 0)
    private var isProposing = false

    init(_ context: CoordinatorContext) { self.context = context }

    /// - Returns: The generation of the ring if all gateways list the same value first and other
    ///   values still have slots; otherwise 0.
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

    /// The storage node offers its copy again with each heartbeat, until the cluster has it.
    func include(_ copy: ProtoWrappedKeyRing, from node: NodeID) async {
        guard !isProposing, context.consensus.rules(of: .system) >= FeatureVersion.recovery,
            let ring = context.mirror.state.keyRing.including(copy)
        else { return }
        isProposing = true
        defer { isProposing = false }
        let result = await SystemProposal.propose(context.consensus, context.clocks, context.logger)
        {
            $0.putKeyRing = ring
        }
        guard let result, result.failure == .none else { return }
        context.logger.notice(
            "key ring recovered from a storage node", metadata: ["node": "\(node)"])
        await context.mirror.reached(revision: result.revision)
    }
}
