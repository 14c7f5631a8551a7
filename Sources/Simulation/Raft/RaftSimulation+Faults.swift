import Core
import Raft

/// The client requests and injected faults of a Raft run.
extension RaftSimulation {
    static func configuration(using random: inout SeededRandom) -> RaftConfiguration {
        var configuration = RaftConfiguration(id: NodeID(high: 0, low: 0))
        let heartbeat: UInt64 = [15, 25, 50].randomElement(using: &random) ?? 50
        configuration.electionTimeoutMilliseconds = heartbeat * 6
        configuration.heartbeatMilliseconds = heartbeat
        guard Bool.random(using: &random) else { return configuration }
        // Small enough that every limit is reached.
        configuration.appendBytesMax = .random(in: 1...400, using: &random)
        configuration.inflightAppendsMax = .random(in: 1...8, using: &random)
        configuration.inflightBytesMax =
            configuration.appendBytesMax + .random(in: 0...1000, using: &random)
        configuration.unappliedBytesMax =
            configuration.inflightBytesMax + .random(in: 0...2000, using: &random)
        configuration.commitBatchBytesMax = .random(in: 1...500, using: &random)
        configuration.tailBytesMax =
            configuration.appendBytesMax + .random(in: 0...500, using: &random)
        return configuration
    }

    static func faultRates(using random: inout SeededRandom) -> FaultRates {
        var rates = FaultRates()
        rates.lossPercent = [0, 0, 2, 10, 25].randomElement(using: &random) ?? 0
        rates.duplicatePercent = [0, 5, 20].randomElement(using: &random) ?? 0
        rates.delayMax = [1, 5, 20, 60].randomElement(using: &random) ?? 5
        rates.lateOneIn = [0, 0, 50, 10].randomElement(using: &random) ?? 0
        rates.diskMax = [1, 5, 50, 200].randomElement(using: &random) ?? 5
        rates.applyMax = [0, 0, 10, 100].randomElement(using: &random) ?? 0
        rates.faultPause = [60, 200, 400, 1000].randomElement(using: &random) ?? 200
        rates.downMax = [30, 300, 800].randomElement(using: &random) ?? 300
        rates.leaderPercent = [10, 50, 80].randomElement(using: &random) ?? 50
        rates.newLeaderCrashPercent = [0, 0, 0, 60].randomElement(using: &random) ?? 0
        rates.changesMembership = Bool.random(using: &random)
        return rates
    }

    // MARK: Clients

    mutating func client() throws(RaftChecker.Failure) {
        queue.add(.client, at: time + .random(in: 1...40, using: &random))
        // Every member that believes it leads gets requests, including a deposed leader.
        for slot in members.indices where isRunning(slot) {
            guard let node = members[slot].node, node.isLeader else { continue }
            try leaseRead(slot)
            switch Int.random(in: 0..<100, using: &random) {
            case 0..<60: if time >= quietUntil { propose(slot) }
            case 60..<85: indexRead(slot)
            case 85..<95: if faultRates.changesMembership { changeMembership(slot) }
            case 95..<97: transfer(slot)
            default: compact(slot)
            }
            if isHealing { finalRequests(slot) }
            try pump(slot)
        }
        if let slot = members.indices.randomElement(using: &random), isRunning(slot) {
            compact(slot)
        }
    }

    mutating func leaseRead(_ slot: Int) throws(RaftChecker.Failure) {
        let now = clock(slot)
        guard let index = members[slot].node?.leaseReadIndex(now: now) else { return }
        counts.leaseReads += 1
        try checker.read(at: index, floor: checker.commit, kind: "lease")
    }

    private mutating func propose(_ slot: Int) {
        let now = clock(slot)
        let commands = (0..<Int.random(in: 1...3, using: &random)).map { _ in command() }
        do throws(RaftError) {
            _ = try members[slot].node?.propose(commands, now: now)
        } catch {
            counts.refusals += 1
        }
    }

    private mutating func command() -> [UInt8] {
        nextCommand += 1
        return nextCommand.bigEndianBytes
            + [UInt8](repeating: 7, count: .random(in: 0...60, using: &random))
    }

