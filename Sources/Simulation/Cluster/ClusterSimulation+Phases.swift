import Core

/// The phases of one run: the cluster forms, clients work while faults are injected, and the faults
/// are healed. Then the cluster must be healthy and the clients' history linearizable.
extension ClusterSimulation {
    /// Liveness deadlines in simulated milliseconds, which apply once no fault is in the way.
    private enum Timeout {
        /// Counted from the latest time at which a node may start.
        static let ready: UInt64 = 60_000
        static let healed: UInt64 = 90_000
        /// Includes clients that are slow on purpose.
        static let clients: UInt64 = 300_000
        static let repaired: UInt64 = 30_000
        static let replaced: UInt64 = 300_000
        static let addressUpdate: UInt64 = 3_000
        /// Covers the repair delay, moves, the garbage grace period and two sweep rounds. A node
        /// without partitions takes eleven minutes to search all 4,096 for strays.
        static let settled: UInt64 = 1_200_000
    }

    /// The interval between inspections of all disks in the fault phase, and their maximum number.
    private static let inspectionMilliseconds: UInt64 = 2_000
    private static let inspectionsMax: UInt64 = 60
    private static let rottenPages = 60
    /// After this many rounds of reading everything, every object must be readable and readers must
    /// find no bad copy.
    private static let readingRounds = 3

    /// - Parameter plan: The faults to inject.
    /// - Throws: ``InvariantViolation``.
    package func run(_ plan: [InjectedFault], faultPhaseMilliseconds milliseconds: UInt64) throws
        -> SimulationReport
    {
        if let procedure = scenario.recovery {
            // Without ``FaultInjector``, whose background faults a drill would never heal.
            let drill = RecoveryDrill(self)
            return try reportingFailures({ try drill.run(procedure) }, eventLog: { drill.eventLog })
        }
        let injector = FaultInjector(
            time, network, nodes, scenario, monitor,
            inspect: { [unowned self] in inspect(isDeep: $0) })
        return try reportingFailures(
            { try runPhases(plan, injector, milliseconds) }, eventLog: { injector.eventLog })
    }

    private func reportingFailures(
        _ run: () throws -> SimulationReport, eventLog: () -> [String]
    ) throws -> SimulationReport {
        do {
            return try run()
        } catch let failure as CheckFailure {
            throw InvariantViolation(
                seed: seed, scenario: scenario.name, milliseconds: time.now / 1_000_000,
                text: failure.text.replacing(home + "/", with: ""), eventLog: eventLog())
        }
    }

    struct CheckFailure: Error { var text: String }
    /// A failed check. It is rethrown as a ``InvariantViolation``, with the seed and the event log.

