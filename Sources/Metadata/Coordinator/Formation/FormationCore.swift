import Core

/// The state machine by which blank coordinators (those without a cluster) agree on at most one new
/// cluster. It resembles two-phase commit, with the lowest node id as the proposer. Pure:
/// ``Formation`` supplies the clock, the disk and the network.
///
/// ```
///             sees enough blank peers, is the lowest           all accepted
///   blank ───────────────────────────────────────► proposing ───────────────► formed
///     │ ▲            refused, or took too long         │                        ▲
///     │ ╰──────────────────────────────────────────────╯                        │
///     │    proposal received                                  decision          │
///     ├──────────────────────────────► accepted ────────────────────────────────┤
///     │ ▲           withdrawn              │                                    │
///     │ ╰──────────────────────────────────╯        sees a formed peer (joins)  │
///     ╰─────────────────────────────────────────────────────────────────────────╯
/// ```
///
/// Safety: a node is bound to at most one proposal at a time, and persists that before it responds.
/// A decision needs every member's acceptance. Only the proposer decides or withdraws a proposal,
/// and never does both. So of two proposals with a member in common, at most one is decided.
package struct FormationCore: Equatable, Sendable {
    package struct Policy: Equatable, Sendable {
        /// The number of blank coordinators that must reach each other (`BOOTSTRAP_EXPECT`).
        package var expectedCount: Int
        /// The number of blank coordinators that the proposer must reach, itself included. It
        /// matters only if it exceeds ``expectedCount``.
        package var presentCountMin: Int
        /// Whether this node may form a new cluster (`FORM_CLUSTER`). Joining one is always
        /// allowed.
        package var mayForm: Bool
        /// When that permission ends; `nil` for never.
        package var formsUntil: WallTime?
        package var settings: FormationProposal.Settings

        package init(
            expectedCount: Int, mayForm: Bool, formsUntil: WallTime? = nil,
            presentCountMin: Int = 0, settings: FormationProposal.Settings
        ) {
            precondition(expectedCount > 0)
            self.expectedCount = expectedCount
            self.presentCountMin = presentCountMin
            self.mayForm = mayForm
            self.formsUntil = formsUntil
            self.settings = settings
        }

        var neededCount: Int { max(expectedCount, presentCountMin) }
    }

    /// Actions must be performed in order. Those after a `persist` must wait until the record is on
    /// stable storage.
    package enum Action: Equatable, Sendable {
        case persist(FormationRecord)
        case propose(to: FormationProposal.Member, FormationProposal)
        case decide(to: FormationProposal.Member, FormationProposal)
        case withdraw(from: FormationProposal.Member, FormationProposal)
        /// The cluster exists and this node belongs to it. Emitted at most once.
        case formed(FormationProposal)
    }

    package let me: FormationProposal.Member
    package private(set) var policy: Policy
    package private(set) var record: FormationRecord
    /// The peers that responded to their last probe.
    package private(set) var peers: [NodeID: FormationPeer] = [:]
    private var acceptedBy: Set<NodeID> = []
    /// While proposing: when to withdraw the proposal. While blank: the earliest time to propose.
    private var deadline: UInt64 = 0
    /// Doubles with each proposal that times out, since a member's disk may be slow.
    private var timeout = Backoff(
        from: .milliseconds(Self.proposalMilliseconds),
        to: .milliseconds(Self.proposalMillisecondsMax))
    private var random: SeededRandom

    /// The initial timeout of a proposal, and the range of the random pause after a withdrawal.
    package static let proposalMilliseconds: UInt64 = 5_000
    package static let pauseMilliseconds: Range<UInt64> = 200..<1_500
    private static let proposalMillisecondsMax: UInt64 = 40_000

    package init(
        me: FormationProposal.Member, record: FormationRecord, policy: Policy, seed: UInt64,
        now: UInt64
    ) {
        self.me = me
        self.record = record
        self.policy = policy
        self.random = SeededRandom(seed: seed)
        if case .proposing = record.phase {
            acceptedBy = [me.node]
            deadline = now + Self.proposalMilliseconds
        }
        if Mutation.isOnForTest(.formWithoutAll) { deadline = now + 10_000 }
    }

    /// The coordinators that this node reaches. Probe responses include them, so that a proposer
    /// can check that all founders reach each other.
    package var reachablePeers: Set<NodeID> { Set(peers.keys) }

    /// A node name that several of the known coordinators share, which prevents formation.
    package var duplicateName: (label: String, count: Int)? {
        FormationProposal.duplicateName(among: peers.values.map(\.member) + [me])
    }

    /// The number of known coordinators that may form a cluster, this node included.
    package var founderCount: Int {
        peers.values.count { !$0.joinsOnly } + (policy.mayForm ? 1 : 0)
    }

    /// Updates `mayForm` from the wall clock. It can also become true again, if the clock was wrong
    /// and has been set back.
    package mutating func updateMayForm(_ wall: WallTime) {
        if let end = policy.formsUntil { policy.mayForm = wall < end }
    }

    /// Handles a peer's response to a probe.
    package mutating func handleProbeReply(_ peer: FormationPeer, now: UInt64) -> [Action] {
        guard peer.member.node != me.node else { return [] }
        peers[peer.member.node] = peer
        switch record.phase {
        case .blank:
            if case .formed(let proposal) = peer.record.phase { return form(proposal) }
            return []
        case .accepted(let proposal):
            if case .formed(let decided) = peer.record.phase {
                if decided.id == proposal.id { return form(decided) }
                // A proposer that belongs to another cluster will never decide this one.
                if peer.member.node == proposal.proposer { return release() }
            }
            return releaseIfWithdrawn(proposal.id, in: peer.record.withdrawn, by: peer.member.node)
        case .proposing, .formed:
            return []
        }
    }

    /// Records how long persisting the record took, and extends the proposal's deadline by that
    /// time for each member, which must persist its own.
    package mutating func recordSaveTime(milliseconds: UInt64) {
        guard case .proposing(let proposal) = record.phase else { return }
        deadline += min(milliseconds * UInt64(proposal.members.count), Self.proposalMillisecondsMax)
    }

    /// Forgets a peer that did not respond to a probe.
    package mutating func forgetPeer(_ node: NodeID) {
        peers[node] = nil
    }

    /// Advances time: makes a proposal, resends it to members that have not accepted, or withdraws
    /// it.
    package mutating func tick(now: UInt64) -> [Action] {
        switch record.phase {
        case .blank: return propose(now: now)
        case .proposing(let proposal):
            if now >= deadline {
                timeout.increase()
            }
            if now >= deadline || !policy.mayForm { return withdraw(proposal, now: now) }
            return proposal.members
                .filter { $0.node != me.node && !acceptedBy.contains($0.node) }
                .map { .propose(to: $0, proposal) }
        case .accepted, .formed: return []
        }
    }

    /// Handles another coordinator's proposal.
    ///
    /// - Returns: Whether this node accepts. Send an acceptance only after performing the actions.
    package mutating func handleProposal(
        _ proposal: FormationProposal
    ) -> (isAccepted: Bool, actions: [Action]) {
        switch record.phase {
        case .blank:
            guard policy.mayForm, proposal.includes(me.node), proposal.proposer != me.node,
                FormationProposal.duplicateName(among: proposal.members) == nil
            else { return (false, []) }
            record.phase = .accepted(proposal)
            return (true, [.persist(record)])
        case .accepted where Mutation.isOnForTest(.acceptSecondProposal):
            record.phase = .accepted(proposal)
            return (true, [.persist(record)])
        case .accepted(let held), .formed(let held): return (held.id == proposal.id, [])
        case .proposing: return (false, [])
        }
    }

    /// Handles a member's response to this node's proposal.
    package mutating func handleProposalReply(
        by node: NodeID, proposal id: CommandID, isAccepted: Bool, now: UInt64
    ) -> [Action] {
        guard case .proposing(let proposal) = record.phase, proposal.id == id,
            proposal.includes(node)
        else { return [] }
        guard isAccepted else { return withdraw(proposal, now: now) }
        acceptedBy.insert(node)
        guard proposal.members.allSatisfy({ acceptedBy.contains($0.node) }) else { return [] }
        return form(proposal)
            + proposal.members.filter { $0.node != me.node }.map { .decide(to: $0, proposal) }
    }

    /// Handles the proposer's decision. `isAccepted` is whether this node belongs to that cluster.
    package mutating func handleDecision(_ proposal: FormationProposal) -> (
        isAccepted: Bool, actions: [Action]
    ) {
        switch record.phase {
        case .accepted(let held) where held.id == proposal.id: return (true, form(held))
        case .formed(let held): return (held.id == proposal.id, [])
        case .blank, .accepted, .proposing: return (false, [])
        }
    }

    /// Handles the proposer's withdrawal of its proposal.
    package mutating func handleWithdrawal(of id: CommandID, by proposer: NodeID) -> [Action] {
        releaseIfWithdrawn(id, in: [id], by: proposer)
    }

    // MARK: Steps

    private mutating func propose(now: UInt64) -> [Action] {
        guard policy.mayForm, now >= deadline else { return [] }
        // A peer that is bound to a proposal may be about to form a cluster, so wait for the
        // outcome.
        let blank = peers.values.filter { $0.record.phase == .blank }
        guard blank.count == peers.count else { return [] }
        let founders = blank.filter { !$0.joinsOnly }
        let candidates = (founders.map(\.member) + [me]).sorted { $0.node < $1.node }
        guard candidates.count >= policy.neededCount || Mutation.isOnForTest(.formWithoutAll)
        else { return [] }
        let members = Array(candidates.prefix(policy.expectedCount))
        guard members[0].node == me.node, areMutuallyReachable(members),
            FormationProposal.duplicateName(among: members) == nil
        else { return [] }
        let proposal = FormationProposal(
            id: .random(using: &random), cluster: .random(using: &random), members: members,
            settings: policy.settings, proposer: me.node)
        record.phase = .proposing(proposal)
        acceptedBy = [me.node]
        deadline = now + timeout.current.wholeMilliseconds
        if members.count == 1 { return form(proposal) }
        return [.persist(record)]
            + members.dropFirst().map { .propose(to: $0, proposal) }
    }

    private func areMutuallyReachable(_ members: [FormationProposal.Member]) -> Bool {
        members.allSatisfy { member in
            guard member.node != me.node else { return true }
            guard let peer = peers[member.node] else { return false }
            return members.allSatisfy {
                $0.node == member.node || peer.reachablePeers.contains($0.node)
            }
        }
    }

    private mutating func withdraw(_ proposal: FormationProposal, now: UInt64) -> [Action] {
        record.phase = .blank
        record.withdrawn.append(proposal.id)
        if record.withdrawn.count > FormationRecord.withdrawnCountMax {
            record.withdrawn.removeFirst()
        }
        acceptedBy = []
        deadline = now + UInt64.random(in: Self.pauseMilliseconds, using: &random)
        return [.persist(record)]
            + proposal.members.filter { $0.node != me.node }
            .map { .withdraw(from: $0, proposal) }
    }

    /// Releases this node from the proposal that it accepted, if its proposer has withdrawn it.
    private mutating func releaseIfWithdrawn(
        _ id: CommandID, in list: [CommandID], by proposer: NodeID
    ) -> [Action] {
        guard case .accepted(let proposal) = record.phase, proposal.id == id,
            proposal.proposer == proposer, list.contains(id)
        else { return [] }
        return release()
    }

    private mutating func release() -> [Action] {
        record.phase = .blank
        return [.persist(record)]
    }

    private mutating func form(_ proposal: FormationProposal) -> [Action] {
        record.phase = .formed(proposal)
        return [.persist(record), .formed(proposal)]
    }
}
