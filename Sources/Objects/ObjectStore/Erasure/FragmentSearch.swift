import Core
import Messages
import Placement

/// The fragments to fetch for some blocks of an erasure-coded chunk. Any K fragments restore the
/// chunk, and a *slot* is a fragment's position, with the K data slots first.
struct FragmentPlan: Equatable, Sendable {
    struct Fetch: Equatable, Sendable {
        let node: NodeID
        let slot: Int
        /// Empty if the fragment ends before the requested stripes.
        let stripes: Range<Int>
        /// Whether the read may abandon it for another fragment if it is slow.
        let isReplaceable: Bool
    }

    let fetches: [Fetch]
    /// The data slots to reconstruct. If there are any, K fetches begin at the same stripe.
    let targets: [Int]
    /// Whether it reads the split stripe: a small chunk's last stripe, which is cut into K equal
    /// parts. That also takes K such fetches.
    let hasSplitStripe: Bool
    /// How many more than K fragments are on healthy nodes.
    let spareCount: Int
    let usesDownNode: Bool

    /// Whether each block comes unchanged from one node, so that a bad block identifies its source.
    var isBlockwise: Bool { targets.isEmpty && !hasSplitStripe }
}

/// Tracks what `FragmentReader` has learned about the fragments of one chunk, and plans the next
/// fetches. The cluster map assigns a slot to each node, but the slot that a node reports takes
/// precedence. Does no I/O.
struct FragmentSearch {
    /// From the best source to the worst. `arriving` is the destination of a move, which may not
    /// have its fragment yet.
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
    /// The sets of nodes whose fragments yielded a block that failed verification.
    private var rejected: Set<Set<NodeID>> = []

    init(_ chunk: ChunkID, _ layout: StripeLayout) {
        self.chunk = chunk
        self.layout = layout
    }

    /// The nodes that reported which fragment they hold, and have not failed since.
    var foundNodes: [NodeID] { reportedSlots.keys.filter { failures[$0] == nil }.sorted() }

    /// Records a failed fetch of the given slot. A node that reports another slot has not failed:
    /// it becomes a source for that slot.
    mutating func note(_ failure: ChunkFetchFailure, from node: NodeID, requestedSlot: Int) {
        guard case .otherSlot(let slot) = failure else { return failures[node] = failure }
        // Accept only one correction from each node, so that the search terminates.
        if layout.slots.contains(slot), slot != requestedSlot, reportedSlots[node] ?? slot == slot {
            reportedSlots[node] = slot
        } else {
            failures[node] = .unreachable("its fragment changed during the read")
        }
    }

    mutating func noteSlow(_ node: NodeID) { slow.insert(node) }

    /// Excludes the plan's set of nodes, because their fragments yielded a block that failed
    /// verification.
    mutating func reject(_ plan: FragmentPlan) { rejected.insert(Set(plan.fetches.map(\.node))) }

    /// Plans to read only data fragments, unless reconstruction would use healthier nodes.
    ///
    /// - Parameter blocks: Block numbers within the chunk, ascending; at least one.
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

    /// Returns the first set of K sources that has not been rejected, in the order of their bit
    /// masks. The first K+1 sets each leave out one of the best K+1 sources, which isolates a
    /// single bad fragment.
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

    /// The storage nodes that have neither failed nor reported a slot.
    func unprobed(in snapshot: ClusterSnapshot) -> [NodeID] {
        snapshot.health.filter { !$1.hasLeft && failures[$0] == nil && reportedSlots[$0] == nil }
            .keys.sorted()
    }

    /// The nodes that did not respond, and those of ``unprobed(in:)``.
    func unresponsive(in snapshot: ClusterSnapshot) -> [NodeID] {
        failures.filter { !$1.isResponse }.keys.sorted() + unprobed(in: snapshot)
    }

    var isDeleted: Bool { failures.values.contains(.deleted) }

    var damage: ProtoDamage {
        rejected.isEmpty && !failures.values.contains(.corrupt) ? .noCopy : .corrupt
    }

    /// The error for when no plan is left. It reports damage only if every node that could help has
    /// responded.
    func verdict(in snapshot: ClusterSnapshot) -> ObjectStoreError {
        let responses = snapshot.place(of: chunk).nodes.compactMap { node in
            failures[node].map { "; \(node): \($0)" }
        }
        let text =
            "chunk \(chunk): fewer than \(layout.profile.dataCount) of its "
            + "\(layout.profile.width) fragments can be read\(responses.joined())"
        if snapshot.health.isEmpty { return .slowDown(.other(text)) }
        guard !isDeleted, let node = unresponsive(in: snapshot).first else { return .damaged(text) }
        return .slowDown("\(text); a storage node has not responded: \(node)")
    }
}