    @discardableResult
    private mutating func indexRead(_ slot: Int) -> UInt64 {
        let now = clock(slot)
        let token = nextToken
        nextToken += 1
        do throws(RaftError) {
            try members[slot].node?.readIndex(token: token, now: now)
            members[slot].reads[token] = SimulatedMember.Read(
                floor: checker.commit, voters: members[slot].node?.membership.voters ?? [],
                witnesses: [members[slot].id])
        } catch {
            counts.refusals += 1
        }
        return token
    }

    mutating func checkRead(
        _ read: RaftReady.ReadState, _ slot: Int
    ) throws(RaftChecker.Failure) {
        guard let begun = members[slot].reads.removeValue(forKey: read.token) else {
            throw RaftChecker.Failure(text: "read \(read.token) is answered twice")
        }
        guard let index = read.index else { return }
        lastReads.remove(read.token)
        counts.indexReads += 1
        try checker.read(at: index, floor: begun.floor, kind: "index")
        let count = begun.voters.count(where: begun.witnesses.contains)
        if 2 * count <= begun.voters.count, members[slot].node?.membership.voters == begun.voters {
            throw RaftChecker.Failure(
                text: "a read is confirmed by \(count) of \(begun.voters.count) voters")
        }
    }

    private mutating func changeMembership(_ slot: Int) {
        let now = clock(slot)
        guard let node = members[slot].node else { return }
        let membership = node.membership
        let change: MembershipChange
        switch Int.random(in: 0..<4, using: &random) {
        case 0:
            guard members.count < 9 else { return }
            let known = members.first { !membership.contains($0.id) }?.id
            if known == nil { addMember(first: .none) }
            // A node that was removed earlier may be added again.
            change = .addLearner(
                members.filter { !membership.contains($0.id) }
                    .randomElement(using: &random)?.id ?? node.id)
        case 1, 2:
            let ready = node.status.peers.filter {
                !$0.isVoter && $0.match.rawValue + 20 >= node.lastPosition.index.rawValue
            }
            guard let learner = ready.first else { return }
            let isPair: Bool = membership.voters.count == 1 && ready.count > 1
            change = isPair ? .promotePair(learner.node, ready[1].node) : .promote(learner.node)
        default:
            let all = membership.voters + membership.learners
            guard let leaving = all.randomElement(using: &random) else { return }
            if membership.isVoter(leaving), membership.voters.count <= 2 { return }
            change = .remove(leaving)
        }
        do throws(RaftError) {
            _ = try members[slot].node?.proposeMembership(change, now: now)
            counts.membershipChanges += 1
        } catch {
            counts.refusals += 1
        }
    }

    private mutating func transfer(_ slot: Int) {
        let now = clock(slot)
        guard !isHealing, let successor = members.randomElement(using: &random)?.id else { return }
        do throws(RaftError) {
            try members[slot].node?.transferLeadership(to: successor, now: now)
            counts.transfers += 1
        } catch {
            counts.refusals += 1
        }
    }

    /// Checkpoints the state machine, then drops a part of the log that it contains.
    private mutating func compact(_ slot: Int) {
        guard let node = members[slot].node, !node.isInstalling,
            members[slot].state.applied <= members[slot].disk.last.index
        else { return }
        members[slot].disk.checkpoint(members[slot].state)
        let first = members[slot].disk.mark.position.index
        let last = members[slot].state.applied
        guard first < last, Bool.random(using: &random) else { return }
        let index = first + Int.random(in: 1...(last - first), using: &random)
        guard let mark = node.mark(at: index) else { return }
        members[slot].node?.compacted(to: index)
        members[slot].disk.compact(to: mark)
    }

    /// After the faults: proposes one command and one read in each leader's term.
    private mutating func finalRequests(_ slot: Int) {
        let now = clock(slot)
        guard let node = members[slot].node, node.isLeaderEstablished,
            lastProposal?.term != node.term
        else { return }
        do throws(RaftError) {
            let command = command()
            lastProposal = try members[slot].node?.propose([command], now: now)
            lastReads = [indexRead(slot)]
        } catch {
            counts.refusals += 1
        }
    }

    // MARK: Faults

