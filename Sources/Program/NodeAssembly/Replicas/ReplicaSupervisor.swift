import ClusterView
import Coordinator
import Core
import Logging
import Messages
import NIOCore
import NodeConfiguration
import NodeSettings
import ServiceLifecycle

/// Observes the catalogue replicas of an `all` node with `DATA_PATHS` for a ``ReplicaMachine``, and
/// performs its actions.
actor ReplicaSupervisor: Service {
    private static let pause: Duration = .seconds(1)
    private static let shortPause: Duration = .milliseconds(100)
    private static let stopMilliseconds: UInt64 = 8_000

    private let site: ReplicaSite
    private var first: NodeBase?
    private var machine: ReplicaMachine
    /// Both by path.
    private var runs: [String: ReplicaRun] = [:]
    private var errors: [String: any Error] = [:]
    private var jobs: [ReplicaMachine.Job: BlockingCall<ReplicaMachine.Outcome>] = [:]

    init(_ site: ReplicaSite, first: NodeBase?) {
        self.site = site
        self.first = first
        machine = ReplicaMachine(
            site.setup, found: site.disks.survey.replicas,
            running: first.map { ($0.directory.path, site.node.dataPath) },
            newPath: { AllInOneLayout(path: $0).newReplicaPath() })
    }

    private var now: UInt64 { site.host.clocks.monotonic.milliseconds }
    private var logger: Logger { site.disks.host.logger }
    private var clusterID: ClusterID? {
        site.shared.directories[.gateway]?.identity.cluster
            ?? site.disks.survey.replicas.first?.identity?.cluster
    }

    func run() async throws {
        if let base = first.take() {
            start(.open(base), at: base.directory.path, in: site.node.dataPath)
        }
        do {
            while !Task.isCancelled {
                let seen: ReplicaMachine.Observation = await observe()
                // A replica stops by itself at a graceful shutdown, which is no failure.
                if Task.isShuttingDownGracefully { break }
                for action in machine.step(seen) { try await perform(action) }
                publish()
                try? await cancelWhenGracefulShutdown { [clocks = site.host.clocks] in
                    try await clocks.tick(every: Self.pause)
                }
            }
        } catch {
            for run in runs.values { await run.disconnect() }
            throw error
        }
        let end: UInt64 = now + Self.stopMilliseconds
        while machine.slots.contains(where: { $1.isRunning && runs[$0]?.result == nil }), now < end,
            (try? await site.host.clocks.sleep(for: Self.shortPause)) != nil
        {}
        for run in runs.values where run.result == nil { await run.disconnect() }
    }

    // MARK: Observing

    private func observe() async -> ReplicaMachine.Observation {
        var seen = ReplicaMachine.Observation(now: now, placeCount: site.placeCount)
        seen.clusterID = clusterID
        seen.cluster = site.shared.follower.flatMap { $0.isFresh ? site.facts(of: $0.state) : nil }
        seen.haveDisksStarted = site.disks.hasStarted
        for disk in site.disks.all where disk.isServing {
            seen.servingSince[disk.path] = disk.run?.startedAt
        }
        errors = [:]
        for (path, run) in runs {
            let result: Result<Void, any Error>? = run.result
            switch result {
            case .failure(let error)?: errors[path] = error
            case .success?: break
            case nil: errors[path] = run.fault(now: now)
            }
            seen.runs[path] = ReplicaMachine.RunState(
                node: run.node, hasContact: run.coordinator?.clusterState != nil,
                voters: run.coordinator?.currentVoters, hasEnded: result != nil,
                failure: errors[path].map(Self.failure))
        }
        if errors.keys.contains(where: { machine.slots[$0]?.isRunning == true }) {
            seen.hasPeers = await !site.shared.peers().isEmpty
        }
        for (job, outcome) in jobs.compactMapValues(\.value) {
            jobs[job] = nil
            seen.outcomes.append((job, outcome))
            log(job, outcome)
        }
        return seen
    }

    private static func failure(_ error: any Error) -> ReplicaMachine.Failure {
        let kind: ReplicaMachine.Failure.Kind =
            switch error {
            case is DuplicateNode, RaftHostError.catalogue(_, .unsupportedFeatureVersion),
                RaftHostError.aheadOfLeader, is OpenedLineages.Divergence:
                .fatal
            case let refusal as HeartbeatRefused where refusal.isFinal: .removed
            case is HeartbeatRefused, is CoordinatorSuperseded: .refused
            default: .other
            }
        return ReplicaMachine.Failure(kind: kind, text: "\(error)")
    }

    private func log(_ job: ReplicaMachine.Job, _ outcome: ReplicaMachine.Outcome) {
        switch (job, outcome) {
        case (.setAside(let replica), .done):
            logger.notice(
                "a catalogue replica that a recovery did not use was set aside",
                metadata: ["path": "\(replica.setAsidePath)"])
        case (.copyNodeFiles, .failed(let error)), (.deleteNodeFiles, .failed(let error)):
            logger.warning(
                "cannot delete the secrets on a retired disk", metadata: ["error": "\(error)"])
        case (.recordRound, .failed(let error)):
            logger.warning(
                "cannot record the lineage of the catalogue replicas",
                metadata: ["error": "\(error)"])
        case (_, .failed(let error)):
            logger.warning(
                "cannot delete a removed catalogue replica", metadata: ["error": "\(error)"])
        default: break
        }
    }

    private func publish() {
        var problems: [String] = machine.problems
        let lacksReplica: Bool = machine.runningPlaces.isEmpty
        if lacksReplica {
            problems.append(
                "\(site.node.nodeName) runs without its coordinator: give it a working disk, and "
                    + "during an upgrade also restart it")
        }
        if machine.hasUnwantedVoters {
            problems.append(
                "REPLICATE_CATALOGUE=false removes no replicas: unset it, or stop the node and run "
                    + "`dstnode recover --replica` on the one to keep")
        }
        let lowRedundancy: String? = machine.lacksRedundancy ? ReplicaMachine.lowRedundancy : nil
        let superseded: [String] = machine.slots.values.filter(machine.isSuperseded).map(
            \.directory.path)
        let notes: [String] = (superseded + machine.files.setAside.values.joined()).sorted().map {
            "\($0) is a catalogue replica that a recovery did not use: delete it once you have "
                + "checked your objects, or go back to it with `dstnode recover --replica`"
        }
        site.shared.update(
            .init(
                problems: problems + [lowRedundancy].compactMap { $0 }, notes: notes,
                lacksReplica: lacksReplica, lowRedundancy: lowRedundancy))
        // The gateway needs its directory only to start, and the lock would prevent an unmount.
        if !machine.runningPlaces.contains(site.node.dataPath) {
            site.shared.directories[.gateway]?.release()
        }
    }

    // MARK: Acting

    private func start(_ source: ReplicaRun.Source, at path: String, in place: String) {
        runs[path] = ReplicaRun(source, at: path, in: place, of: site)
    }

    private func perform(_ action: ReplicaMachine.Action) async throws {
        switch action {
        case .start(let replica, let node): start(.found(node), at: replica.path, in: replica.place)
        case .create(let path, let place):
            logger.notice("adding a catalogue replica", metadata: ["disk": "\(place)"])
            let cluster: ClusterID? = site.shared.follower?.state.cluster
            start(.new(cluster, device: site.device(of: place)), at: path, in: place)
        case .disconnect(let path): await runs[path]?.disconnect()
        case .retire(let path):
            logger.notice("retiring a catalogue replica", metadata: ["path": "\(path)"])
            await runs[path]?.coordinator?.depart()
            await runs[path]?.coordinator?.sendShutdownNotice()
            await runs[path]?.disconnect()
        case .forget(let path): runs[path] = nil
        case .remove(let node): await remove(node)
        case .begin(let job): jobs[job] = BlockingCall { [site] in site.perform(job) }
        case .reportOutage(let path, let reason):
            logger.error(
                "catalogue replica out of service",
                metadata: ["path": "\(path)", "reason": "\(reason)"])
        case .exit(let path):
            guard let error = errors[path] else { preconditionFailure("it has just failed") }
            if let divergence = error as? OpenedLineages.Divergence {
                throw DiskProblem(
                    "the catalogue replicas in \(path) and \(divergence.other) have diverged: one "
                        + "is an older copy that was in use while the other was absent. Keep all "
                        + "disks, and run `dstnode recover`: it shows what each holds")
            }
            guard case RaftHostError.aheadOfLeader = error else { throw error }
            throw DiskProblem(
                "the catalogue replica in \(path) has changes that the others lack, because they "
                    + "are older copies. Keep all disks, and run `dstnode recover`: it compares "
                    + "the replicas")
        }
    }

    private func remove(_ node: NodeID) async {
        guard let client = site.shared.follower?.client() else { return }
        let command = ProtoSystemCommand.with {
            $0.id = Randomness.system.identifier(CommandID.self).data
            $0.timeMs = site.host.clocks.wall.milliseconds
            ($0.setMembership.node, $0.setMembership.membership) = (node.data, .left)
        }
        do {
            let result: ProtoSystemResult = try await client.propose(
                command, to: .system, deadline: client.now + .seconds(5))
            guard result.failure == .none else {
                throw DiskProblem(result.failure.summary(result.detail))
            }
        } catch {
            logger.warning(
                "cannot remove a replaced catalogue replica; retrying",
                metadata: ["error": "\(error)"])
        }
    }
}
