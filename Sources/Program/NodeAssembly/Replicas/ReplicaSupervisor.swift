import ClusterView
import Coordinator
import Core
import Logging
import Messages
import NIOCore
import NodeConfiguration
import NodeSettings
import ServiceLifecycle

/// Runs the catalogue replicas of an `all` node with `DATA_PATHS`: restarts those that fail, and
/// carries out the ``ReplicaPlan`` (decision 63).
actor ReplicaSupervisor: Service {
    /// One replica's directory.
    private struct Slot {
        var directory: ReplicaDirectory
        var node: NodeID?
        var run: ReplicaRun?
        /// Its run was told to end, and may be waiting for its disk.
        var isEnding: Bool = false
        var retries: DiskRetries = DiskRetries()
        /// A replica that was stopped on purpose starts again then, unless it has been removed.
        var pausedUntil: UInt64 = 0
        var problem: String?
        var erasure: BlockingCall<String?>?

        var isRunning: Bool { run != nil && !isEnding }
    }

    private static let pause: Duration = .seconds(1)
    private static let shortPause: Duration = .milliseconds(100)
    private static let retirementMilliseconds: UInt64 = 45_000
    private static let creationPauseMilliseconds: UInt64 = 30_000
    private static let stopMilliseconds: UInt64 = 8_000
    private static let lowRedundancy: String =
        "the catalogue is on fewer than three working disks: it is copied to a spare one if there is any"

    private let site: ReplicaSite
    private var first: NodeBase?
    private var slots: [String: Slot] = [:]
    /// A disk is searched for replicas whenever it comes into service.
    private var searches: [String: (diskStart: UInt64, call: BlockingCall<[ReplicaDirectory]>?)] =
        [:]
    private var createdAt: [String: UInt64] = [:]
    /// Retired disks from which the secrets have been taken.
    private var vacated: Set<String> = []
    private var lacksRedundancy: Bool = false
    private var hasUnwantedVoters: Bool = false

    init(_ site: ReplicaSite, first: NodeBase?) { (self.site, self.first) = (site, first) }

    private var now: UInt64 { site.host.clocks.monotonic.milliseconds }
    private var logger: Logger { site.disks.host.logger }
    private var incarnation: UInt64 { slots.values.compactMap(\.directory.incarnation).max() ?? 0 }

    func run() async throws {
        for found in site.disks.survey.replicas { add(found) }
        if let base = first.take() {
            start(.open(base), at: base.directory.path, in: site.node.dataPath)
        }
        do {
            while !Task.isCancelled, !Task.isShuttingDownGracefully {
                try await round()
                try? await cancelWhenGracefulShutdown { [clocks = site.host.clocks] in
                    try await clocks.tick(every: Self.pause)
                }
            }
        } catch {
            for slot in slots.values { await slot.run?.disconnect() }
            throw error
        }
        let end: UInt64 = now + Self.stopMilliseconds
        while slots.values.contains(where: { $0.isRunning && $0.run?.result == nil }), now < end,
            (try? await site.host.clocks.sleep(for: Self.shortPause)) != nil
        {}
        for slot in slots.values where slot.run?.result == nil { await slot.run?.disconnect() }
    }

    private func round() async throws {
        let cluster: ClusterState? = site.shared.follower.flatMap { $0.isFresh ? $0.state : nil }
        search()
        for path in slots.keys.sorted() {
            try await watch(path)
            tend(path, in: cluster)
        }
        if let cluster, cluster.featureVersion >= FeatureVersion.integrity {
            let plan: ReplicaPlan = plan(in: cluster)
            lacksRedundancy = plan.lacksRedundancy
            hasUnwantedVoters = !plan.mayGrow && plan.wantedCount > 1
            if !lacksRedundancy { vacate(in: cluster) }
            // A replica that is being opened is not in the plan yet.
            if !slots.values.contains(where: { $0.isRunning && $0.node == nil }) {
                for step in plan.steps { await perform(step, in: cluster) }
            }
        } else {
            // Also before the first heartbeat of a new node, which must not look healthy yet.
            let isUpgrading: Bool = cluster?.featureVersion ?? 0 >= FeatureVersion.firstRelease
            lacksRedundancy =
                !isUpgrading && site.node.isStandalone
                && site.node.settings[.node.replicateCatalogue]
                && site.placeCount >= ReplicaPlan.replicaCount
        }
        publish()
    }

    private func publish() {
        var problems: [String] = slots.values.compactMap { slot in
            slot.problem.map { "the catalogue replica in \(slot.directory.path): \($0)" }
        }.sorted()
        let lacksReplica: Bool = !slots.values.contains(where: \.isRunning)
        if lacksReplica {
            problems.append(
                "\(site.node.label) runs without its coordinator: give it a working disk, and "
                    + "during an upgrade also restart it")
        }
        if hasUnwantedVoters {
            problems.append(
                "REPLICATE_CATALOGUE=false removes no replicas: unset it, or stop the node and run "
                    + "`dstnode recover --replica` on the one to keep")
        }
        if lacksRedundancy { problems.append(Self.lowRedundancy) }
        site.shared.update(
            .init(
                problems: problems, lacksReplica: lacksReplica,
                lowRedundancy: lacksRedundancy ? Self.lowRedundancy : nil))
        // The gateway needs its directory only to start, and the lock would prevent an unmount.
        if !slots.values.contains(where: {
            $0.isRunning && $0.directory.place == site.node.dataPath
        }) {
            site.shared.directories[.gateway]?.release()
        }
    }

    // MARK: Directories

    private func add(_ found: ReplicaDirectory) {
        let node: NodeID? = found.identity?.node
        let isKnown: Bool = slots.values.contains {
            $0.run != nil
                && ($0.directory.path == found.path || $0.node == node
                    || !found.isAdded && !$0.directory.isAdded)
        }
        guard !isKnown, slots[found.path] == nil || slots[found.path]?.node != node else { return }
        // Its disk may have been mounted elsewhere.
        slots = slots.filter { node == nil || $0.value.node != node }
        slots[found.path] = Slot(directory: found, node: node)
    }

    private func search() {
        for disk in site.disks.all where disk.isServing {
            guard let run = disk.run else { continue }
            if searches[disk.path]?.diskStart != run.startedAt {
                searches[disk.path] = (
                    run.startedAt, BlockingCall { ReplicaDirectory.all(in: disk.path) }
                )
            }
            guard let found = searches[disk.path]?.call?.value else { continue }
            searches[disk.path]?.call = nil
            slots = slots.filter { path, slot in
                slot.run != nil || slot.directory.place != disk.path
                    || found.contains { $0.path == path }
            }
            let cluster: ClusterID? = run.parts?.base.cluster
            for replica in found where replica.identity?.cluster == cluster { add(replica) }
        }
    }

    private func start(_ source: ReplicaRun.Source, at path: String, in place: String) {
        let new = ReplicaDirectory(place: place, path: path, identity: nil, incarnation: nil)
        slots[path, default: Slot(directory: new)].run = ReplicaRun(
            source, at: path, in: place, of: site)
    }

    /// Starts or deletes a replica that does not run.
    private func tend(_ path: String, in cluster: ClusterState?) {
        guard let slot = slots[path], slot.run == nil else { return }
        if let erasure = slot.erasure {
            guard let failure = erasure.value else { return }
            slots[path] = nil
            guard let failure else { return }
            return logger.warning(
                "cannot delete a removed catalogue replica",
                metadata: ["path": "\(path)", "error": "\(failure)"])
        }
        let isRemoved: Bool =
            slot.retries.isRemoved || slot.node.flatMap { cluster?.nodes[$0] }?.membership == .left
            || slot.directory.incarnation.map { $0 < incarnation } == true
        guard isRemoved else {
            // Without a quorum, nothing can replace it.
            if cluster == nil, slot.retries.isExhausted { slots[path]?.retries = DiskRetries() }
            guard now >= slot.pausedUntil, slot.retries.allowsStart(of: slot.node, now: now) else {
                return
            }
            return start(.found(slot.node), at: path, in: slot.directory.place)
        }
        slots[path]?.problem = nil
        guard let cluster, !cluster.hold.isSet, !lacksRedundancy,
            slots.values.contains(where: {
                $0.isRunning && $0.run?.coordinator?.currentVoters != nil
            })
        else { return }
        slots[path]?.erasure = BlockingCall { [site, directory = slot.directory] in
            do { try site.erase(directory) } catch { return "\(error)" }
            return nil
        }
    }

    /// A disk may have kept the secrets after its replica was deleted.
    private func vacate(in cluster: ClusterState) {
        let current: [String] = slots.values.filter {
            $0.isRunning && $0.run?.coordinator?.currentVoters != nil
        }.map(\.directory.place)
        guard let keeper = current.first(where: { !site.isLeaving($0, in: cluster) }) else {
            return
        }
        let leaving: [String] =
            (site.node.disks.paths + [site.node.disks.cataloguePath].compactMap { $0 }).filter {
                place in
                site.isLeaving(place, in: cluster)
                    && !slots.values.contains {
                        $0.directory.place == place
                            && $0.node.flatMap { cluster.nodes[$0] }?.membership != .left
                    }
            }
        for place in leaving where !vacated.contains(place) {
            _ = BlockingCall { [site, logger] in
                do { try site.moveNodeFiles(from: place, to: keeper) } catch {
                    logger.warning(
                        "cannot delete the secrets on a retired disk",
                        metadata: ["disk": "\(place)", "error": "\(error)"])
                }
            }
        }
        vacated = Set(leaving)
    }

    // MARK: Runs

    private func watch(_ path: String) async throws {
        guard let slot = slots[path], let run = slot.run else { return }
        slots[path]?.node = run.node ?? slot.node
        if let result = run.result {
            slots[path]?.run = nil
            slots[path]?.isEnding = false
            if case .failure(let error) = result, !slot.isEnding, !Task.isShuttingDownGracefully {
                try await note(error, of: path)
            }
        } else if !slot.isEnding, let fault = run.fault(now: now) {
            slots[path]?.isEnding = true
            await run.disconnect()
            try await note(fault, of: path)
        } else if run.coordinator?.clusterState != nil {
            slots[path]?.problem = nil
        }
    }

    /// - Throws: `error`, if the process cannot or must not go on without the replica.
    private func note(_ error: any Error, of path: String) async throws {
        guard var slot = slots[path] else { return }
        let hasSibling: Bool = slots.values.contains(where: \.isRunning)
        var isRemoved: Bool = false
        switch error {
        case is DuplicateNode, RaftHostError.catalogue(_, .unknownRules),
            RaftHostError.aheadOfLeader:
            throw error
        case is HeartbeatRefused, is CoordinatorSuperseded:
            guard hasSibling else { throw error }
            isRemoved = (error as? HeartbeatRefused)?.isFinal == true
        default: if !hasSibling, await site.shared.peers().isEmpty { throw error }
        }
        let failure: DiskRetries.End = slot.problem == nil ? .failedInService : .failedToStart
        slot.retries.note(isRemoved ? .removed : failure, of: slot.node, now: now)
        if slot.problem == nil, !isRemoved {
            logger.error(
                "catalogue replica out of service",
                metadata: ["path": "\(path)", "reason": "\(error)"])
        }
        slot.problem = "\(error)"
        // Without an identity it has nothing to start from.
        slots[path] = slot.node == nil && slot.run == nil ? nil : slot
    }

    // MARK: The plan

    private func plan(in cluster: ClusterState) -> ReplicaPlan {
        let listed: [ClusterState.Node] = cluster.nodes(of: .coordinator).filter {
            $0.membership != .left
        }
        let running: [ReplicaRun] = slots.values.filter(\.isRunning).compactMap(\.run)
        var replicas: [ReplicaPlan.Replica] = running.compactMap { run in
            run.node.map {
                .init(
                    node: $0, state: run.coordinator?.currentVoters == nil ? .starting : .current,
                    isLeaving: site.isLeaving(run.place, in: cluster))
            }
        }
        var up = Set(listed.map(\.id).filter { cluster.liveness[$0]?.state == .up })
        for node in listed
        where node.machine == site.node.machine && !running.contains(where: { $0.node == node.id })
        {
            // One that has only just stopped may be back before the leader misses it.
            let isBrief: Bool = [.up, .suspect].contains(cluster.liveness[node.id]?.state)
            let isRetired: Bool = slots.values.contains {
                $0.node == node.id && $0.pausedUntil > now
            }
            replicas.append(
                .init(node: node.id, state: isBrief ? .starting : .down, isLeaving: isRetired))
            up.remove(node.id)
        }
        func joined(_ replica: ReplicaPlan.Replica) -> (Int64, NodeID) {
            (cluster.nodes[replica.node]?.joinedMilliseconds ?? .max, replica.node)
        }
        let taken: Set<String> = Set(running.map { site.disk(of: $0.place) })
        let searched: [String] = site.workingDisks(in: cluster).filter {
            searches[$0] != nil && searches[$0]?.call == nil
        }
        // Nothing watches a separate `DATA_PATH`, so it gets one try for each start.
        let own: [String] = [site.ownPlace?.path].compactMap { $0 }.filter { place in
            createdAt[place] == nil && !site.disks.survey.replicas.contains { $0.place == place }
        }
        let spare: [String] = (own + searched).filter { disk in
            !taken.contains(disk)
                && createdAt[disk].map { now >= $0 + Self.creationPauseMilliseconds } != false
                && slots.values.count { $0.directory.place == disk && $0.problem != nil } < 2
        }
        let others = listed.filter { $0.machine != site.node.machine && $0.isMember }
        return ReplicaPlan(
            replicas: replicas.sorted { joined($0) < joined($1) },
            voters: running.lazy.compactMap { $0.coordinator?.currentVoters }.first, up: up,
            machineCount: Set(others.map(\.address) + ["\(site.node.advertiseAddress)"]).count,
            placeCount: site.placeCount, sparePlaces: site.disks.hasStarted ? spare : [],
            mayGrow: site.node.settings[.node.replicateCatalogue])
    }

    private func perform(_ step: ReplicaPlan.Step, in cluster: ClusterState) async {
        switch step {
        case .create(let place):
            guard let id = cluster.cluster,
                let device = site.device(of: place)
            else { return }
            createdAt[place] = now
            logger.notice("adding a catalogue replica", metadata: ["disk": "\(place)"])
            start(
                .new(id, device: device), at: AllInOneLayout(path: place).newReplicaPath(),
                in: place)
        case .stop(let node):
            guard let run = slots.values.first(where: { $0.isRunning && $0.node == node })?.run
            else { return }
            logger.notice("retiring a catalogue replica", metadata: ["path": "\(run.path)"])
            slots[run.path]?.isEnding = true
            slots[run.path]?.pausedUntil =
                site.host.clocks.monotonic.milliseconds + Self.retirementMilliseconds
            await run.coordinator?.depart()
            await run.coordinator?.sayGoodbye()
            await run.disconnect()
        case .remove(let node): await remove(node)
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
