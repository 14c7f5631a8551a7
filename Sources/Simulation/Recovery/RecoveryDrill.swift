import Core

/// Loses coordinators under load, follows a ``RecoveryProcedure``, and checks the outcome:
///
/// - An object that the procedure should keep is never reported missing, and reads back whole.
/// - The cluster is on hold afterwards and deletes no chunk, not even those of lost writes.
/// - Old coordinators that return exit, also while they could form a quorum.
/// - After the release, the unreferenced chunks go and the cluster settles.
final class RecoveryDrill {
    typealias CheckFailure = ClusterSimulation.CheckFailure

    /// For each step. With the tightest limits, a run transfers only a few KiB a second.
    private static let stepMilliseconds: UInt64 = 600_000
    /// Several times SWEEP_AGE and a sweep's pause.
    private static let holdMilliseconds: UInt64 = 60_000
    private static let settleMilliseconds: UInt64 = 1_200_000
    /// A survivor that follows closely has every write that is this old.
    private static let replicationNanoseconds = SimulatedTime.milliseconds(1_000)

    let simulation: ClusterSimulation
    let clients: DrillClients
    /// The founders, in random order.
    let old: [SimulatedNode]
    let spare: [SimulatedNode]
    private(set) var eventLog: [String] = []
    /// Referenced when the coordinators were lost.
    private var chunks: Set<ChunkID> = []
    private lazy var erasure = ErasureWorkload(simulation) { [unowned self] in note($0) }

    var time: SimulatedTime { simulation.time }

    init(_ simulation: ClusterSimulation) {
        self.simulation = simulation
        let coordinators = simulation.nodes.filter { $0.role == .coordinator }
        let count = simulation.scenario.settings.coordinatorCount
        old = coordinators.prefix(count).shuffled(using: &simulation.time.random)
        spare = Array(coordinators.dropFirst(count))
        clients = DrillClients(simulation.time, simulation.scenario.clients) {
            [nodes = simulation.nodes] in
            nodes.compactMap(\.process).filter { $0.follower?.isFresh == true }
                .compactMap(\.objects)
        }
    }

    func run(_ procedure: RecoveryProcedure) throws -> SimulationReport {
        try simulation.startAll()
        let ready = try expect("the cluster is ready", simulation.areAllReady)
        guard simulation.awaitResult({ [clients] in await clients.makeBuckets() }) == true else {
            throw CheckFailure(text: "liveness: no bucket could be made")
        }
        try erasure?.prepare()
        time.perform { clients.start() }
        try runFor(3_000...15_000)
        switch procedure {
        case .copies: try replaceWithCopies()
        case .outvote: try outvoteSurvivor()
        case .restore: try restoreBackup()
        case .recover: try recoverSurvivor()
        }
        let healed = try expect("the cluster serves again", simulation.areAllReady)
        try erasure?.readArchive()
        if procedure == .restore || procedure == .recover { try returnOldCoordinators() }
        try checkHold()
        let settled = try release()
        try erasure?.drainAfterRestore()
        let fragments = try erasure?.verify() ?? ""
        return SimulationReport(
            seed: simulation.seed, scenario: simulation.scenario.name, readyMilliseconds: ready,
            healedMilliseconds: healed, settledMilliseconds: settled,
            operationCount: clients.writeCount, operations: clients.summary + fragments,
            disasterCount: 1,
            simulatedSeconds: time.now / 1_000_000_000, stepCount: time.stepCount,
            fingerprint: time.random.fingerprint)
    }

    // MARK: Procedures

    private func replaceWithCopies() throws {
        let copies = try copy(old)
        let copiedAt = time.now
        try runFor(5_000...30_000)
        try lose(old, keepingWritesBefore: copiedAt)
        for (node, copy) in zip(old, copies) {
            try start(node, from: copy)
            // The first two must wait for the third, which might be newer.
            try runFor(0...4_000)
        }
    }

    private func outvoteSurvivor() throws {
        let survivor = old[0]
        let others = Array(old[1...])
        let copies = try copy(others)
        try runFor(5_000...30_000)
        try lose(old, keepingWritesBefore: time.now - Self.replicationNanoseconds)
        for (node, copy) in zip(others, copies) { try start(node, from: copy) }
        try runFor(5_000...30_000)
        try start(survivor)
        try expect("a coordinator reports the conflict") {
            self.old.contains { $0.process?.failure?.contains("newer catalogue") == true }
        }
        try runFor(0...5_000)
        try stop(old)
        try recover(on: survivor)
        try addBlank(spare.prefix(2))
    }

    private func restoreBackup() throws {
        let startedAt = time.now
        let backup = try takeBackup()
        // Without the backup's pin, garbage collection would take these objects' chunks.
        clients.deletesBefore = startedAt
        try runFor(5_000...20_000)
        clients.deletesBefore = nil
        try erasure?.outdateBackup()
        try runFor(10_000...10_000)
        try lose(old, keepingWritesBefore: startedAt)
        clients.undoDeletes()
        try restore(backup, on: spare[0])
        try addBlank(spare[1...])
    }

    private func recoverSurvivor() throws {
        try lose(old, keepingWritesBefore: time.now - Self.replicationNanoseconds)
        try recover(on: old[0])
        try addBlank(spare.prefix(2))
    }