    private func runPhases(
        _ plan: [InjectedFault], _ injector: FaultInjector, _ milliseconds: UInt64
    ) throws -> SimulationReport {
        let late = try startStaggered()
        let faultsFormation = scenario.faultsFormation
        if faultsFormation { try runFaultPhase(plan, injector, milliseconds) }
        let ready = try becomeReady(atMost: late + Timeout.ready)
        let clients = SimulatedClients(
            time, scenario.clients, requiresReads: scenario.requiresReads
        ) { [self] in
            nodes.compactMap { $0.process?.objects }
        }
        guard awaitResult({ await clients.makeBuckets() }) == true else {
            throw CheckFailure(text: "liveness: no bucket could be made")
        }
        let sole = SoleClient(
            time, scenario.clients,
            graceMilliseconds: scenario.settings.garbageGraceMilliseconds,
            gateways: clients.gateways)
        let keys = AccessKeyWorkload(time, nodes)
        let erasure = ErasureWorkload(self) { injector.note($0) }
        try erasure?.prepare()
        let versions = try startWorkload(for: milliseconds)
        time.perform {
            clients.start(scenario.clients.count)
            if scenario.clients.hasSole { sole.start() }
            if scenario.clients.changesKeys { keys.start() }
        }
        if faultsFormation {
            time.run(until: time.now + SimulatedTime.milliseconds(10_000))
        } else {
            try runFaultPhase(plan, injector, milliseconds)
        }
        guard let healed = runUntilReady(atMost: Timeout.healed) else {
            throw CheckFailure(text: "liveness: not well after all was mended: \(unreadyReasons())")
        }
        try expectWrites(of: clients, after: plan)
        keys.stop()
        try stopClients(clients, sole)
        try finish(versions)
        try erasure?.finish()
        try expectIntactFiles(within: Timeout.healed)
        let settled = try settle(keys)
        if !monitor.corruptedNodes.isEmpty {
            try expectReplacements()
            try readUntilGood(clients)
            try reportUntilGood()
        }
        try expectRefusals()
        try expectNoLeaks()
        try expectHealthyWhenIdle()
        try restartAfterPowerCut()
        try verify(clients, sole)
        try verify(versions)
        // Its buckets have kept their histories until now.
        if scenario.clients.undoes { _ = try settle(keys) }
        let fragments = try erasure?.verify() ?? ""
        return SimulationReport(
            seed: seed, scenario: scenario.name, readyMilliseconds: ready,
            healedMilliseconds: healed, settledMilliseconds: settled,
            operationCount: clients.history.operations.count + sole.stepCount,
            operations: "\(clients.history), alone: \(sole.stepCount)"
                + (versions.map { "; \($0.summary)" } ?? "") + fragments,
            disasterCount: injector.injectedCount, simulatedSeconds: time.now / 1_000_000_000,
            stepCount: time.stepCount, fingerprint: time.random.fingerprint)
    }

    /// - Returns: Milliseconds it took.
    private func becomeReady(atMost milliseconds: UInt64) throws(CheckFailure) -> UInt64 {
        let begun = time.now
        var underassignment: String?
        let isReady = {
            underassignment =
                underassignment ?? OperatorClient(nodes: self.expectedNodes).underassignment
            return self.areAllReady()
        }
        var took = runUntil(atMost: milliseconds, pollingEvery: 100, isReady)
        if took == nil, time.lag > 0 {
            // While a leader's disk lags by seconds, all nodes may never be ready at the same time.
            time.lag = 0
            took = runUntil(atMost: Timeout.ready, pollingEvery: 100, isReady)
        }
        if let underassignment { throw CheckFailure(text: underassignment) }
        if took == nil { throw CheckFailure(text: "liveness: not ready: \(unreadyReasons())") }
        return (time.now - begun) / 1_000_000
    }

    private func runFaultPhase(
        _ plan: [InjectedFault], _ injector: FaultInjector, _ milliseconds: UInt64
    ) throws {
        time.perform { injector.begin(plan) }
        let end = time.now + SimulatedTime.milliseconds(milliseconds)
        while time.now < end, !time.isSpinning {
            let interval = max(Self.inspectionMilliseconds, milliseconds / Self.inspectionsMax)
            time.run(until: min(end, time.now + SimulatedTime.milliseconds(interval)))
            checkCopies()
            if monitor.violation != nil { break }
        }
        try checkLimits()
        time.perform { injector.healAll() }
        if let failure = injector.failure { throw CheckFailure(text: failure) }
        // With scrub and replica comparison on, nodes must find bad and missing copies themselves.
        if scenario.settings.checkSchedule != nil { monitor.corruptedNodes = [] }
    }

    private func checkCopies() {
        if scenario.losesCopies, scenario.settings.sweeps { return }
        let inspection = inspect()
        if scenario.forbidsLostNodes, let node = inspection.wronglyLostNodes.min() {
            monitor.failed("\(node) runs, and was given up")
        }
        if !scenario.losesCopies {
            monitor.recordGaps(inspection.gaps.union(inspection.lostChunks))
            if let violation = inspection.violations.first { monitor.failed(violation) }
        }
        // Without the sweep, only chunks that were once referenced must be deleted in the end.
        if !scenario.settings.sweeps { monitor.everReferenced.formUnion(inspection.referenced) }
    }

