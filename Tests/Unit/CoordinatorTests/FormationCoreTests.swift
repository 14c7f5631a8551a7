import Coordinator
import Core
import Testing

@Suite struct FormationCoreTests {
    private static let settings = FormationProposal.Settings(
        clusterName: "test", replicationFactor: 3, rangeCount: 4, repairDelayMilliseconds: 1000)

    private func member(
        _ number: UInt64, label: String? = nil
    ) -> FormationProposal.Member {
        FormationProposal.Member(
            node: NodeID(high: 0, low: number), address: "n\(number):9000",
            label: label ?? "n\(number)", zone: "")
    }

    private func core(
        _ number: UInt64, mayForm: Bool = true, label: String? = nil
    ) -> FormationCore {
        FormationCore(
            me: member(number, label: label), record: FormationRecord(),
            policy: .init(expectedCount: 3, mayForm: mayForm, settings: Self.settings),
            seed: number, now: 0)
    }

    private func peer(of core: FormationCore) -> FormationPeer {
        FormationPeer(
            member: core.me, record: core.record, reachablePeers: core.reachablePeers,
            joinsOnly: !core.policy.mayForm)
    }

    /// Three blank coordinators that see each other.
    private func trio(label: String? = nil) -> [FormationCore] {
        var cores = (1...3).map { core($0, label: label) }
        for _ in 0..<2 {
            for index in cores.indices {
                for other in cores where other.me != cores[index].me {
                    _ = cores[index].handleProbeReply(peer(of: other), now: 0)
                }
            }
        }
        return cores
    }

    @Test func `a proposer waits for all expected servers, and picks three as founders`() {
        var first = FormationCore(
            me: member(1), record: FormationRecord(),
            policy: .init(
                expectedCount: 3, mayForm: true, presentCountMin: 4, settings: Self.settings),
            seed: 1, now: 0)
        for other in trio().dropFirst() { _ = first.handleProbeReply(peer(of: other), now: 0) }
        _ = first.tick(now: 0)
        #expect(first.record.phase == .blank)
        _ = first.handleProbeReply(peer(of: core(4)), now: 0)
        _ = first.tick(now: 0)
        #expect(first.record.proposal?.members == [member(1), member(2), member(3)])
    }

    @Test func `a proposal gets more time after a slow save, and after a timeout`() {
        var core: FormationCore = trio()[0]
        _ = core.tick(now: 0)
        core.recordSaveTime(milliseconds: 4_000)
        let steps: [(now: UInt64, isOpen: Bool)] = [
            (16_000, true), (17_000, false), (20_000, true), (29_000, true), (30_000, false),
        ]
        for step in steps {
            _ = core.tick(now: step.now)
            #expect((core.record.proposal != nil) == step.isOpen)
        }
    }

