import Core

/// What must be so when nobody asks anything: nodes hold nothing for work that is over, end
/// when they are told to, and have everything when they start again.
extension ClusterWorld {
    private enum Patience {
        /// For replicas that said nothing, and are waited for.
        static let idle: UInt64 = 300_000
        /// In which nodes would be taken for silent ones that have nothing new to say.
        static let silence: UInt64 = 8_000
        /// `NodeService` lets nodes stop for a second less.
        static let stop: UInt64 = 26_000
        /// Until who is silent is given up, and replaced.
        static let voters: UInt64 = 120_000
        static let ready: UInt64 = 60_000
        /// Until gateways have heard where nodes are now.
        static let heard: UInt64 = 5_000
    }

    /// A group that keeps the oldest of more than three has its state written, and lets it go.
    private static let logSegmentsMax = 4

    /// What a gateway has no memory for is refused.
    func expectRefusals() throws(Broken) {
        let memory = scenario.settings.gatewayMemoryBytes
        for node in wanted {
            guard let process = node.process, let gateway = process.objects else { continue }
            let refusals = answer {
                await StalledUploads.refusals(
                    by: gateway, memoryBytes: memory, process.clocks)
            }
            guard let refusals else { throw Broken(text: "liveness: stalled uploads never end") }
            if refusals == 0 {
                throw Broken(text: "\(node.name) takes more uploads than it has memory for")
            }
        }
    }

    /// Whatever was taken for a request is given back when it ends, however it ends: nodes that
    /// keep a little of it each time refuse everything in a year.
    func expectIdleness() throws(Broken) {
        // Timers go on, and hold something for a moment: not always the same.
        var held = self.held
        let isIdle = runUntil(atMost: Patience.idle, asking: 50) {
            let now = self.held
            held = held.filter { now[$0.key] != nil }
            return held.isEmpty
        }
        if isIdle == nil, let (what, count) = held.min(by: { $0.key < $1.key }) {
            throw Broken(text: "nobody asks anything, and \(what): \(count)")
        }
    }

    /// Who has nothing new to say is heard all the same, and logs keep nothing that is of no use.
    func expectQuiet() throws(Broken) {
        let door = OperatorDoor(nodes: wanted)
        var problem: String?
        _ = runUntil(atMost: Patience.silence, asking: 500) {
            problem = door.avoidance
            return problem != nil
        }
        if let problem { throw Broken(text: "nothing happens, and \(problem)") }
        for node in wanted where node.logSegmentCount > Self.logSegmentsMax {
            throw Broken(text: "\(node.name) keeps \(node.logSegmentCount) segments of its log")
        }
        try expectVoters()
        if scenario.disasters.isEmpty { try expectRoom() }
    }

    /// What is deleted gives its room back. Not all of it where the power went in the middle of a
    /// write.
    private func expectRoom() throws(Broken) {
        var waste: [String] = []
        _ = runUntil(atMost: Patience.silence, asking: 500) {
            waste = nodes.compactMap { node in
                guard let store = node.process?.storage?.openStore else { return nil }
                let used = store.usage.usedBytes / SimulatedChunkDisk.pageBytes
                let taken = node.chunkDisk.segmentPageCount
                return taken > used ? "\(taken) pages of \(node.name) hold \(used)" : nil
            }
            return waste.isEmpty
        }
        if let waste = waste.first { throw Broken(text: "nothing happens, and \(waste)") }
    }

    /// Nobody votes who is gone: one more, and the group would stand still.
    private func expectVoters() throws(Broken) {
        let running = Set(wanted.compactMap { $0.process?.identity.node })
        var gone: String?
        _ = runUntil(atMost: Patience.voters, asking: 1_000) {
            gone = nil
            for number in 0...scenario.settings.rangeCount {
                let range = RangeID(rawValue: UInt32(number))
                for host in wanted.compactMap({ $0.process?.consensus }) {
                    guard let state = answer({ await host.state(of: range) }) ?? nil,
                        state.isLeader, !running.isSuperset(of: state.voters)
                    else { continue }
                    gone = "\(range) has \(state.voters.count) voters, and not all are there"
                }
            }
            return gone == nil
        }
        if let gone { throw Broken(text: "liveness: \(gone)") }
    }

    /// Coordinators that have not applied what others have; `nil`: none.
    var laggards: String? {
        var texts: [String] = []
        for number in 0...scenario.settings.rangeCount {
            let range = RangeID(rawValue: UInt32(number))
            let states = wanted.compactMap { node in
                node.process?.consensus.flatMap { host in
                    answer { await host.state(of: range) }.flatMap { $0 }.map { (node.name, $0) }
                }
            }
            guard Set(states.map(\.1.appliedIndex)).count > 1 else { continue }
            for (name, state) in states {
                texts.append(
                    "\(name) has applied \(state.appliedIndex) of \(state.commitIndex) entries "
                        + "of \(range) in term \(state.term)\(state.isLeader ? ", and leads" : "")"
                )
            }
        }
        return texts.isEmpty ? nil : texts.joined(separator: ", ")
    }

    private var held: [String: Int] {
        time.perform {
            var held: [String: Int] = [:]
            for node in wanted {
                let all = (node.process?.held ?? []) + [("files of snapshots", node.snapshotCount)]
                for (what, count) in all where count != 0 {
                    held["\(node.name) has \(what)"] = count
                }
            }
            return held
        }
    }

    /// Half of the worlds end in good order before the power goes everywhere.
    func startAgain() throws {
        if Bool.random(using: &time.random) {
            for role in [NodeRole.gateway, .storage, .coordinator] { try stop(role) }
        }
        try time.perform {
            for node in wanted { try node.crash(losesPower: node.role != .gateway) }
            for node in wanted {
                do { try node.start() } catch {
                    throw Broken(text: "\(node.name) does not start after a power cut: \(error)")
                }
            }
        }
        if runUntilReady(atMost: Patience.ready) == nil {
            throw Broken(text: "liveness: not ready after a power cut: \(complaints())")
        }
        time.run(until: time.now + SimulatedTime.milliseconds(Patience.heard))
        let inspection = inspect(isDeep: true)
        if let lost = inspection.nowhere.union(inspection.gaps).min() {
            throw Broken(text: "after a power cut: \(lost)")
        }
        if let violation = inspection.violations.first {
            throw Broken(text: "after a power cut: \(violation)")
        }
    }

    private func stop(_ role: NodeRole) throws(Broken) {
        let nodes = wanted.filter { $0.role == role }
        time.perform { for node in nodes { node.process?.stop() } }
        let isStopped = runUntil(atMost: Patience.stop, asking: 100) {
            nodes.allSatisfy { $0.process?.hasStopped ?? true }
        }
        if isStopped == nil, let node = nodes.first(where: { $0.process?.hasStopped == false }) {
            throw Broken(text: "liveness: \(node.name) was told to stop, and does not")
        }
    }
}

extension SimulatedProcess {
    /// What is there for work that is not over. Zeros where nothing happens.
    fileprivate var held: [(what: String, count: Int)] {
        var held = [
            ("bytes of messages that nobody sends", pool.queuedMessageBytes),
            ("received bytes that nobody reads", pool.lentBytes + server.lentBytes),
        ]
        if let objects {
            held.append(("memory for requests", objects.memoryBytesUsed))
            held.append(("writes that are watched", objects.chunkWritesInFlight))
        }
        if let storage {
            held.append(("writes under way", storage.writesUnderWay))
            held.append(("copies under way", storage.copiesUnderWay))
            held.append(("small chunks that wait", storage.openStore?.waitingBytes ?? 0))
        }
        return held
    }
}
