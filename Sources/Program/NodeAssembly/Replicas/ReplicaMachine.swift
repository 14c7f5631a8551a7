import Core

/// Decides which catalogue replicas of an `all` node with `DATA_PATHS` run, and carries out the
/// ``ReplicaPlan`` (decision 63). Pure: each step takes what the ``ReplicaSupervisor`` has
/// observed, and returns what it is to do. A crash may lose all of its state. Times are monotonic
/// milliseconds.
struct ReplicaMachine: Sendable {
    /// One replica's directory.
    struct Slot: Sendable {
        var directory: ReplicaDirectory
        var node: NodeID?
        /// `nil` unless it was started, and is not known to have ended.
        var run: RunState?
        /// Its run was told to end, and may be waiting for its disk.
        var isEnding: Bool = false
        var retries: DiskRetries = DiskRetries()
        /// A replica that was stopped on purpose starts again then, unless it has been removed.
        var pausedUntil: UInt64 = 0
        var problem: String?
        /// It is being examined, discarded or set aside.
        var isDisposing: Bool = false

        var isRunning: Bool { run != nil && !isEnding }
        var isCurrent: Bool { isRunning && run?.voters != nil }
    }

    private static let retirementMilliseconds: UInt64 = 45_000
    private static let creationPauseMilliseconds: UInt64 = 30_000
    static let lowRedundancy: String =
        "the catalogue is on fewer than three working disks: it is copied to a spare one if there is any"

    let setup: Setup
    /// By path.
    var slots: [String: Slot] = [:]
    var files: FileState = FileState()
    var seen: Observation = Observation(now: 0, placeCount: 0)
    var actions: [Action] = []
    private(set) var lacksRedundancy: Bool = false
    private(set) var hasUnwantedVoters: Bool = false
    private var createdAt: [String: UInt64] = [:]
    /// The places that had a replica at the start.
    private let surveyed: Set<String>
    private let newPath: @Sendable (_ place: String) -> String

    /// - Parameters:
    ///   - found: At the start, those of the newest incarnation first.
    ///   - running: The path of the one that starts with the process.
    ///   - newPath: A directory name that was never used.
    init(
        _ setup: Setup, found: [ReplicaDirectory], running: (path: String, place: String)?,
        newPath: @escaping @Sendable (_ place: String) -> String
    ) {
        self.setup = setup
        self.newPath = newPath
        surveyed = Set(found.map(\.place))
        for replica in found { add(replica) }
        if let running { markStarted(running.path, in: running.place) }
    }

    var problems: [String] {
        slots.values.compactMap { slot in
            slot.problem.map { "the catalogue replica in \(slot.directory.path): \($0)" }
        }.sorted()
    }

    /// The places of the replicas that run.
    var runningPlaces: [String] { slots.values.filter(\.isRunning).map(\.directory.place) }

    /// Whether a recovery or a restore has replaced it.
    func isSuperseded(_ slot: Slot) -> Bool {
        guard let own = slot.directory.incarnation else { return false }
        return slots.values.contains { $0.directory.incarnation ?? 0 > own }
    }

    mutating func step(_ observation: Observation) -> [Action] {
        seen = observation
        for (job, outcome) in seen.outcomes { finish(job, outcome) }
        for path in slots.keys.sorted() {
            watch(path)
            if actions.last == .exit(path: path) { return exchange(&actions, with: []) }
        }
        for path in slots.keys.sorted() { startOrDispose(path) }
        if let cluster = seen.cluster {
            let plan: ReplicaPlan = plan(in: cluster)
            lacksRedundancy = plan.lacksRedundancy
            hasUnwantedVoters = !plan.mayGrow && plan.wantedCount > 1
            if !lacksRedundancy { vacate(in: cluster) }
            recordRound(in: cluster)
            // A replica that is being opened is not in the plan yet.
            if !slots.values.contains(where: { $0.isRunning && $0.node == nil }) {
                for step in plan.steps { perform(step) }
            }
        } else {
            // Before the first heartbeat of a new node, which must not look healthy yet.
            lacksRedundancy =
                setup.isStandalone && setup.mayGrow && seen.placeCount >= ReplicaPlan.replicaCount
        }
        search()
        return exchange(&actions, with: [])
    }

    mutating func add(_ found: ReplicaDirectory) {
        let node: NodeID? = found.identity?.node
        let isKnown: Bool = slots.values.contains {
            $0.run != nil
                && ($0.directory.path == found.path || $0.node == node
                    || !found.isAdded && !$0.directory.isAdded
                        && found.incarnation == $0.directory.incarnation)
        }
        guard !isKnown, slots[found.path] == nil || slots[found.path]?.node != node else { return }
        // Its disk may have been mounted elsewhere.
        slots = slots.filter { node == nil || $0.value.node != node }
        slots[found.path] = Slot(directory: found, node: node)
    }

    // MARK: Runs

    private mutating func markStarted(_ path: String, in place: String) {
        let new = ReplicaDirectory(place: place, path: path, identity: nil, incarnation: nil)
        slots[path, default: Slot(directory: new)].run = RunState()
    }