    mutating func fault() {
        guard !isHealing else { return }
        queue.add(.fault, at: time + .random(in: 10...faultRates.faultPause, using: &random))
        var slot = Int.random(in: members.indices, using: &random)
        if Int.random(in: 0..<100, using: &random) < faultRates.leaderPercent,
            let leader = members.indices.filter({ members[$0].node?.isLeader == true })
                .randomElement(using: &random)
        {
            slot = leader
        }
        switch Int.random(in: 0..<11, using: &random) {
        case 0, 1, 2: crash(slot)
        case 3: pause(slot)
        case 4: partition()
        case 5: isolate(slot)
        case 6: isolate(slot, butFor: Int.random(in: members.indices, using: &random))
        case 7: cutRandomLinks()
        case 8: cutOneLink(slot)
        case 9: planLeaseAttack(slot)
        default: cutLinks = []
        }
    }

    mutating func crash(_ slot: Int, downMax: UInt64? = nil) {
        guard members[slot].isUp else { return }
        counts.crashes += 1
        members[slot].crash(using: &random)
        let downMax = downMax ?? faultRates.downMax
        queue.add(.restart(slot), at: time + .random(in: 1...downMax, using: &random))
    }

    /// May crash a new leader after it has sent only some of its entries. That leaves entries of
    /// many terms, each on a few members (figure 8 of the Raft paper).
    mutating func planNewLeaderCrash(_ slot: Int) {
        guard !isHealing, Int.random(in: 0..<100, using: &random) < faultRates.newLeaderCrashPercent
        else {
            return
        }
        let soon = faultRates.delayMax * 3 + faultRates.diskMax
        queue.add(
            .crash(slot, generation: members[slot].generation),
            at: time + .random(in: 1...soon, using: &random))
    }

    /// Attacks the leader's lease. One follower is cut off from the leader until it campaigns, and
    /// its log stays current because writes pause. Then the other followers, on which the lease
    /// rests, restart, and the leader is isolated.
    private mutating func planLeaseAttack(_ slot: Int) {
        guard members.count > 2, let heir = members.indices.randomElement(using: &random),
            heir != slot
        else { return }
        cutOneLink(slot, rival: heir)
        let timeout = configuration.electionTimeoutMilliseconds
        quietUntil = time + .random(in: timeout...(3 * timeout), using: &random)
        queue.add(.attackLease(slot, heir: heir), at: quietUntil)
    }

    mutating func attackLease(_ slot: Int, heir: Int) {
        for other in members.indices where other != slot && other != heir {
            crash(other, downMax: 20)
        }
        isolate(slot)
    }

    private mutating func pause(_ slot: Int) {
        guard isRunning(slot) else { return }
        counts.pauses += 1
        let end = time + .random(in: 1...1200, using: &random)
        members[slot].pausedUntil = end
        queue.add(.resume(slot, generation: members[slot].generation), at: end)
    }

    /// Splits the members into two sides, sometimes in one direction only.
    private mutating func partition() {
        counts.partitions += 1
        cutLinks = []
        let sides = members.map { _ in Bool.random(using: &random) }
        let isOneWay = Int.random(in: 0..<4, using: &random) == 0
        for from in members.indices {
            for to in members.indices where sides[from] != sides[to] {
                if isOneWay, sides[from] { continue }
                cutLinks.insert(from * 64 + to)
            }
        }
    }

    private mutating func isolate(_ slot: Int, butFor friend: Int? = nil) {
        counts.partitions += 1
        cutLinks = []
        for other in members.indices where other != slot && other != friend {
            cutLinks.insert(slot * 64 + other)
            if Bool.random(using: &random) { cutLinks.insert(other * 64 + slot) }
        }
    }

    /// Cuts only the link between this member and one other.
    private mutating func cutOneLink(_ slot: Int, rival: Int? = nil) {
        counts.partitions += 1
        let rival = rival ?? Int.random(in: members.indices, using: &random)
        cutLinks = [slot * 64 + rival, rival * 64 + slot]
    }

    /// Cuts each directed link at random, so that every member reaches different peers.
    private mutating func cutRandomLinks() {
        counts.partitions += 1
        cutLinks = []
        for from in members.indices {
            for to in members.indices where Bool.random(using: &random) {
                cutLinks.insert(from * 64 + to)
            }
        }
    }
}
