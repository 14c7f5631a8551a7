import Core

/// Decides which entries of `DATA_PATHS` run a storage node (decision 50). Pure: each step takes
/// what the ``DiskSupervisor`` has observed, and returns what it is to do. Times are monotonic
/// milliseconds.
struct DiskMachine: Sendable {
    typealias RunID = Int

    /// Why a storage node has ended.
    struct Failure: Equatable, Sendable {
        var text: String
        /// The cluster has removed the node.
        var isRemoved: Bool = false
        /// Another start would fail in the same way.
        var needsOperator: Bool = false
    }

    /// A storage node that was started, and is not known to have ended.
    struct RunState: Sendable {
        /// `nil` until a blank disk has its identity.
        var node: NodeID?
        /// `nil` before the node runs.
        var identity: NodeIdentity?
        /// The cluster that it has contact with.
        var cluster: ClusterID?
        /// `nil` once it is ready.
        var unreadiness: String?
        /// Why its disk must be taken out although it still runs.
        var fault: DiskProblem?
        /// Set once it has closed its files.
        var end: Failure?
    }

    struct Observation: Sendable {
        var now: UInt64
        var runs: [RunID: RunState] = [:]
        /// The inspections that have finished since the last step, by entry.
        var inspections: [Int: DiskFacts.Inspection] = [:]
    }

    enum Action: Equatable, Sendable {
        case inspect(entry: Int)
        case start(RunID, DiskFacts)
        /// Ends its heartbeats and calls, without waiting for its disk.
        case disconnect(RunID)
        case probe(RunID)
        /// It has ended, and need not be observed any more.
        case forget(RunID)
        case announce(entry: Int, Announcement)
    }

    enum Announcement: Equatable, Sendable { case inService, outOfService(DiskProblem), removed }

    struct Run: Sendable {
        let id: RunID
        var facts: DiskFacts
        let startedAt: UInt64
        var node: NodeID?
    }

    /// One entry of `DATA_PATHS`.
    struct Entry: Sendable {
        fileprivate(set) var run: Run?
        /// Its current run has been ready.
        fileprivate(set) var isServing: Bool = false
        fileprivate(set) var problem: DiskProblem?
        fileprivate(set) var isRemoved: Bool = false
        fileprivate(set) var needsOperator: Bool = false
        fileprivate var retries: DiskRetries = DiskRetries()
        /// At most one at a time, so that a hung disk does not collect threads. The first is that
        /// of the survey.
        fileprivate var isInspecting: Bool = true
        fileprivate var probeAt: UInt64 = 0
    }

    /// How long a starting disk may lag behind the others before the process goes on without it.
    static let lagMilliseconds: UInt64 = 15_000

    private(set) var entries: [Entry]
    private let rules: DiskRules
    /// The disks that were usable at the start.
    private let surveyed: [DiskFacts]
    /// Taken out, and still waiting for their disks. At most one for each identity.
    private var abandoned: [Run] = []
    /// When a disk first had contact with the cluster.
    private var contactAt: UInt64?
    private var cluster: ClusterID?
    private var lastRun: RunID = 0
    private var now: UInt64 = 0
    private var actions: [Action] = []

    init(entryCount: Int, rules: DiskRules, surveyed: [DiskFacts]) {
        entries = Array(repeating: Entry(), count: entryCount)
        self.rules = rules
        self.surveyed = surveyed
    }

    mutating func step(_ seen: Observation) -> [Action] {
        now = seen.now
        for run in abandoned where seen.runs[run.id]?.end != nil { actions.append(.forget(run.id)) }
        abandoned.removeAll { seen.runs[$0.id]?.end != nil }
        for index in entries.indices {
            guard let run = entries[index].run, let state = seen.runs[run.id] else { continue }
            entries[index].run?.node = state.node
            // A disk that was blank at its inspection has an identity by now.
            entries[index].run?.facts.identity = state.identity ?? run.facts.identity
        }
        for index in entries.indices {
            if let run = entries[index].run {
                if let state = seen.runs[run.id] { watch(run, state, at: index) }
            } else if let inspection = seen.inspections[index] {
                entries[index].isInspecting = false
                consider(inspection, at: index)
            } else if !entries[index].isInspecting {
                entries[index].isInspecting = true
                actions.append(.inspect(entry: index))
            }
        }
        return exchange(&actions, with: [])
    }

