import Core
import Raft

/// The I/O shell around the Raft core: network, disk and state machine, with the duties that the
/// module page of `Raft` lists.
extension RaftSimulation {
    /// Performs all work that the core has ready.
    mutating func pump(_ slot: Int) throws(RaftChecker.Failure) {
        let now = clock(slot)
        while let node = members[slot].node, node.hasReady {
            try observe(slot)
            guard let ready = members[slot].node?.ready(now: now) else { return }
            try checker.appended(ready.entries, by: node)
            for message in ready.messagesNow { send(message) }
            if ready.write != nil { begin(.log(ready), slot) }
            for read in ready.readStates { try checkRead(read, slot) }
            members[slot].toApply.append(contentsOf: ready.committed)
            if let mark = ready.snapshotToInstall, let arrived = members[slot].arrived {
                precondition(arrived.mark == mark, "it arrived just before")
                begin(.install(mark, arrived.state), slot)
            }
            for node in ready.snapshotsToSend { sendSnapshot(slot, to: node) }
            for wanted in ready.entriesWanted {
                counts.diskFetches += 1
                let generation = members[slot].generation
                queue.add(
                    .supply(slot, generation: generation, wanted), at: time + diskDelay())
            }
            try startApplying(slot)
        }
        try observe(slot)
    }

    /// Passes the member's state to the checker after each step.
    private mutating func observe(_ slot: Int) throws(RaftChecker.Failure) {
        guard let node = members[slot].node else { return }
        if let index = node.missingAckedIndex ?? node.diverged {
            throw RaftChecker.Failure(text: "\(node.id) takes its log for one without \(index)")
        }
        if node.commitIndex > members[slot].commitSeen {
            try checker.committed(from: members[slot].commitSeen, by: node)
            members[slot].commitSeen = node.commitIndex
        }
        if node.isLeader, members[slot].wasLeaderIn != node.term {
            members[slot].wasLeaderIn = node.term
            counts.elections += 1
            try checker.becameLeader(node)
            planNewLeaderCrash(slot)
        }
    }

    // MARK: Network

    private mutating func send(_ message: RaftMessage) {
        guard let from = slot(of: message.from), let to = slot(of: message.to) else { return }
        counts.messages += 1
        if isCut(from, to) || Int.random(in: 0..<100, using: &random) < faultRates.lossPercent {
            return
        }
        queue.add(.arrive(to, .message(message)), at: time + networkDelay())
        if Int.random(in: 0..<100, using: &random) < faultRates.duplicatePercent {
            queue.add(.arrive(to, .message(message)), at: time + networkDelay() * 3)
        }
    }

    func isCut(_ from: Int, _ to: Int) -> Bool { cutLinks.contains(from * 64 + to) }

    private mutating func networkDelay() -> UInt64 {
        if faultRates.lateOneIn > 0, Int.random(in: 0..<faultRates.lateOneIn, using: &random) == 0 {
            return .random(in: 1...1000, using: &random)
        }
        return .random(in: 1...faultRates.delayMax, using: &random)
    }

    mutating func arrive(
        _ slot: Int, _ arrival: SimulatedMember.Arrival
    ) throws(RaftChecker.Failure) {
        guard members[slot].isUp else { return }
        guard isRunning(slot) else {
            members[slot].inbox.append(arrival)
            return
        }
        take(arrival, slot)
        try pump(slot)
    }

    private mutating func take(_ arrival: SimulatedMember.Arrival, _ slot: Int) {
        let now = clock(slot)
        switch arrival {
        case .message(let message):
            if let sender = self.slot(of: message.from) {
                for token in members[sender].reads.keys {
                    members[sender].reads[token]?.witnesses.insert(message.to)
                }
            }
            members[slot].node?.step(message, now: now)
        case .snapshot(let message, let state):
            // A snapshot that is being installed is not replaced.
            guard case .snapshot(let mark) = message.kind, members[slot].arrived == nil else {
                return
            }
            members[slot].arrived = (mark, state)
            members[slot].node?.step(message, now: now)
            if members[slot].node?.isInstalling != true { members[slot].arrived = nil }
        }
    }