    private mutating func watch(_ path: String) {
        guard let slot = slots[path], slot.run != nil, let run = seen.runs[path] else { return }
        slots[path]?.node = run.node ?? slot.node
        slots[path]?.run = run
        if run.hasEnded {
            slots[path]?.run = nil
            slots[path]?.isEnding = false
            actions.append(.forget(path: path))
            if let failure = run.failure, !slot.isEnding { note(failure, of: path) }
            // Without an identity it has nothing to start from.
            if slots[path]?.node == nil { slots[path] = nil }
        } else if !slot.isEnding, run.failure != nil || isSuperseded(slot) {
            slots[path]?.isEnding = true
            actions.append(.disconnect(path: path))
            if let failure = run.failure { note(failure, of: path) }
        } else if run.hasContact, !slot.isEnding {
            slots[path]?.problem = nil
        }
    }

    private mutating func note(_ failure: Failure, of path: String) {
        guard var slot = slots[path] else { return }
        let hasSibling: Bool = slots.values.contains(where: \.isRunning)
        guard failure.kind != .fatal, hasSibling || failure.kind == .other && seen.hasPeers else {
            return actions.append(.exit(path: path))
        }
        let end: DiskRetries.End = slot.problem == nil ? .failedInService : .failedToStart
        slot.retries.note(failure.kind == .removed ? .removed : end, of: slot.node, now: seen.now)
        if slot.problem == nil, failure.kind != .removed {
            actions.append(.reportOutage(path: path, reason: failure.text))
        }
        slot.problem = failure.text
        slots[path] = slot
    }

    /// Starts a replica that does not run, or disposes of one that the cluster has removed.
    private mutating func startOrDispose(_ path: String) {
        guard let slot = slots[path], slot.run == nil, !slot.isDisposing else { return }
        let state: ClusterFacts.Member.State? = slot.node.flatMap {
            seen.cluster?.members[$0]?.state
        }
        guard !slot.retries.isRemoved, state != .removed, !isSuperseded(slot) else {
            slots[path]?.problem = nil
            return dispose(of: slot)
        }
        // Without a quorum, nothing can replace it.
        if seen.cluster == nil, slot.retries.isExhausted { slots[path]?.retries = DiskRetries() }
        guard seen.now >= slot.pausedUntil, slot.retries.allowsStart(of: slot.node, now: seen.now)
        else { return }
        markStarted(path, in: slot.directory.place)
        actions.append(.start(slot.directory, node: slot.node))
    }

    // MARK: The plan

    private func plan(in cluster: ClusterFacts) -> ReplicaPlan {
        let running: [Slot] = slots.sorted { $0.key < $1.key }.map(\.value).filter(\.isRunning)
        var replicas: [ReplicaPlan.Replica] = running.compactMap { slot in
            slot.run?.node.map {
                .init(
                    node: $0, state: slot.isCurrent ? .current : .starting,
                    isLeaving: cluster.leaving.contains(slot.directory.place),
                    disk: setup.disk(of: slot.directory.place))
            }
        }
        var up: Set<NodeID> = Set(cluster.members.filter { $0.value.state == .up }.keys)
        for (node, member) in cluster.members
        where member.isLocal && member.state != .removed
            && !running.contains(where: { $0.run?.node == node })
        {
            let isRetired: Bool = slots.values.contains {
                $0.node == node && $0.pausedUntil > seen.now
            }
            // A replica that has only just stopped may be back before the leader marks it down.
            replicas.append(
                .init(
                    node: node, state: member.state == .down ? .down : .starting,
                    isLeaving: isRetired))
            up.remove(node)
        }
        func joined(_ replica: ReplicaPlan.Replica) -> (Int64, NodeID) {
            (cluster.members[replica.node]?.joinedMilliseconds ?? .max, replica.node)
        }
        return ReplicaPlan(
            replicas: replicas.sorted { joined($0) < joined($1) },
            voters: running.lazy.compactMap(\.run?.voters).first, up: up,
            machineCount: cluster.machineCount, placeCount: seen.placeCount,
            sparePlaces: seen.haveDisksStarted ? sparePlaces(in: cluster) : [],
            mayGrow: setup.mayGrow)
    }

    private func sparePlaces(in cluster: ClusterFacts) -> [String] {
        let taken: Set<String> = Set(runningPlaces.map(setup.disk))
        // Nothing probes a separate `DATA_PATH`, so it gets one try for each start.
        let own: [String] = [setup.ownPlace].compactMap { $0 }.filter {
            createdAt[$0] == nil && !surveyed.contains($0)
        }
        return (own + cluster.working.filter(isSearched)).filter { place in
            !taken.contains(place) && !files.isDeletingNodeFiles(in: place)
                && createdAt[place].map { seen.now >= $0 + Self.creationPauseMilliseconds } != false
                && slots.values.count { $0.directory.place == place && $0.problem != nil } < 2
        }
    }

    private mutating func perform(_ step: ReplicaPlan.Step) {
        switch step {
        case .create(let place):
            let path: String = newPath(place)
            createdAt[place] = seen.now
            markStarted(path, in: place)
            actions.append(.create(path: path, place: place))
        case .stop(let node):
            guard let path = slots.first(where: { $1.isRunning && $1.node == node })?.key else {
                return
            }
            slots[path]?.isEnding = true
            slots[path]?.pausedUntil = seen.now + Self.retirementMilliseconds
            actions.append(.retire(path: path))
        case .remove(let node): actions.append(.remove(node))
        }
    }
}