    private func checkLimits() throws {
        if let violation = monitor.violation { throw CheckFailure(text: violation) }
        if time.isSpinning { throw CheckFailure(text: "a task spins: time stands still") }
        if time.isOverfull { throw CheckFailure(text: "work piles up without a limit") }
    }

    private func expectWrites(of clients: SimulatedClients, after plan: [InjectedFault])
        throws(CheckFailure)
    {
        waitForFence(after: plan)
        guard awaitResult({ await clients.writeAll() }) == true else {
            throw CheckFailure(
                text: "liveness: not everything can be written though all was mended")
        }
    }

    /// If a leader's clock and a storage node's were both ahead by more than `SWEEP_AGE`, the sweep
    /// fence refuses new chunks until time has caught up (decision 7). Waits for the ranges' fence
    /// to pass, but no longer than the injected clock jumps explain.
    private func waitForFence(after plan: [InjectedFault]) {
        let lead = min(largestJump(of: .coordinator, plan), largestJump(of: .storage, plan))
        let explained = lead - scenario.settings.effectiveSweepAge
        guard explained > 0 else { return }
        let ahead = inspect().sweepFence * 1_000 - SimulatedClocks.trueWall(at: time).milliseconds
        let wait = UInt64(clamping: min(ahead, explained))
        time.run(until: time.now + SimulatedTime.milliseconds(wait))
    }

    /// The largest forward jump of a wall clock among the nodes of `role`, in milliseconds.
    private func largestJump(of role: NodeRole, _ plan: [InjectedFault]) -> Int64 {
        let names = nodes.filter { $0.role == role }.map(\.name)
        var largest: Int64 = 0
        for case .clockJump(let name, let offset) in plan.map(\.kind) where names.contains(name) {
            largest = max(largest, offset)
        }
        return largest
    }

    private func stopClients(_ clients: SimulatedClients, _ sole: SoleClient) throws {
        clients.stop()
        sole.stop()
        let end = time.now + SimulatedTime.milliseconds(Timeout.clients)
        let areAllDone = { clients.runningCount == 0 && !sole.isRunning }
        guard time.run(until: end, isDone: areAllDone) else {
            throw CheckFailure(text: "liveness: a client hangs")
        }
        try readAllWithRetries(clients)
        try checkLimits()
    }

    /// Reads everything. A gateway may learn a node's new address late, which fails a read if there
    /// is no other copy, so with a replication factor of 1 the reads are retried.
    private func readAllWithRetries(_ clients: SimulatedClients) throws {
        let hasSingleCopy = scenario.settings.replicationFactor == 1
        for _ in 0..<(hasSingleCopy ? Self.readingRounds : 1) {
            clients.finalFailure = nil
            guard awaitResult({ await clients.readAll() }) != nil else {
                throw CheckFailure(text: "liveness: reading everything hangs")
            }
            if clients.finalFailure == nil { return }
            time.run(until: time.now + SimulatedTime.milliseconds(Timeout.addressUpdate))
        }
    }

    /// Checks that a node replaces the corrupt copies that it has found itself, without a report.
    private func expectReplacements() throws {
        let replaced = runUntil(atMost: Timeout.replaced, pollingEvery: 1_000) {
            nodes.allSatisfy { $0.process?.storage?.openStore?.corruptChunks.isEmpty ?? true }
        }
        if replaced == nil {
            throw CheckFailure(
                text: "liveness: a node knows that a copy is bad, and does not replace it")
        }
    }

    /// Checks that the bad copies that readers find are replaced.
    private func readUntilGood(_ clients: SimulatedClients) throws {
        for _ in 0..<Self.readingRounds {
            monitor.badCopies = []
            guard awaitResult({ await clients.readAll() }) != nil else {
                throw CheckFailure(text: "liveness: reading everything hangs")
            }
            if monitor.badCopies.isEmpty { return }
            time.run(until: time.now + SimulatedTime.milliseconds(Timeout.repaired))
        }
        throw CheckFailure(
            text: "liveness: bad copies stay: \(monitor.badCopies.sorted().joined(separator: ", "))"
        )
    }

