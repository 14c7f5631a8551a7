import Coordinator
import Core

/// What must never happen in a cluster, noticed as it happens: a second cluster, two leaders of one
/// term, a node of another cluster.
///
/// `@unchecked Sendable`: confined to the world's thread.
final class ClusterWatch: @unchecked Sendable {
    /// The first promise that was broken.
    private(set) var violation: String?
    private var cluster: (id: ClusterID, node: String)?
    var isFormed: Bool { cluster != nil }
    /// Copies that were missing at the last look, and at how many looks before.
    private var gaps: [String: Int] = [:]
    private static let looksMax = 4
    private var leaders: [RangeID: [UInt64: String]] = [:]
    /// By term: the last entry that its leader has applied while it led.
    private var appliedByLeaders: [RangeID: [UInt64: UInt64]] = [:]
    /// By coordinator: the last entries that it has applied since it started.
    fileprivate(set) var applied: [String: [RangeID: UInt64]] = [:]
    /// Nodes whose copies may be damaged, or gone since: rot is noticed by whoever reads, and a
    /// copy that is damaged where a node starts is dropped without anybody's knowing.
    var rotten: Set<String> = []
    /// Nodes that are gone for good, and spare coordinators that have not been started.
    var lost: Set<String> = []
    var checksLeaders = true
    /// Whether a clock was far off.
    var wasAhead = false
    /// Chunks that objects named when somebody looked.
    var named: Set<ChunkID> = []
    /// Nodes that said that a chunk is on stable storage, for each.
    private var acknowledged: [ChunkID: Set<NodeID>] = [:]
    private var acknowledgedSlots: [ChunkID: Set<Int>] = [:]
    private let quorum: Int
    /// By name.
    var targets: [String: SimulatedTarget] = [:]
    var fragments = FragmentHistory()
    /// Copies that readers found missing or corrupt, since somebody began to count.
    var badCopies: Set<String> = []
    /// Copies of which their own nodes have told a reader so.
    var admittedCopies: Set<String> = []

    init(_ settings: ClusterWorld.Settings) { quorum = settings.replicationFactorMin / 2 + 1 }

    func acknowledged(_ chunk: ChunkID, slot: Int?, by node: NodeID) {
        acknowledged[chunk, default: []].insert(node)
        guard let slot else { return }
        acknowledgedSlots[chunk, default: []].insert(slot)
        fragments.count(.written)
    }

    /// A gateway is about to have an object, or a part of one, name the chunk.
    func isNamed(_ chunk: ChunkID) {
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

    /// The node answers questions about the range, from what it has applied.
    ///
    /// - Parameter applied: `nil`: nothing since it started, and what before is not known.
    func leads(_ range: RangeID, term: UInt64, applied: UInt64?, _ node: String) {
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

    /// A gap that is still there at several looks is one: a single look may be by an old map.
    func saw(_ gaps: Set<String>) {
        self.gaps = Dictionary(uniqueKeysWithValues: gaps.map { ($0, (self.gaps[$0] ?? 0) + 1) })
        if let gap = self.gaps.filter({ $0.value >= Self.looksMax }).keys.min() { note(gap) }
    }

    func failed(_ text: String) { note(text) }

    private func note(_ text: String) { violation = violation ?? text }
}

extension ClusterWorld.Settings {
    /// The copies that are guaranteed throughout a run in which the factor changes.
    var replicationFactorMin: Int { min(replicationFactor, raisedReplicationFactor ?? .max) }
}

/// Tells the watch who leads, and the coordinator as well.
///
/// `@unchecked Sendable`: confined to the world's thread.
final class ElectionObserver: ConsensusObserver, @unchecked Sendable {
    private let observer: any ConsensusObserver
    private let watch: ClusterWatch
    private let node: String
    private var appliedIndices: [RangeID: UInt64] = [:]
    private var ledTerms: [RangeID: UInt64] = [:]

    init(_ observer: any ConsensusObserver, _ watch: ClusterWatch, _ node: String) {
        self.observer = observer
        self.watch = watch
        self.node = node
        watch.applied[node] = nil
    }

    func applied(_ range: RangeID, index: UInt64) {
        appliedIndices[range] = index
        watch.applied[node] = appliedIndices
        tell(of: range)
        observer.applied(range, index: index)
    }

    func leadershipChanged(_ range: RangeID, isLeader: Bool, term: UInt64) {
        ledTerms[range] = isLeader ? term : nil
        tell(of: range)
        observer.leadershipChanged(range, isLeader: isLeader, term: term)
    }

    private func tell(of range: RangeID) {
        guard let term = ledTerms[range] else { return }
        watch.leads(range, term: term, applied: appliedIndices[range], node)
    }
}
