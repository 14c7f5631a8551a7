import ClusterView
import Core
import Logging
import NodeConfiguration
import ServiceLifecycle

/// Starts a storage node on each usable disk, takes failed disks out of service, and watches their
/// paths for a disk that returns or replaces them (decision 50).
actor DiskSupervisor: Service {
    /// What only the supervisor knows of an entry of `DATA_PATHS`.
    private struct Slot {
        var retries = DiskRetries()
        /// At most one, so that a hung disk does not collect threads.
        var inspection: BlockingCall<DiskFacts.Inspection>?
        var probeAt: UInt64 = 0
        var needsOperator = false
    }

    private static let pause = Duration.seconds(1)
    private static let shortPause = Duration.milliseconds(50)
    /// How long a starting disk may lag behind the others before the process goes on without it.
    private static let lagMilliseconds: UInt64 = 15_000
    /// Leaves the other roles of an `all` node their part of ``NodeService/gracefulStopMax``.
    private static let stopMilliseconds: UInt64 = 15_000

    private let disks: DiskSet
    private var slots: [Slot]
    /// Taken out, and still waiting for their disks. At most one for each identity.
    private var abandoned: [DiskRun] = []
    /// When a disk first had contact with the cluster.
    private var contactAt: UInt64?
    private var cluster: ClusterID?

    init(disks: DiskSet) {
        self.disks = disks
        slots = disks.all.map { _ in Slot() }
    }

    private var now: UInt64 { disks.host.clocks.monotonic.milliseconds }
    private var logger: Logger { disks.host.logger }
    private var rules: DiskRules { disks.survey.rules }

    /// - Throws: ``NoDiskLeft``, unless the process has other roles.
    func run() async throws {
        for note in DiskRules.sharingNotes(disks.survey.usable) { logger.warning("\(note)") }
        for (index, disk) in disks.survey.disks.enumerated() {
            consider(disk.inspection, at: index)
        }
        let clocks = disks.host.clocks
        let hurryUntil = now + Self.lagMilliseconds
        while !Task.isCancelled, !Task.isShuttingDownGracefully {
            abandoned.removeAll { $0.result != nil }
            for (index, disk) in disks.all.enumerated() {
                if let run = disk.run { await watch(run, at: index) } else { inspect(index) }
            }
            if disks.shared == nil, disks.runs.isEmpty { throw noDiskLeft }
            let pause = disks.hasStarted || now > hurryUntil ? Self.pause : Self.shortPause
            try? await cancelWhenGracefulShutdown { try await clocks.tick(every: pause) }
        }
        await stop()
    }

    private var noDiskLeft: NoDiskLeft {
        NoDiskLeft(
            problems: disks.all.compactMap { disk in disk.problem.map { "disk \(disk.path): \($0)" }
            },
            needsOperator: slots.allSatisfy(\.needsOperator))
    }

    private func stop() async {
        let end = now + Self.stopMilliseconds
        while disks.runs.contains(where: { $0.result == nil }), now < end, !Task.isCancelled {
            try? await disks.host.clocks.sleep(for: Self.shortPause)
        }
        for run in disks.runs where run.result == nil {
            logger.warning(
                "stopping without closing a disk", metadata: ["disk": "\(run.facts.path)"])
            await run.disconnect()
        }
    }

    // MARK: A path without a node

    private func inspect(_ index: Int) {
        guard let call = slots[index].inspection else {
            let path = disks.all[index].path
            slots[index].inspection = BlockingCall { DiskFacts.inspect(path) }
            return
        }
        guard let inspection = call.value else { return }
        slots[index].inspection = nil
        consider(inspection, at: index)
    }

    private func consider(_ inspection: DiskFacts.Inspection, at index: Int) {
        let facts: DiskFacts
        do { facts = try inspection.get() } catch { return report(error, at: index) }
        let node = facts.identity?.node
        let isAllowed = slots[index].retries.allowsStart(of: node, now: now)
        if let problem = problem(with: facts) {
            // After a removal, an empty mount point is no problem, but a wrong disk is.
            if node != nil, isAllowed { disks.update(index) { $0.isRemoved = false } }
            return report(problem, at: index)
        }
        let isHeld = abandoned.contains {
            node != nil && $0.node == node
                || ($0.facts.path, $0.facts.device) == (facts.path, facts.device)
        }
        guard isAllowed, !isHeld else { return }
        let run = DiskRun(facts, now: now)
        disks.update(index) { disk in
            if disk.isRemoved { (disk.isRemoved, disk.problem) = (false, nil) }
            disk.run = run
        }
        run.start(in: disks)
    }

    private func problem(with facts: DiskFacts) -> DiskProblem? {
        // A disk that was blank at its inspection has an identity by now.
        let others = disks.runs.map { run in
            var other = run.facts
            other.identity = run.parts?.base.directory.identity ?? other.identity
            return other
        }
        return rules.mountProblem(of: facts, among: others + disks.survey.usable)
            ?? rules.clusterProblem(of: facts, in: cluster)
            ?? others.compactMap { rules.conflict($0, facts) }.first
    }

    private func report(_ problem: DiskProblem, at index: Int) {
        let disk = disks.all[index]
        guard disk.problem != problem, !disk.isRemoved else { return }
        disks.update(index) { $0.problem = problem }
        logger.error(
            "disk out of service", metadata: ["disk": "\(disk.path)", "reason": "\(problem)"])
    }

    // MARK: A path with a node

    private func watch(_ run: DiskRun, at index: Int) async {
        if let result = run.result {
            // A node stops by itself at a graceful shutdown.
            guard !Task.isShuttingDownGracefully else { return }
            if case .failure(let error) = result { return takeOut(run, at: index, for: error) }
            return takeOut(run, at: index, for: DiskProblem("its storage node stopped"))
        }
        if let fault = run.fault(now: now) ?? rules.clusterProblem(of: run.facts, in: cluster) {
            abandoned.append(run)
            takeOut(run, at: index, for: fault)
            return await run.disconnect()
        }
        if now >= slots[index].probeAt {
            slots[index].probeAt = now + DiskProbe.pause.wholeMilliseconds
            run.probe()
        }
        if !disks.all[index].isServing { await watchStart(of: run, at: index) }
    }

    private func watchStart(of run: DiskRun, at index: Int) async {
        if cluster == nil, let found = run.parts?.node.map.cluster {
            (cluster, contactAt) = (found, now)
        }
        guard let reason = await run.unreadiness() else {
            disks.update(index) { ($0.isServing, $0.problem) = (true, nil) }
            run.parts?.base.logger.notice("disk in service")
            return
        }
        guard let contactAt, now >= max(contactAt, run.startedAt) + Self.lagMilliseconds else {
            return
        }
        report(DiskProblem(reason), at: index)
    }

    private func takeOut(_ run: DiskRun, at index: Int, for error: any Error) {
        let isRemoved = (error as? HeartbeatRefused)?.isFinal == true
        let failure: DiskRetries.End =
            disks.all[index].isServing ? .failedInService : .failedToStart
        slots[index].retries.note(isRemoved ? .removed : failure, of: run.node, now: now)
        slots[index].needsOperator = !(error is DiskProblem) && ExitReason(error).kind == .setUp
        disks.update(index) { disk in
            (disk.run, disk.isServing, disk.isRemoved) = (nil, false, isRemoved)
            if isRemoved { disk.problem = DiskProblem("\(error)") }
        }
        if isRemoved {
            return logger.notice(
                "disk removed from the cluster: it can be unmounted",
                metadata: ["disk": "\(run.facts.path)"])
        }
        let advice =
            ". It failed \(DiskRetries.failuresMax) times within an hour: replace it, or restart "
            + "the process to use it again"
        report(
            DiskProblem("\(error)" + (slots[index].retries.isExhausted ? advice : "")), at: index)
    }
}