    mutating func resume(_ slot: Int) throws(RaftChecker.Failure) {
        let now = clock(slot)
        guard members[slot].isUp else { return }
        members[slot].pausedUntil = 0
        // Its first action may be to serve a read, as if no time had passed.
        try leaseRead(slot)
        if Bool.random(using: &random) { members[slot].node?.tick(now: now) }
        let arrivals = members[slot].inbox
        members[slot].inbox = []
        for arrival in arrivals { take(arrival, slot) }
        if members[slot].isDiskBusy { try finishWrite(slot) }
        if members[slot].isApplying { try apply(slot) }
        try pump(slot)
    }

    // MARK: Disk

    private mutating func diskDelay() -> UInt64 {
        .random(in: 1...faultRates.diskMax, using: &random)
    }

    private mutating func begin(_ write: MemberDisk.Write, _ slot: Int) {
        members[slot].disk.begin(write)
        startWrite(slot)
    }

    private mutating func startWrite(_ slot: Int) {
        guard !members[slot].isDiskBusy else { return }
        members[slot].isDiskBusy = true
        queue.add(
            .diskDone(slot, generation: members[slot].generation), at: time + diskDelay())
    }

    mutating func finishWrite(_ slot: Int) throws(RaftChecker.Failure) {
        let now = clock(slot)
        guard isRunning(slot), members[slot].isDiskBusy else { return }
        members[slot].isDiskBusy = false
        guard let write = members[slot].disk.finishWrite() else { return }
        startWrite(slot)
        switch write {
        case .log(let ready):
            if let number = ready.write {
                members[slot].node?.persisted(write: number, now: now)
            }
            for message in ready.messagesAfterPersist { send(message) }
        case .install(_, let state):
            counts.snapshotsInstalled += 1
            members[slot].state = state
            members[slot].toApply = []
            members[slot].arrived = nil
            try checker.checkState(state)
            members[slot].node?.snapshotInstalled(now: now)
            members[slot].commitSeen = max(members[slot].commitSeen, state.applied)
        }
        try pump(slot)
    }

    mutating func supply(
        _ slot: Int, _ wanted: RaftReady.EntriesWanted
    ) throws(RaftChecker.Failure) {
        let now = clock(slot)
        guard members[slot].isUp else { return }
        let found = members[slot].disk.read(wanted)
        members[slot].node?.supply(
            wanted, previousTerm: found?.previousTerm ?? .zero, entries: found?.entries ?? [],
            now: now)
        try pump(slot)
    }

    // MARK: State machine

    private mutating func startApplying(_ slot: Int) throws(RaftChecker.Failure) {
        guard !members[slot].toApply.isEmpty, !members[slot].isApplying else { return }
        members[slot].isApplying = true
        if faultRates.applyMax == 0 {
            try apply(slot)
        } else {
            queue.add(
                .apply(slot, generation: members[slot].generation),
                at: time + .random(in: 1...faultRates.applyMax, using: &random))
        }
    }

    mutating func apply(_ slot: Int) throws(RaftChecker.Failure) {
        guard isRunning(slot), members[slot].isApplying else { return }
        members[slot].isApplying = false
        while let entry = members[slot].toApply.popFirst() {
            precondition(entry.index == members[slot].state.applied.next, "applied in order")
            members[slot].state.apply(entry)
            try checker.applied(entry, state: members[slot].state)
            members[slot].node?.applied(entry.index)
        }
        try pump(slot)
    }

    /// Sends the current state as a snapshot. The receiver gets all of it or nothing.
    private mutating func sendSnapshot(_ slot: Int, to node: NodeID) {
        let member = members[slot]
        guard let core = member.node, let mark = core.mark(at: member.state.applied),
            let to = self.slot(of: node)
        else { return }
        let isLost =
            isCut(slot, to) || Int.random(in: 0..<100, using: &random) < faultRates.lossPercent
        let arrival = time + networkDelay() * 4
        if !isLost {
            let message = RaftMessage(
                from: member.id, to: node, term: core.term, kind: .snapshot(mark))
            queue.add(.arrive(to, .snapshot(message, member.state)), at: arrival)
        }
        queue.add(
            .snapshotSent(
                slot, generation: member.generation, to: node, mark, isDelivered: !isLost),
            at: arrival + 1)
    }
}