    /// Checks that the bad copies that no reader found are replaced once they are reported.
    private func reportUntilGood() throws {
        var bad = inspect(isDeep: true).corruptCopies
        for _ in 0..<Self.readingRounds where !bad.isEmpty {
            time.perform {
                let chunkClient = nodes.compactMap { $0.process?.chunks }.first
                for copy in bad {
                    chunkClient?.report(
                        badCopyOf: copy.chunk, on: copy.node, goodSources: copy.others)
                }
            }
            time.run(until: time.now + SimulatedTime.milliseconds(Timeout.repaired))
            bad = inspect(isDeep: true).corruptCopies
        }
        if let copy = bad.first {
            throw CheckFailure(
                text: "liveness: a bad copy stays: chunk \(copy.chunk) on \(copy.node)")
        }
    }

    private func verify(_ clients: SimulatedClients, _ sole: SoleClient) throws {
        guard awaitResult({ await clients.readAll() }) != nil,
            awaitResult({ await sole.readAll() }) != nil
        else { throw CheckFailure(text: "liveness: reading everything hangs") }
        let violations: [String]
        do {
            violations = try LinearizabilityChecker().check(clients.history).map { "\($0)" }
        } catch {
            throw CheckFailure(text: "no verdict: \(error)")
        }
        if let problem = (clients.problems + sole.problems + violations).first {
            throw CheckFailure(text: problem)
        }
        if let failed = clients.finalFailure ?? sole.finalFailure {
            throw CheckFailure(text: "liveness: \(failed)")
        }
        try checkLimits()
    }

    private func rot() {
        let stores = expectedNodes.filter { $0.role == .storage }
        stores.randomElement(using: &time.random)?.rot(pages: Self.rottenPages, using: &time.random)
    }

    /// Runs until every copy is on its replica nodes, and no stray or unreferenced chunk remains.
    ///
    /// - Returns: Milliseconds it took.
    private func settle(_ keys: AccessKeyWorkload) throws -> UInt64 {
        let operatorClient = OperatorClient(nodes: expectedNodes)
        var last = inspect()
        let settled = runUntil(atMost: Timeout.settled, pollingEvery: 5_000) {
            last = inspect()
            if scenario.clients.undoes { monitor.everReferenced.formUnion(last.referenced) }
            return last.isSettled && keys.difference == nil
                && operatorClient.avoidedNodeProblem == nil
                || !last.violations.isEmpty || !last.lostChunks.isEmpty
        }
        try checkLimits()
        if let interval = scenario.settings.checkSchedule?.scrubInterval, settled != nil {
            // This check comes only after settling, since an inspection that reads a bad copy
            // triggers its repair.
            let soon = SimulatedTime.milliseconds(3 * interval.wholeMilliseconds)
            time.run(until: time.now + soon)
            // Readers may have found the earlier corruption. Only the scrub can find this one.
            rot()
            time.run(until: time.now + soon)
            // Allow for a log entry that is in flight.
            _ = runUntil(atMost: Timeout.addressUpdate, pollingEvery: 100) { inspect().isSettled }
        }
        // The deep inspection also reads every copy.
        last = inspect(isDeep: true)
        if let violation = last.violations.first ?? last.lostChunks.min() {
            throw CheckFailure(text: violation)
        }
        guard let settled, last.isSettled || scenario.settings.checkSchedule == nil else {
            throw CheckFailure(
                text: "liveness: not settled: "
                    + (last.unsettled.prefix(8)
                    + [keys.difference, operatorClient.avoidedNodeProblem, laggards].compactMap {
                        $0
                    })
                    .joined(separator: "; "))
        }
        return settled
    }
}
