import Core

/// The last checks of a run, on an idle cluster: nodes hold no resources for finished work, shut
/// down on request, and have all their data after a restart.
extension ClusterSimulation {
    /// In simulated milliseconds.
    private enum Timeout {
        /// Long enough for the waits on unresponsive replica nodes to end.
        static let idle: UInt64 = 300_000
        /// Long enough for an idle node to be mistaken for an unresponsive one.
        static let heartbeats: UInt64 = 8_000
        /// One second more than `NodeService` allows for a shutdown.
        static let stop: UInt64 = 26_000
        /// Until an unresponsive voter is marked lost and replaced.
        static let voters: UInt64 = 120_000
        static let ready: UInt64 = 60_000
        /// Until gateways have learned the nodes' new addresses.
        static let addressUpdate: UInt64 = 5_000
    }

    /// A Raft group that pins the oldest of more than three segments is checkpointed, which frees
    /// that segment.
    private static let logSegmentsMax = 4

    /// Checks that a gateway refuses uploads for which it has no memory.
    func expectRefusals() throws(CheckFailure) {
        let memory = scenario.settings.gatewayMemoryBytes
        for node in expectedNodes {
            guard let process = node.process, let gateway = process.objects else { continue }
            let refusals = awaitResult {
                await StalledUploads.refusals(
                    by: gateway, memoryBytes: memory, process.clocks)
            }
            guard let refusals else {
                throw CheckFailure(text: "liveness: stalled uploads never end")
            }
            if refusals == 0 {
                throw CheckFailure(text: "\(node.name) takes more uploads than it has memory for")
            }
        }
    }

    /// Checks that every request has released its resources, however it ended. A node that leaks a
    /// little each time eventually refuses all requests.
    func expectNoLeaks() throws(CheckFailure) {
        // Periodic jobs hold resources briefly, so only what is held at every poll counts.
        var held = self.heldResources
        let isIdle = runUntil(atMost: Timeout.idle, pollingEvery: 50) {
            let now = self.heldResources
            held = held.filter { now[$0.key] != nil }
            return held.isEmpty
        }
        if isIdle == nil, let (what, count) = held.min(by: { $0.key < $1.key }) {
            throw CheckFailure(text: "nobody asks anything, and \(what): \(count)")
        }
    }

    /// Checks that idle nodes are still considered up, and that Raft logs keep no unneeded
    /// segments.
    func expectHealthyWhenIdle() throws(CheckFailure) {
        let operatorClient = OperatorClient(nodes: expectedNodes)
        var problem: String?
        _ = runUntil(atMost: Timeout.heartbeats, pollingEvery: 500) {
            problem = operatorClient.avoidedNodeProblem
            return problem != nil
        }
        if let problem { throw CheckFailure(text: "nothing happens, and \(problem)") }
        for node in expectedNodes where node.logSegmentCount > Self.logSegmentsMax {
            throw CheckFailure(
                text: "\(node.name) keeps \(node.logSegmentCount) segments of its log")
        }
        try expectVoters()
        if scenario.faults.isEmpty { try expectSpaceFreed() }
    }

    /// Checks that the space of deleted chunks is freed. This holds only without faults, since a
    /// power cut during a write can leak some.
    private func expectSpaceFreed() throws(CheckFailure) {
        var waste: [String] = []
        _ = runUntil(atMost: Timeout.heartbeats, pollingEvery: 500) {
            waste = nodes.compactMap { node in
                guard let store = node.process?.storage?.openStore else { return nil }
                let used = store.usage.usedBytes / SimulatedChunkDisk.pageBytes
                let taken = node.chunkDisk.segmentPageCount
                return taken > used ? "\(taken) pages of \(node.name) hold \(used)" : nil
            }
            return waste.isEmpty
        }
        if let waste = waste.first { throw CheckFailure(text: "nothing happens, and \(waste)") }
    }