    /// Cuts the power of coordinators, in half of the runs of all other nodes too.
    private func lose(_ coordinators: [SimulatedNode], keepingWritesBefore kept: UInt64) throws {
        chunks = simulation.inspect().referenced
        clients.losable = kept..<time.now + Self.replicationNanoseconds
        try stop(coordinators)
        let restarted = Bool.random(using: &time.random) ? others : []
        try stop(restarted)
        // Wait until the gateways' views are stale, as they are before any real operator acts.
        try runFor(6_000...15_000)
        for node in restarted { try start(node) }
    }

    private func addBlank(_ nodes: ArraySlice<SimulatedNode>) throws {
        try runFor(0...10_000)
        for node in nodes { try start(node) }
    }

    // MARK: Checks

    /// The other nodes restart meanwhile, so that they ask the old coordinators too.
    private func returnOldCoordinators() throws {
        let returning = old.filter { !$0.isUp }
        try stop(others)
        for node in (returning + others).shuffled(using: &time.random) {
            try start(node)
            try runFor(0...1_500)
        }
        for node in returning {
            simulation.monitor.lost.insert(node.name)
            try expect("\(node.name) exits as superseded") {
                node.process?.failure?.contains("superseded") == true
            }
        }
        try runFor(0...10_000)
        try stop(returning)
    }

    private func checkHold() throws {
        try runFor(Self.holdMilliseconds...Self.holdMilliseconds)
        let stores = simulation.expectedNodes.compactMap { $0.process?.storage?.openStore }
        let gone = time.perform {
            chunks.sorted().first { chunk in
                let slots = stores.compactMap { try? $0.open(chunk) }.map(\.fragment?.slot)
                return Set(slots).count < chunk.profile?.dataCount ?? 1
            }
        }
        if let gone { throw CheckFailure(text: "chunk \(gone) was deleted before any release") }
        guard OperatorClient(nodes: simulation.expectedNodes).newestState?.hold.isSet == true else {
            throw CheckFailure(text: "the cluster is not on hold")
        }
        try readAll()
    }

    /// - Returns: Milliseconds until the cluster settled.
    private func release() throws -> UInt64 {
        let operatorClient = OperatorClient(nodes: simulation.expectedNodes)
        let timeline = operatorClient.newestState?.timeline ?? 0
        let outcome = simulation.awaitResult {
            await operatorClient.propose { $0.releaseHold.timeline = timeline }
        }
        guard outcome == .some(.some(.none)) else { throw CheckFailure(text: "the release failed") }
        note("the hold is released")
        clients.stop()
        try expect("the clients stop") { self.clients.runningCount == 0 }
        let settled = simulation.runUntil(atMost: Self.settleMilliseconds, pollingEvery: 5_000) {
            simulation.inspect().isSettled
        }
        guard let settled else {
            let last = simulation.inspect(isDeep: true)
            let open = last.violations + last.lostChunks.sorted() + last.unsettled
            throw CheckFailure(text: "not settled: " + open.prefix(8).joined(separator: "; "))
        }
        try readAll()
        return settled
    }

    private func readAll() throws {
        time.perform { clients.beginReadingAll() }
        try expect("all objects are read") { !self.clients.isReadingAll }
    }

    // MARK: Steps

    private var others: [SimulatedNode] { simulation.nodes.filter { $0.role != .coordinator } }

    func note(_ text: String) { eventLog.append("\(time.now / 1_000_000) ms: \(text)") }

    /// Lets a random number of milliseconds go by.
    func runFor(_ milliseconds: ClosedRange<UInt64>) throws {
        let span = UInt64.random(in: milliseconds, using: &time.random)
        time.run(until: time.now + SimulatedTime.milliseconds(span))
        try check()
    }

    /// - Returns: Milliseconds until the condition held.
    @discardableResult
    func expect(_ what: String, _ condition: () -> Bool) throws -> UInt64 {
        let took = simulation.runUntil(atMost: Self.stepMilliseconds, pollingEvery: 100, condition)
        try check()
        guard let took else {
            throw CheckFailure(
                text: "liveness: timed out until \(what): \(simulation.unreadyReasons())")
        }
        note(what)
        return took
    }

    private func check() throws {
        if let text = clients.problem ?? simulation.monitor.violation {
            throw CheckFailure(text: text)
        }
    }

    private func copy(_ nodes: [SimulatedNode]) throws -> [SimulatedNode.DiskCopy] {
        note("copies are taken")
        return try time.perform { try nodes.map { try $0.copyDisk() } }
    }

    func start(_ node: SimulatedNode, from copy: SimulatedNode.DiskCopy? = nil) throws {
        note("\(node.name) starts" + (copy == nil ? "" : " from its copy"))
        simulation.monitor.lost.remove(node.name)
        try time.perform {
            if let copy { try node.replaceDisk(with: copy) }
            try node.start()
        }
    }

    private func stop(_ nodes: [SimulatedNode]) throws {
        for node in nodes {
            note("\(node.name) loses power")
            simulation.monitor.lost.insert(node.name)
            try time.perform { try node.crash(losesPower: true) }
        }
    }
}
