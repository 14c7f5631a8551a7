import Coordinator
import Core

/// Stands in for `Formation`, the I/O shell around the core: it sends probes, delivers messages and
/// performs the core's actions.
extension FormationSimulation {
    /// A peer that has not responded for this long counts as unreachable.
    private static let peerTimeoutMilliseconds: UInt64 = 2_250

    mutating func restart(_ slot: Int) {
        guard founders[slot].core == nil else { return }
        founders[slot].start(at: time, seed: random.next())
        queue.add(.round(slot, life: founders[slot].life), at: time + 1)
    }

    mutating func round(_ slot: Int) {
        // A member of a cluster no longer probes.
        guard !founders[slot].isFormed else { return }
        let life = founders[slot].life
        queue.add(.round(slot, life: life), at: time + .random(in: 250...350, using: &random))
        for other in founders.indices where other != slot {
            send(.probe(from: slot, life: life), from: slot, to: other)
            if let last = founders[slot].lastContact[other],
                time - last.time > Self.peerTimeoutMilliseconds
            {
                founders[slot].lastContact[other] = nil
                founders[slot].core?.forgetPeer(last.node)
            }
        }
        if let actions = founders[slot].core?.tick(now: time) { perform(actions, slot) }
    }

    mutating func receive(_ message: Message, _ slot: Int) {
        guard founders[slot].core != nil else { return }
        switch message {
        case .probe(let from, let life):
            guard let core = founders[slot].core else { return }
            let peer = FormationPeer(
                member: core.me, record: core.record, reachablePeers: core.reachablePeers,
                joinsOnly: !core.policy.mayForm)
            send(.probed(peer, by: slot, life: life), from: slot, to: from)
        case .probed(let peer, let other, let life):
            guard founders[slot].life == life else { return }
            let node = peer.member.node
            if let last = founders[slot].lastContact[other], last.node != node {
                founders[slot].core?.forgetPeer(last.node)
            }
            founders[slot].lastContact[other] = (time, node)
            perform(founders[slot].core?.handleProbeReply(peer, now: time) ?? [], slot)
        case .propose(let proposal, let from, let life):
            guard let (isAccepted, actions) = founders[slot].core?.handleProposal(proposal),
                perform(actions, slot)
            else { return }
            if isAccepted { counts.acceptances += 1 }
            send(
                .answer(proposal.id, isAccepted: isAccepted, by: slot, life: life), from: slot,
                to: from)
        case .answer(let proposal, let isAccepted, let other, let life):
            guard founders[slot].life == life else { return }
            let node = founders[other].me.node
            let actions = founders[slot].core?.handleProposalReply(
                by: node, proposal: proposal, isAccepted: isAccepted, now: time)
            perform(actions ?? [], slot)
        case .decide(let proposal):
            perform(founders[slot].core?.handleDecision(proposal).1 ?? [], slot)
        case .withdraw(let proposal, let proposer):
            perform(founders[slot].core?.handleWithdrawal(of: proposal, by: proposer) ?? [], slot)
        }
    }

    /// - Returns: `false` if the process crashed before it had performed all actions.
    @discardableResult
    private mutating func perform(_ actions: [FormationCore.Action], _ slot: Int) -> Bool {
        for action in actions {
            if faultRates.crashOneIn > 0,
                Int.random(in: 0..<faultRates.crashOneIn, using: &random) == 0
            {
                crash(slot)
                return false
            }
            switch action {
            case .persist(let record): save(record, slot)
            case .formed(let proposal): formed(proposal.cluster)
            case .propose(let member, let proposal):
                counts.proposals += 1
                send(
                    .propose(proposal, from: slot, life: founders[slot].life), from: slot,
                    to: number(of: member))
            case .decide(let member, let proposal):
                send(.decide(proposal), from: slot, to: number(of: member))
            case .withdraw(let member, let proposal):
                counts.withdrawals += 1
                send(
                    .withdraw(proposal.id, by: proposal.proposer), from: slot,
                    to: number(of: member))
            }
        }
        return true
    }

    private mutating func save(_ record: FormationRecord, _ slot: Int) {
        founders[slot].record = record
        // The cluster counts as formed even if the process crashes before reporting it.
        if case .formed(let proposal) = record.phase { formed(proposal.cluster) }
    }

    private func number(of member: FormationProposal.Member) -> Int { Int(member.node.low) - 1 }

    private mutating func send(_ message: Message, from: Int, to: Int) {
        counts.messages += 1
        if cutLinks.contains(from * 64 + to)
            || Int.random(in: 0..<100, using: &random) < faultRates.lossPercent
        {
            return
        }
        let isLate =
            faultRates.lateOneIn > 0
            && Int.random(in: 0..<faultRates.lateOneIn, using: &random) == 0
        let latest = isLate ? Self.lateMax : faultRates.delayMax
        queue.add(.arrive(to, message), at: time + .random(in: 1...latest, using: &random))
    }
}