    /// Checks that every voter is running. Otherwise one more failure could cost the quorum.
    private func expectVoters() throws(CheckFailure) {
        let running = Set(expectedNodes.compactMap { $0.process?.identity.node })
        var problem: String?
        _ = runUntil(atMost: Timeout.voters, pollingEvery: 1_000) {
            problem = nil
            for number in 0...scenario.settings.rangeCount {
                let range = RangeID(rawValue: UInt32(number))
                for host in expectedNodes.compactMap({ $0.process?.consensus }) {
                    guard let state = awaitResult({ await host.state(of: range) }) ?? nil,
                        state.isLeader, !running.isSuperset(of: state.voters)
                    else { continue }
                    problem = "\(range) has \(state.voters.count) voters, and not all are there"
                }
            }
            return problem == nil
        }
        if let problem { throw CheckFailure(text: "liveness: \(problem)") }
    }

    /// Describes the ranges whose replicas have applied different entries; `nil` if there are none.
    var laggards: String? {
        var texts: [String] = []
        for number in 0...scenario.settings.rangeCount {
            let range = RangeID(rawValue: UInt32(number))
            let states = expectedNodes.compactMap { node in
                node.process?.consensus.flatMap { host in
                    awaitResult { await host.state(of: range) }.flatMap { $0 }.map {
                        (node.name, $0)
                    }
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

    private var heldResources: [String: Int] {
        time.perform {
            var held: [String: Int] = [:]
            for node in expectedNodes {
                let all =
                    (node.process?.heldResources ?? []) + [
                        ("files of snapshots", node.snapshotCount)
                    ]
                for (what, count) in all where count != 0 {
                    held["\(node.name) has \(what)"] = count
                }
            }
            return held
        }
    }

    /// Cuts the power of all nodes, restarts them and checks every copy. Half of the runs shut down
    /// gracefully first.
    func restartAfterPowerCut() throws {
        if Bool.random(using: &time.random) {
            for role in [NodeRole.gateway, .storage, .coordinator] { try stop(role) }
        }
        try time.perform {
            for node in expectedNodes { try node.crash(losesPower: node.role != .gateway) }
            for node in expectedNodes {
                do { try node.start() } catch {
                    throw CheckFailure(
                        text: "\(node.name) does not start after a power cut: \(error)")
                }
            }
        }
        if runUntilReady(atMost: Timeout.ready) == nil {
            throw CheckFailure(text: "liveness: not ready after a power cut: \(unreadyReasons())")
        }
        time.run(until: time.now + SimulatedTime.milliseconds(Timeout.addressUpdate))
        let inspection = inspect(isDeep: true)
        if let lost = inspection.lostChunks.union(inspection.gaps).min() {
            throw CheckFailure(text: "after a power cut: \(lost)")
        }
        if let violation = inspection.violations.first {
            throw CheckFailure(text: "after a power cut: \(violation)")
        }
    }

    private func stop(_ role: NodeRole) throws(CheckFailure) {
        let nodes = expectedNodes.filter { $0.role == role }
        time.perform { for node in nodes { node.process?.stop() } }
        let isStopped = runUntil(atMost: Timeout.stop, pollingEvery: 100) {
            nodes.allSatisfy { $0.process?.hasStopped ?? true }
        }
        if isStopped == nil, let node = nodes.first(where: { $0.process?.hasStopped == false }) {
            throw CheckFailure(text: "liveness: \(node.name) was told to stop, and does not")
        }
    }
}

extension SimulatedProcess {
    /// The resources held for work in flight. All counts are zero in an idle process.
    fileprivate var heldResources: [(what: String, count: Int)] {
        var held = [
            ("bytes of messages that nobody sends", pool.queuedMessageBytes),
            ("received bytes that nobody reads", pool.unconsumedBytes + server.unconsumedBytes),
        ]
        if let objects {
            held.append(("memory for requests", objects.memoryBytesUsed))
            held.append(("writes that are watched", objects.chunkWritesInFlight))
        }
        if let storage {
            held.append(("writes under way", storage.writesInFlight))
            held.append(("copies under way", storage.copiesInFlight))
            held.append(("small chunks that wait", storage.openStore?.waitingBytes ?? 0))
        }
        return held
    }
}
