import Core
import Messages
import Placement

/// The fragments to fetch for some blocks of a chunk.
struct FragmentPlan: Equatable, Sendable {
    struct Fetch: Equatable, Sendable {
        let node: NodeID
        let slot: Int
        /// Empty for a source that has ended before the last stripe.
        let stripes: Range<Int>
        /// Whether the read may abandon it for another fragment if it is slow.
        let isReplaceable: Bool
    }

    let fetches: [Fetch]
    /// Data slots to reconstruct. With any, there are K fetches that begin at the same stripe.
    let targets: [Int]
    /// Whether it reads the split stripe, which also takes K such fetches.
    let hasSplitStripe: Bool
    /// Fragments on healthy nodes, beyond K.
    let spareCount: Int
    let usesDownNode: Bool

    /// Whether each block comes from one node as it is, so that a wrong one shows its source.
    var isBlockwise: Bool { targets.isEmpty && !hasSplitStripe }
}

/// What a reader has learned about the fragments of one chunk, and which it fetches next. The map
/// says which slot a node should have, and a node's response overrides that. Pure.
struct FragmentSearch {
    /// From the best source to the worst.
    private enum Rank: Comparable { case healthy, slow, arriving, suspect, down }

    private struct Source {
        let node: NodeID
        let slot: Int
        let rank: Rank
    }

    let chunk: ChunkID
    let layout: StripeLayout
    private var reportedSlots: [NodeID: Int] = [:]
    private(set) var failures: [NodeID: ChunkFetchFailure] = [:]
    private var slow: Set<NodeID> = []
    /// Sources from which a block was reconstructed that failed verification.
    private var rejected: Set<Set<NodeID>> = []

    init(_ chunk: ChunkID, _ layout: StripeLayout) {
        self.chunk = chunk
        self.layout = layout
    }

    /// Nodes that said which fragment they have, and have not failed since.
    var foundNodes: [NodeID] { reportedSlots.keys.filter { failures[$0] == nil }.sorted() }

    mutating func note(_ failure: ChunkFetchFailure, from node: NodeID, asked: Int) {
        guard case .otherSlot(let slot) = failure else { return failures[node] = failure }
        // One correction for each node, so that a search ends.
        if layout.slots.contains(slot), slot != asked, reportedSlots[node] ?? slot == slot {
            reportedSlots[node] = slot
        } else {
            failures[node] = .unreachable("its fragment changed during the read")
        }
    }

    mutating func noteSlow(_ node: NodeID) { slow.insert(node) }

    mutating func reject(_ plan: FragmentPlan) { rejected.insert(Set(plan.fetches.map(\.node))) }

    /// Reads data fragments alone, unless reconstruction would use healthier nodes.
    ///
    /// - Parameter blocks: Of the chunk, ascending; at least one.
    /// - Returns: `nil` if too few fragments are known.
    func plan(
        for blocks: [Int], in snapshot: ClusterSnapshot, avoiding: Set<NodeID>
    ) -> FragmentPlan? {
        let count = layout.profile.dataCount
        let range = blocks[0]..<blocks[blocks.count - 1] + 1
        let stripes = range.lowerBound / count..<(range.upperBound - 1) / count + 1
        let isSplit = stripes.upperBound - 1 == layout.splitStripe
        let needed = isSplit ? Set(0..<count) : Set(blocks.map { $0 % count })
        let all = sources(in: snapshot, avoiding: avoiding, preferring: needed)
        var chosen = all.filter { needed.contains($0.slot) }
        let directRank = chosen.count == needed.count && !isSplit ? chosen.last?.rank : nil
        if directRank != .healthy, let set = untriedSet(of: all),
            directRank.map({ set[count - 1].rank < $0 }) ?? true
        {
            chosen = set
        } else if directRank == nil {
            return nil
        }
        let targets = needed.subtracting(chosen.map(\.slot)).sorted()
        return FragmentPlan(
            fetches: chosen.map {
                FragmentPlan.Fetch(
                    node: $0.node, slot: $0.slot,
                    stripes: targets.isEmpty && !isSplit
                        ? layout.stripes(of: $0.slot, holding: range)
                        : stripes.clamped(to: layout.stripes(of: $0.slot)),
                    isReplaceable: $0.rank == .healthy)
            }, targets: targets, hasSplitStripe: isSplit,
            spareCount: all.count { $0.rank == .healthy } - count,
            usesDownNode: chosen.last?.rank == .down)
    }

