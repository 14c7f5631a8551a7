import Coordinator
import Core
import Messages

/// Checks a simulated cluster's safety invariants as events happen: only one cluster forms, each
/// term has one leader, and every node belongs to that cluster. It also holds the state that the
/// other checkers share, and they report their violations to it.
///
/// `@unchecked Sendable`: confined to the simulation's thread.
final class ClusterMonitor: @unchecked Sendable {
    /// The first violation of an invariant.
    private(set) var violation: String?
    private var cluster: (id: ClusterID, node: String)?
    var isFormed: Bool { cluster != nil }
    /// Copies that were missing at the last inspection, and at how many inspections in a row.
    private var gaps: [String: Int] = [:]
    private static let inspectionsMax = 4
    private var leaders: [RangeID: [UInt64: String]] = [:]
    /// By term: the last entry that its leader has applied while it led.
    private var appliedByLeaders: [RangeID: [UInt64: UInt64]] = [:]
    /// By coordinator: the last entry of each range that it has applied since it started.
    fileprivate(set) var applied: [String: [RangeID: UInt64]] = [:]
    /// Nodes whose copies may be corrupt or missing: corruption is detected only on a read, and a
    /// node silently drops a copy that it finds corrupt at startup.
    var corruptedNodes: Set<String> = []
    /// Nodes that are permanently gone, and spare coordinators that have not been started.
    var lost: Set<String> = []
    var checksLeaders = true
    /// Whether a fault has set a wall clock far ahead or behind.
    var hadWrongClock = false
    /// Chunks that were referenced at some inspection.
    var everReferenced: Set<ChunkID> = []
    /// For each chunk, the nodes that have acknowledged it as durable.
    private var acknowledged: [ChunkID: Set<NodeID>] = [:]
    private var acknowledgedSlots: [ChunkID: Set<Int>] = [:]
    private let quorum: Int
    /// By name.
    var targets: [String: SimulatedTarget] = [:]
    var fragments = FragmentHistory()
    /// The ids and times of commands that gateways gave up on, and that may still be applied.
    var uncertainCommands: [BucketID: [ProtoRangeCommand]] = [:]
    /// Copies that readers have found missing or corrupt since the set was last cleared.
    var badCopies: Set<String> = []
    /// Copies that their own node has reported to a reader as missing or corrupt.
    var confirmedBadCopies: Set<String> = []

    init(_ settings: ClusterSimulation.Settings) { quorum = settings.replicationFactorMin / 2 + 1 }

    func acknowledged(_ chunk: ChunkID, slot: Int?, by node: NodeID) {
        acknowledged[chunk, default: []].insert(node)
        guard let slot else { return }
        acknowledgedSlots[chunk, default: []].insert(slot)
        fragments.count(.written)
    }

    /// Checks that a chunk has its write quorum, just before a gateway commits a reference to it.
    func checkWriteQuorum(_ chunk: ChunkID) {
        let count = acknowledged[chunk]?.count ?? 0
        if let profile = chunk.profile {
            let slots = min(count, acknowledgedSlots[chunk]?.count ?? 0)
            if slots <= profile.dataCount || slots < profile.width - 1 {
                note("chunk \(chunk) is committed with \(slots) acknowledged slots of \(profile)")
            }
        } else if count < quorum {
            note("chunk \(chunk) is named, and \(count) nodes have acknowledged it")
        }
    }

    func joined(_ id: ClusterID, _ node: String) {
        guard let cluster else {
            cluster = (id, node)
            return
        }
        if cluster.id != id {
            note("two clusters formed: \(cluster.node) is in \(cluster.id), \(node) in \(id)")
        }
    }

    /// Checks that `node` is the range's only leader in `term`, and has applied all that earlier
    /// leaders had.
    ///
    /// - Parameter applied: `nil` if it has applied nothing since it started, so that its position
    ///   is unknown.
    func checkLeader(_ range: RangeID, term: UInt64, applied: UInt64?, _ node: String) {
        guard checksLeaders else { return }
        if let other = leaders[range]?[term], other != node {
            note("\(other) and \(node) both led \(range) in term \(term)")
        }
        leaders[range, default: [:]][term] = node
        guard let applied else { return }
        let before = appliedByLeaders[range]?.filter { $0.key < term }.values.max() ?? 0
        if applied < before {
            note("\(node) answers for \(range) at entry \(applied), a former leader at \(before)")
        }
        appliedByLeaders[range, default: [:]][term] = applied
    }

    func lastApplied(byLeadersOf range: RangeID) -> UInt64 {
        appliedByLeaders[range]?.values.max() ?? 0
    }

    /// Reports a copy that is missing at several inspections in a row. A single inspection may have
    /// used a stale map.
    func recordGaps(_ gaps: Set<String>) {
        self.gaps = Dictionary(uniqueKeysWithValues: gaps.map { ($0, (self.gaps[$0] ?? 0) + 1) })
        if let gap = self.gaps.filter({ $0.value >= Self.inspectionsMax }).keys.min() { note(gap) }
    }

    func failed(_ text: String) { note(text) }

    private func note(_ text: String) { violation = violation ?? text }
}

extension ClusterSimulation.Settings {
    /// The copies that are guaranteed throughout a run in which the factor changes.
    var replicationFactorMin: Int { min(replicationFactor, raisedReplicationFactor ?? .max) }
}

/// Forwards a coordinator's consensus events, and reports its leadership to the ``ClusterMonitor``.
///
/// `@unchecked Sendable`: confined to the simulation's thread.
final class ElectionObserver: ConsensusObserver, @unchecked Sendable {
    private let observer: any ConsensusObserver
    private let monitor: ClusterMonitor
    private let node: String
    private var appliedIndices: [RangeID: UInt64] = [:]
    private var ledTerms: [RangeID: UInt64] = [:]

    init(_ observer: any ConsensusObserver, _ monitor: ClusterMonitor, _ node: String) {
        self.observer = observer
        self.monitor = monitor
        self.node = node
        monitor.applied[node] = nil
    }

    func applied(_ range: RangeID, index: UInt64) {
        appliedIndices[range] = index
        monitor.applied[node] = appliedIndices
        reportLeadership(of: range)
        observer.applied(range, index: index)
    }

    func leadershipChanged(_ range: RangeID, isLeader: Bool, term: UInt64) {
        ledTerms[range] = isLeader ? term : nil
        reportLeadership(of: range)
        observer.leadershipChanged(range, isLeader: isLeader, term: term)
    }

    private func reportLeadership(of range: RangeID) {
        guard let term = ledTerms[range] else { return }
        monitor.checkLeader(range, term: term, applied: appliedIndices[range], node)
    }
}
