import ClusterView
import Core
import Logging
import NodeConfiguration
import ServiceLifecycle

/// Observes the disks of `DATA_PATHS` and their storage nodes for a ``DiskMachine``, and performs
/// its actions.
actor DiskSupervisor: Service {
    private static let pause: Duration = .seconds(1)
    private static let shortPause: Duration = .milliseconds(50)
    /// Leaves the other roles of an `all` node their part of ``NodeService/gracefulStopMax``.
    private static let stopMilliseconds: UInt64 = 15_000

    private let disks: DiskSet
    private var machine: DiskMachine
    private var runs: [DiskMachine.RunID: DiskRun] = [:]
    private var inspections: [Int: BlockingCall<DiskFacts.Inspection>] = [:]

    init(disks: DiskSet) {
        self.disks = disks
        machine = DiskMachine(
            entryCount: disks.all.count, rules: disks.survey.rules, surveyed: disks.survey.usable)
    }

    private var now: UInt64 { disks.host.clocks.monotonic.milliseconds }
    private var logger: Logger { disks.host.logger }

    /// - Throws: ``NoDiskLeft``, unless the process has other roles.
    func run() async throws {
        for note in DiskRules.sharingNotes(disks.survey.usable) { logger.warning("\(note)") }
        let surveyed = zip(0..., disks.survey.disks.map(\.inspection))
        await step(.init(now: now, inspections: Dictionary(uniqueKeysWithValues: surveyed)))
        let clocks: any Clocks = disks.host.clocks
        let fastPollUntil: UInt64 = now + DiskMachine.lagMilliseconds
        while !Task.isCancelled {
            let seen: DiskMachine.Observation = await observe()
            // A node stops by itself at a graceful shutdown, which is no failure of its disk.
            if Task.isShuttingDownGracefully { break }
            await step(seen)
            if disks.shared == nil, disks.runs.isEmpty { throw noDiskLeft }
            let pause = disks.hasStarted || now > fastPollUntil ? Self.pause : Self.shortPause
            try? await cancelWhenGracefulShutdown { try await clocks.tick(every: pause) }
        }
        await stop()
    }

    private func observe() async -> DiskMachine.Observation {
        var seen: DiskMachine.Observation = DiskMachine.Observation(now: now)
        seen.inspections = inspections.compactMapValues(\.value)
        for entry in seen.inspections.keys { inspections[entry] = nil }
        let starting = Set(machine.entries.filter { !$0.isServing }.compactMap(\.run?.id))
        for (id, run) in runs {
            let parts: DiskRun.Parts? = run.parts
            seen.runs[id] = DiskMachine.RunState(
                node: run.node, identity: parts?.base.directory.identity,
                cluster: parts?.node.map.cluster,
                unreadiness: starting.contains(id) ? await run.unreadiness() : nil,
                fault: run.fault(now: now), end: run.result.map(Self.failure))
        }
        return seen
    }

    private static func failure(_ result: Result<Void, any Error>) -> DiskMachine.Failure {
        guard case .failure(let error) = result else {
            return DiskMachine.Failure(text: "its storage node stopped")
        }
        let cause: any Error = (error as? ExplainedError)?.cause ?? error
        return DiskMachine.Failure(
            text: "\(error)", isRemoved: (cause as? HeartbeatRefused)?.isFinal == true,
            needsOperator: !(cause is DiskProblem) && ExitReason(cause).kind == .configuration)
    }

    private func step(_ seen: DiskMachine.Observation) async {
        let actions: [DiskMachine.Action] = machine.step(seen)
        for case .start(let id, let facts) in actions { runs[id] = DiskRun(facts, now: seen.now) }
        // A storage node looks at all disks when it starts, so they are published first.
        disks.replace(
            with: zip(disks.all, machine.entries).map { disk, entry in
                DiskSet.Disk(
                    path: disk.path, run: entry.run.flatMap { runs[$0.id] },
                    isServing: entry.isServing, problem: entry.problem, isRemoved: entry.isRemoved)
            })
        for action in actions { await perform(action) }
    }

    private func perform(_ action: DiskMachine.Action) async {
        switch action {
        case .inspect(let entry):
            let path: String = disks.all[entry].path
            inspections[entry] = BlockingCall { DiskFacts.inspect(path) }
        case .start(let id, _): runs[id]?.start(in: disks)
        case .disconnect(let id): await runs[id]?.disconnect()
        case .probe(let id): runs[id]?.probe()
        case .forget(let id): runs[id] = nil
        case .announce(let entry, .inService):
            disks.all[entry].run?.parts?.base.logger.notice("disk in service")
        case .announce(let entry, .outOfService(let problem)):
            logger.error(
                "disk out of service",
                metadata: ["disk": "\(disks.all[entry].path)", "reason": "\(problem)"])
        case .announce(let entry, .removed):
            logger.notice(
                "disk removed from the cluster: it can be unmounted",
                metadata: ["disk": "\(disks.all[entry].path)"])
        }
    }

    private var noDiskLeft: NoDiskLeft {
        NoDiskLeft(
            problems: disks.all.compactMap { disk in disk.problem.map { "disk \(disk.path): \($0)" }
            },
            needsOperator: machine.entries.allSatisfy(\.needsOperator))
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
}