    /// The best node of each slot, best first.
    private func sources(
        in snapshot: ClusterSnapshot, avoiding: Set<NodeID>, preferring needed: Set<Int>
    ) -> [Source] {
        let place = snapshot.place(of: chunk)
        var best = [Source?](repeating: nil, count: layout.profile.width)
        for node in place.nodes + place.destinations + foundNodes where failures[node] == nil {
            guard let slot = reportedSlots[node] ?? place.slot(of: node), slot < best.count,
                let health = snapshot.health[node], !health.hasLeft
            else { continue }
            let rank: Rank =
                switch health.state {
                case .down: .down
                case .suspect: .suspect
                case .up where reportedSlots[node] == nil && !place.nodes.contains(node): .arriving
                case .up: slow.contains(node) || avoiding.contains(node) ? .slow : .healthy
                }
            if best[slot].map({ rank < $0.rank }) ?? true {
                best[slot] = Source(node: node, slot: slot, rank: rank)
            }
        }
        func order(_ source: Source) -> (Rank, Int, Int) {
            (source.rank, needed.contains(source.slot) ? 0 : 1, source.slot)
        }
        return best.compactMap { $0 }.sorted { order($0) < order($1) }
    }

    /// Goes through sets of K in the order of their bit masks. The first K+1 leave out one source
    /// each, which finds a single bad fragment.
    private func untriedSet(of sources: [Source]) -> [Source]? {
        let count = layout.profile.dataCount
        guard sources.count >= count, rejected.count < ObjectStoreLimits.fragmentSetsMax else {
            return nil
        }
        let masks: Range<Int> = ((1 << count) - 1)..<(1 << sources.count)
        for mask in masks where mask.nonzeroBitCount == count {
            let set = sources.indices.filter { mask >> $0 & 1 == 1 }.map { sources[$0] }
            if !rejected.contains(Set(set.map(\.node))) { return set }
        }
        return nil
    }

    /// Storage nodes of which it is not known whether they have a fragment.
    func unasked(in snapshot: ClusterSnapshot) -> [NodeID] {
        snapshot.health.filter { !$1.hasLeft && failures[$0] == nil && reportedSlots[$0] == nil }
            .keys.sorted()
    }

    /// Those, and the nodes that did not respond.
    func unresponsive(in snapshot: ClusterSnapshot) -> [NodeID] {
        failures.filter { !$1.isAnswer }.keys.sorted() + unasked(in: snapshot)
    }

    var isDeleted: Bool { failures.values.contains(.deleted) }

    var damage: ProtoDamage {
        rejected.isEmpty && !failures.values.contains(.corrupt) ? .noCopy : .corrupt
    }

    /// Why there is no plan. A chunk is damaged only if every node that could help has responded.
    func verdict(in snapshot: ClusterSnapshot) -> ObjectStoreError {
        let answers = snapshot.place(of: chunk).nodes.compactMap { node in
            failures[node].map { "; \(node): \($0)" }
        }
        let text =
            "chunk \(chunk): fewer than \(layout.profile.dataCount) of its "
            + "\(layout.profile.width) fragments can be read\(answers.joined())"
        if snapshot.health.isEmpty { return .slowDown(text) }
        guard !isDeleted, let node = unresponsive(in: snapshot).first else { return .damaged(text) }
        return .slowDown("\(text); a storage node has not responded: \(node)")
    }
}