    @Test func `the lowest of three mutually reachable coordinators proposes, the others wait`()
        throws
    {
        var cores = trio()
        let actions = cores[0].tick(now: 1)
        let proposal = try #require(cores[0].record.proposal)
        #expect(
            actions == [
                .persist(cores[0].record), .propose(to: member(2), proposal),
                .propose(to: member(3), proposal),
            ])
        #expect(proposal.members == [member(1), member(2), member(3)])
        let second = cores[1].tick(now: 1)
        #expect(second == [])
    }

    @Test func `the cluster forms only when all founders have accepted`() throws {
        var cores = trio()
        _ = cores[0].tick(now: 1)
        let proposal = try #require(cores[0].record.proposal)
        let first = cores[0].handleProposalReply(
            by: member(2).node, proposal: proposal.id, isAccepted: true, now: 2)
        #expect(first == [])
        let second = cores[0].handleProposalReply(
            by: member(3).node, proposal: proposal.id, isAccepted: true, now: 2)
        #expect(
            second == [
                .persist(cores[0].record), .formed(proposal), .decide(to: member(2), proposal),
                .decide(to: member(3), proposal),
            ])
    }

    @Test func `two coordinators do not form a cluster when three are expected`() {
        var one = core(1)
        var two = core(2)
        _ = one.handleProbeReply(peer(of: two), now: 0)
        _ = two.handleProbeReply(peer(of: one), now: 0)
        _ = one.handleProbeReply(peer(of: two), now: 0)
        let actions = one.tick(now: 100_000)
        #expect(actions == [])
    }

    @Test func `no proposal is made until reachability is mutual`() {
        var one = core(1)
        _ = one.handleProbeReply(peer(of: core(2)), now: 0)
        _ = one.handleProbeReply(peer(of: core(3)), now: 0)
        let actions = one.tick(now: 1)
        #expect(actions == [])
    }

    @Test func `coordinators that share a NODE_ID neither propose nor accept, and report it`()
        throws
    {
        var cores = trio(label: "debian")
        let actions = cores[0].tick(now: 1)
        #expect(actions == [])
        let shared = try #require(cores[2].duplicateName)
        #expect(shared.label == "debian" && shared.count == 3)
        // An older version proposes all the same.
        let proposal = FormationProposal(
            id: CommandID(high: 1, low: 1), cluster: ClusterID(high: 1, low: 1),
            members: cores.map(\.me), settings: Self.settings, proposer: cores[0].me.node)
        let response = cores[1].handleProposal(proposal)
        #expect(!response.isAccepted)
        #expect(response.actions == [])
    }

    @Test func `coordinators without a NODE_ID form a cluster`() {
        var cores = trio(label: "")
        _ = cores[0].tick(now: 1)
        #expect(cores[0].record.proposal != nil)
    }

    @Test func `an acceptor refuses a second proposal, also after a restart`() throws {
        var cores = trio()
        _ = cores[0].tick(now: 1)
        let proposal = try #require(cores[0].record.proposal)
        let accepted = cores[2].handleProposal(proposal)
        #expect(accepted.isAccepted)
        #expect(accepted.actions == [.persist(cores[2].record)])
        var other = proposal
        other.id = CommandID(high: 9, low: 9)
        other.proposer = member(2).node
        var restarted = FormationCore(
            me: member(3), record: cores[2].record, policy: cores[2].policy, seed: 7, now: 0)
        let refused = restarted.handleProposal(other)
        #expect(!refused.isAccepted)
        #expect(refused.actions == [])
    }

    @Test func `a refusal withdraws the proposal and releases its acceptors`() throws {
        var cores = trio()
        _ = cores[0].tick(now: 1)
        let proposal = try #require(cores[0].record.proposal)
        _ = cores[1].handleProposal(proposal)
        let actions = cores[0].handleProposalReply(
            by: member(3).node, proposal: proposal.id, isAccepted: false, now: 2)
        #expect(actions.first == .persist(cores[0].record))
        #expect(cores[0].record.phase == .blank)
        // The withdrawal was lost: the acceptor learns of it by a probe.
        let freed = cores[1].handleProbeReply(peer(of: cores[0]), now: 3)
        #expect(freed == [.persist(cores[1].record)])
        #expect(cores[1].record.phase == .blank)
    }

    @Test func `a probe response from before the proposal does not release an acceptor`() throws {
        var cores = trio()
        let stale = peer(of: cores[0])
        _ = cores[0].tick(now: 1)
        _ = cores[1].handleProposal(try #require(cores[0].record.proposal))
        let actions = cores[1].handleProbeReply(stale, now: 2)
        #expect(actions == [])
        #expect(cores[1].record.proposal != nil)
    }

    @Test func `a restarted proposer resends its proposal`() throws {
        var cores = trio()
        _ = cores[0].tick(now: 1)
        let proposal = try #require(cores[0].record.proposal)
        var restarted = FormationCore(
            me: member(1), record: cores[0].record, policy: cores[0].policy, seed: 9, now: 0)
        let actions = restarted.tick(now: 1)
        #expect(
            actions == [.propose(to: member(2), proposal), .propose(to: member(3), proposal)])
    }

    @Test func `where forming is not allowed a node neither proposes nor accepts, but joins`()
        throws
    {
        var cores = trio()
        _ = cores[0].tick(now: 1)
        let proposal = try #require(cores[0].record.proposal)
        var late = core(3, mayForm: false)
        let refused = late.handleProposal(proposal)
        #expect(!refused.isAccepted)
        var formed = FormationRecord()
        formed.phase = .formed(proposal)
        let actions = late.handleProbeReply(
            FormationPeer(member: member(1), record: formed, reachablePeers: []), now: 5)
        #expect(actions == [.persist(late.record), .formed(proposal)])
    }

    @Test func `a join-only coordinator is not a founder and does not block formation`() throws {
        var cores = (1...4).map { core($0, mayForm: $0 != 1) }
        for _ in 0..<2 {
            for index in cores.indices {
                for other in cores where other.me != cores[index].me {
                    _ = cores[index].handleProbeReply(peer(of: other), now: 0)
                }
            }
        }
        #expect(cores[3].founderCount == 3)
        _ = cores[1].tick(now: 1)
        let proposal = try #require(cores[1].record.proposal)
        #expect(proposal.members == [member(2), member(3), member(4)])
    }

    @Test func `no cluster forms after the formation deadline`() {
        var cores = trio()
        _ = cores[0].tick(now: 1)
        let settings = FormationCore.Policy(
            expectedCount: 3, mayForm: true, formsUntil: WallTime(milliseconds: 5_000),
            settings: Self.settings)
        var late = FormationCore(
            me: member(1), record: cores[0].record, policy: settings, seed: 1, now: 0)
        late.updateMayForm(WallTime(milliseconds: 4_999))
        #expect(late.policy.mayForm)
        late.updateMayForm(WallTime(milliseconds: 5_000))
        let withdrawal = late.tick(now: 2)
        #expect(withdrawal.first == .persist(late.record))
        #expect(late.record.phase == .blank)
        for other in cores.dropFirst() { _ = late.handleProbeReply(peer(of: other), now: 3) }
        let actions = late.tick(now: 60_000)
        #expect(actions == [])
        // Forming is allowed again if the clock was wrong and is set back.
        late.updateMayForm(WallTime(milliseconds: 1_000))
        #expect(late.policy.mayForm)
    }
}