    // MARK: An entry without a node

    private mutating func consider(_ inspection: DiskFacts.Inspection, at index: Int) {
        let facts: DiskFacts
        do { facts = try inspection.get() } catch { return report(error, at: index) }
        let node: NodeID? = facts.identity?.node
        let isAllowed: Bool = entries[index].retries.allowsStart(of: node, now: now)
        if let problem = problem(with: facts) {
            // After a removal, an empty mount point is no problem, but a wrong disk is.
            if node != nil, isAllowed { entries[index].isRemoved = false }
            return report(problem, at: index)
        }
        let isHeld: Bool = abandoned.contains {
            node != nil && $0.node == node
                || ($0.facts.path, $0.facts.device) == (facts.path, facts.device)
        }
        guard isAllowed, !isHeld else { return }
        if entries[index].isRemoved {
            entries[index].isRemoved = false
            entries[index].problem = nil
        }
        lastRun += 1
        entries[index].run = Run(id: lastRun, facts: facts, startedAt: now, node: node)
        actions.append(.start(lastRun, facts))
    }

    private func problem(with facts: DiskFacts) -> DiskProblem? {
        let others: [DiskFacts] = entries.compactMap(\.run?.facts)
        let expected: ClusterID? = cluster ?? surveyed.lazy.compactMap(\.identity?.cluster).first
        return rules.mountProblem(of: facts, among: others + surveyed)
            ?? rules.clusterProblem(of: facts, in: expected)
            ?? others.compactMap { rules.conflict($0, facts) }.first
    }

    private mutating func report(_ problem: DiskProblem, at index: Int) {
        guard entries[index].problem != problem, !entries[index].isRemoved else { return }
        entries[index].problem = problem
        actions.append(.announce(entry: index, .outOfService(problem)))
    }

    // MARK: An entry with a node

    private mutating func watch(_ run: Run, _ state: RunState, at index: Int) {
        if let failure = state.end {
            actions.append(.forget(run.id))
            return takeOut(run, at: index, for: failure)
        }
        if let fault = state.fault ?? rules.clusterProblem(of: run.facts, in: cluster) {
            abandoned.append(run)
            takeOut(run, at: index, for: Failure(text: fault.description))
            return actions.append(.disconnect(run.id))
        }
        if now >= entries[index].probeAt {
            entries[index].probeAt = now + DiskProbe.pause.wholeMilliseconds
            actions.append(.probe(run.id))
        }
        guard !entries[index].isServing else { return }
        if cluster == nil, let found = state.cluster {
            cluster = found
            contactAt = now
        }
        guard let reason = state.unreadiness else {
            entries[index].isServing = true
            entries[index].problem = nil
            return actions.append(.announce(entry: index, .inService))
        }
        if let contactAt, now >= max(contactAt, run.startedAt) + Self.lagMilliseconds {
            report(DiskProblem(reason), at: index)
        }
    }

    private mutating func takeOut(_ run: Run, at index: Int, for failure: Failure) {
        let end: DiskRetries.End = entries[index].isServing ? .failedInService : .failedToStart
        entries[index].retries.note(failure.isRemoved ? .removed : end, of: run.node, now: now)
        entries[index].needsOperator = failure.needsOperator
        entries[index].run = nil
        entries[index].isServing = false
        entries[index].isRemoved = failure.isRemoved
        guard !failure.isRemoved else {
            entries[index].problem = DiskProblem(failure.text)
            return actions.append(.announce(entry: index, .removed))
        }
        let advice: String =
            ". It failed \(DiskRetries.failuresMax) times within an hour: replace it, or restart "
            + "the process to use it again"
        report(
            DiskProblem(failure.text + (entries[index].retries.isExhausted ? advice : "")),
            at: index)
    }
}
