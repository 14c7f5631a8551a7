import Core
import Logging
import ClusterView
import Messages
import NIOCore
import Wire

/// Forms a new cluster or finds one to join, by doing the I/O for the ``FormationCore`` state
/// machine. It probes the coordinators that discovery finds, persists the formation record, and
/// sends and serves the formation RPCs. A cluster is identified by the ``FormationProposal`` that
/// its founders accepted.
///
/// Formation is rare and short, so an actor is fast enough. The record is written without leaving
/// the actor, so that no peer ever learns of a state that is not on stable storage.
package actor Formation {
    /// Returns the addresses of candidate coordinators. It is called in every round and cannot
    /// fail.
    package typealias Discover = @Sendable () async -> [String]

    /// The cluster that this node already belonged to when the process started, if any.
    nonisolated let formedAtStart: FormationProposal?
    private var core: FormationCore
    private let store: FormationStore
    private let pool: WirePool
    private let discover: Discover
    private let clocks: any Clocks
    private let logger: Logger
    /// The node that last responded at each address.
    private var nodes: [String: NodeID] = [:]
    private var lastWaitReason = ""
    /// Why peers refused the connection, by address. Shown to operators, who have to fix the cause.
    private var refusals: [String: String] = [:]

    private struct ProbeResult: Sendable {
        let address: String
        var reply: ProtoProbeReply?
        var refusal: String?
    }

    static let roundMilliseconds = 250
    static let callDeadline = TimeAmount.seconds(2)

    /// - Parameter directory: The node's data directory, which holds the ``FormationRecord``.
    /// - Throws: ``FormationError`` if the record cannot be read.
    package init(
        me: FormationProposal.Member, policy: FormationCore.Policy, directory: String,
        pool: WirePool, clocks: any Clocks, logger: Logger, discover: @escaping Discover
    ) throws(FormationError) {
        store = FormationStore(directory: directory)
        let record = try store.load()
        formedAtStart = if case .formed(let proposal) = record.phase { proposal } else { nil }
        core = FormationCore(
            me: me, record: record, policy: policy, seed: Randomness.system.next(),
            now: clocks.monotonic.milliseconds)
        self.pool = pool
        self.clocks = clocks
        self.logger = logger
        self.discover = discover
    }

    /// The cluster this node belongs to, once there is one.
    package var formed: FormationProposal? {
        if case .formed(let proposal) = core.record.phase { proposal } else { nil }
    }

    /// What this node is waiting for, as text for operators.
    package var waitReason: String {
        lastWaitReason.isEmpty ? "discovering coordinators" : lastWaitReason
    }

    /// Runs until this node belongs to a cluster.
    ///
    /// - Throws: ``FormationError/notSaved(_:)``, or `CancellationError`.
    package func run() async throws -> FormationProposal {
        while true {
            if let formed { return formed }
            try Task.checkCancellation()
            await probeAll()
            // The permission to form a new cluster may expire at a wall-clock time (`formsUntil`).
            core.updateMayForm(clocks.wall)
            let now = clocks.monotonic.milliseconds
            try await perform(change { $0.tick(now: now) })
            logWaitReason()
            if formed == nil { try await clocks.sleep(for: .milliseconds(Self.roundMilliseconds)) }
        }
    }

    // MARK: Requests from peers

    func handleProbe() -> ProtoProbeReply {
        var reply = ProtoProbeReply()
        switch core.record.phase {
        // `blank`: in no cluster, and bound to no proposal.
        case .blank: reply.phase = .blank
        case .proposing: reply.phase = .proposing
        case .accepted: reply.phase = .accepted
        case .formed: reply.phase = .formed
        }
        reply.self_p = core.me.message
        reply.reachablePeers = core.reachablePeers.sorted().map { $0.data }
        if let proposal = core.record.proposal { reply.proposal = proposal.message }
        reply.withdrawn = core.record.withdrawn.map { $0.data }
        reply.clusterName = core.policy.settings.clusterName
        reply.joinsOnly = !core.policy.mayForm
        return reply
    }

    func handleProposal(_ request: ProtoProposalRequest) throws -> ProtoProposalReply {
        guard let proposal = FormationProposal(request.proposal) else {
            throw WireFailure(.badRequest, "the proposal is incomplete")
        }
        core.updateMayForm(clocks.wall)
        var isAccepted = false
        _ = try change { core in
            let (response, actions) = core.handleProposal(proposal)
            isAccepted = response
            return actions
        }
        var reply = ProtoProposalReply()
        reply.isAccepted = isAccepted
        if let held = core.record.proposal { reply.proposal = held.message }
        logger.info(
            isAccepted ? "formation: proposal accepted" : "formation: proposal refused",
            metadata: ["proposer": "\(proposal.proposer)", "cluster": "\(proposal.cluster)"])
        return reply
    }

    func handleDecision(_ request: ProtoDecisionRequest) throws -> ProtoDecisionReply {
        guard let proposal = FormationProposal(request.proposal) else {
            throw WireFailure(.badRequest, "the proposal is incomplete")
        }
        var isAccepted = false
        _ = try change { core in
            let (response, actions) = core.handleDecision(proposal)
            isAccepted = response
            return actions
        }
        return .with { $0.isAccepted = isAccepted }
    }

    func handleWithdrawal(_ request: ProtoWithdrawalRequest) throws -> ProtoWithdrawalReply {
        guard let id = CommandID(bytes: request.proposal),
            let proposer = NodeID(bytes: request.proposer)
        else { throw WireFailure(.badRequest, "the withdrawal is incomplete") }
        _ = try change { $0.handleWithdrawal(of: id, by: proposer) }
        return ProtoWithdrawalReply()
    }

    // MARK: Steps

    private func probeAll() async {
        // Keep probing a peer that discovery no longer returns until it stops responding. Otherwise
        // it would count as present forever.
        let found = await discover().filter { $0 != core.me.address }
        let addresses = Set(found).union(nodes.keys).sorted()
        let request = ProtoProbeRequest.with {
            $0.from = core.me.message
            $0.isCoordinator = true
        }
        let pool = self.pool
        let responses = await withTaskGroup(
            of: ProbeResult.self, returning: [ProbeResult].self
        ) { group in
            for address in addresses {
                group.addTask {
                    do {
                        let response = try await pool.call(
                            .formationProbe, address: address, request,
                            deadline: pool.now + Self.callDeadline, as: ProtoProbeReply.self)
                        return ProbeResult(address: address, reply: response.reply)
                    } catch WireError.refused(let reason) {
                        return ProbeResult(address: address, refusal: reason)
                    } catch {
                        return ProbeResult(address: address)
                    }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
        refusals = [:]
        // This node joins the first formed peer that it sees. Skip peers with an older incarnation
        // (a number that each restore raises): they belong to the superseded cluster.
        let newest = responses.map { $0.reply?.proposal.incarnation ?? 0 }.max() ?? 0
        for response in responses {
            if response.reply?.phase == .formed, response.reply?.proposal.incarnation != newest {
                continue
            }
            let address = response.address
            refusals[address] = response.refusal
            guard let reply = response.reply, let peer = FormationPeer(reply) else {
                if let node = nodes.removeValue(forKey: address) { core.forgetPeer(node) }
                continue
            }
            let node = peer.member.node
            // A different node has this address, so the previous one is gone.
            if let before = nodes.updateValue(node, forKey: address), before != node {
                core.forgetPeer(before)
            }
            let now = clocks.monotonic.milliseconds
            do {
                try await perform(change { $0.handleProbeReply(peer, now: now) })
            } catch {
                logger.error("formation: \(error)")
            }
        }
    }

    /// Runs one step of the state machine on a copy, and keeps the result only once its record is
    /// on stable storage. No response is therefore ever based on state that could not be saved.
    ///
    /// - Returns: The step's actions, whose messages the caller must send.
    private func change(
        _ step: (inout FormationCore) -> [FormationCore.Action]
    ) throws(FormationError) -> [FormationCore.Action] {
        var next = core
        let actions = step(&next)
        let began: UInt64 = clocks.monotonic.milliseconds
        try save(actions)
        // Extends the deadline of this node's proposal, since each member must also save a record.
        next.recordSaveTime(milliseconds: clocks.monotonic.milliseconds - began)
        core = next
        return actions
    }

    private func perform(_ actions: [FormationCore.Action]) async throws(FormationError) {
        for action in actions {
            switch action {
            case .persist, .formed: break
            case .propose(let member, let proposal):
                let isAccepted = await propose(proposal, to: member)
                guard let isAccepted else { continue }
                let node = member.node
                let now = clocks.monotonic.milliseconds
                try await perform(
                    change {
                        $0.handleProposalReply(
                            by: node, proposal: proposal.id, isAccepted: isAccepted, now: now)
                    })
            case .decide(let member, let proposal):
                let request = ProtoDecisionRequest.with { $0.proposal = proposal.message }
                await notify(.formationDecide, request, to: member, as: ProtoDecisionReply.self)
            case .withdraw(let member, let proposal):
                let request = ProtoWithdrawalRequest.with {
                    $0.proposal = proposal.id.data
                    $0.proposer = proposal.proposer.data
                }
                await notify(
                    .formationWithdraw, request, to: member, as: ProtoWithdrawalReply.self)
            }
        }
    }

    private func save(_ actions: [FormationCore.Action]) throws(FormationError) {
        for action in actions {
            if case .persist(let record) = action { try store.save(record) }
            if case .formed(let proposal) = action {
                logger.notice(
                    "formation: this coordinator belongs to a cluster",
                    metadata: [
                        "cluster": "\(proposal.cluster)",
                        "name": "\(proposal.settings.clusterName)",
                        "founder": "\(proposal.includes(core.me.node))",
                    ])
            }
        }
    }

    /// - Returns: Whether the member accepted, or `nil` if it did not respond. The next tick
    ///   retries.
    private func propose(
        _ proposal: FormationProposal, to member: FormationProposal.Member
    ) async -> Bool? {
        let request = ProtoProposalRequest.with { $0.proposal = proposal.message }
        let response = try? await pool.call(
            .formationPropose, address: member.address, request,
            deadline: pool.now + Self.callDeadline, as: ProtoProposalReply.self)
        guard let response, response.peer.node == member.node else { return nil }
        return response.reply.isAccepted
    }

    /// Best effort: a member that misses the message learns the outcome from its next probe.
    private func notify<Reply: MessageReply>(
        _ method: Method, _ request: some MessageRequest, to member: FormationProposal.Member,
        as reply: Reply.Type
    ) async {
        do {
            _ = try await pool.call(
                method, address: member.address, request, deadline: pool.now + Self.callDeadline,
                as: reply)
        } catch {
            logger.debug(
                "formation: \(method) did not reach a member, who will ask",
                metadata: ["address": "\(member.address)", "error": "\(error)"])
        }
    }

    /// What this node is waiting for while it has neither made nor accepted a proposal.
    private var blankWaitReason: String {
        guard core.policy.mayForm else {
            return "waiting for a cluster to join: this node may not form one (FORM_CLUSTER)"
        }
        if let (name, count) = core.duplicateName {
            return "waiting for coordinators with unique names: NODE_ID '\(name)' is used "
                + "by \(count) of the \(core.peers.count + 1) found; give each its own"
        }
        return "waiting for \(core.policy.neededCount) coordinators that can reach each other, "
            + "\(core.founderCount) found; if this persists, check discovery, the firewall and CLUSTER_SECRET"
    }

    /// Logs what formation is waiting for, whenever that changes.
    private func logWaitReason() {
        let text: String
        switch core.record.phase {
        case .blank:
            let refused = refusals.sorted { $0.key < $1.key }.map { "; \($0.key): \($0.value)" }
            text = blankWaitReason + refused.joined()
        case .proposing: text = "waiting for all founding coordinators to accept"
        case .accepted(let proposal):
            text =
                "accepted the proposal of \(proposal.proposer) and is waiting for its "
                + "decision; if that node's disk is permanently lost, empty this node's data directory"
        case .formed: return
        }
        guard text != lastWaitReason else { return }
        lastWaitReason = text
        logger.info("formation: \(text)")
    }
}
