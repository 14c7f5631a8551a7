import Core

/// The next step from the current cluster map towards the target that ``Layout`` computed. The
/// coordinator proposes it as one `ChangePartitions` command.
///
/// Under-replicated partitions move before those that are merely misplaced. A move in progress
/// continues unless a destination is unavailable or full, or it has been failing for long and
/// blocks other moves. Data is always copied first: the caller commits a move only when all nodes
/// in its `next` have the whole partition.
///
/// A lost node (one that has been down for too long) stays in a partition's list until another node
/// replaces it. It may return with its copy, which in a small cluster may be the last one (decision
/// 14).
///
/// All pools, replicated and erasure-coded, share the move limits and one priority order.
package struct MovePlan: Equatable, Sendable {
    /// A partition and the nodes that it is to have.
    package struct Step: Equatable, Sendable {
        package let partition: PartitionID
        package let nodes: [NodeID]
    }

    /// Partitions that have no nodes yet, and get these at once.
    package private(set) var assign: [Step] = []
    /// Moves to begin.
    package private(set) var begin: [Step] = []
    /// Partitions whose nodes only change order. Nothing is copied, so one command both begins and
    /// commits the move. Empty while other moves are in progress.
    package private(set) var reorder: [Step] = []
    /// Partitions whose data cannot be recovered, because all their nodes were removed or, with
    /// erasure coding, fewer than K can return. They get these nodes without data, also in one
    /// command.
    package private(set) var recreate: [Step] = []
    /// Moves in progress that cannot finish: a destination is unavailable or full, or no source is
    /// left. Cancelling keeps those nodes in the map that may return with the only copies.
    package private(set) var cancel: [PartitionID] = []
    /// Moves in progress that have been failing for long, and are cancelled to let others begin.
    package private(set) var deferred: [PartitionID] = []
    /// Partitions with too few live nodes to be read. They wait for a lost node to return.
    package private(set) var stranded: [PartitionID] = []
    /// The number of partitions that need a move but must wait, because the limits are reached or
    /// no destination is available.
    package private(set) var waitingCount = 0

    private struct Nodes {
        let live: Set<NodeID>
        let lost: Set<NodeID>
        let draining: Set<NodeID>
        /// Nodes that cannot be destinations, because they are full or unresponsive.
        let unable: Set<NodeID>
    }

    /// A move that is ready to begin if the limits allow.
    private struct Candidate {
        let step: Step
        /// How many more nodes the partition can lose and stay readable; -1 if it is unreadable.
        let lossesTolerated: Int
        /// Whether it has fewer live copies or fragments than it should.
        let isShort: Bool
        /// Whether it can tolerate no further loss, which lets the move exceed the limits.
        let isLastCopy: Bool
        let destinations: [NodeID]
        let isDeferred: Bool

        init(
            _ step: Step, of place: PartitionPlace, _ live: Set<NodeID>, _ replicas: Int,
            _ failures: MoveFailures
        ) {
            let redundancy = place.redundancy(counting: live.contains)
            self.step = step
            lossesTolerated = redundancy.lossesTolerated
            isShort = redundancy.isShort(of: replicas)
            isLastCopy = redundancy.isExhausted(of: replicas)
            destinations = PartitionPlace(nodes: place.nodes, next: step.nodes).receivers(
                among: live)
            isDeferred = failures.deferred.contains(step.partition)
        }

        /// The priority order: deferred moves last, under-replicated partitions first, then by the
        /// fewest losses tolerated, then by partition id.
        func comes(before other: Self) -> Bool {
            if isDeferred != other.isDeferred { return other.isDeferred }
            if isShort != other.isShort { return isShort }
            return lossesTolerated != other.lossesTolerated
                ? lossesTolerated < other.lossesTolerated : step.partition < other.step.partition
        }
    }

    /// - Parameters:
    ///   - places: The current map, by partition, one pool after the other.
    ///   - target: The result of ``Layout``, with the same indices as `places`.
    ///   - live: Nodes whose copies count: members and draining nodes, not lost or removed ones.
    ///   - lost: Nodes marked lost. Their copies do not count, but may still exist.
    ///   - full: Nodes that were out of space at their last attempt. They keep their replicas.
    ///   - unresponsive: Nodes that are currently unresponsive. No move to them begins.
    ///   - draining: Nodes being drained. Their fragments move even if the partition is unreadable.
    ///   - replicas: The replication factor.
    package init(
        places: [PartitionPlace], target: [[NodeID]], live: Set<NodeID>,
        lost: Set<NodeID> = [], full: Set<NodeID> = [], unresponsive: Set<NodeID> = [],
        draining: Set<NodeID> = [], failures: MoveFailures = MoveFailures(), replicas: Int,
        limits: MoveLimits
    ) {
        precondition(places.count == target.count)
        var budget = MoveBudget(limits)
        var candidates: [Candidate] = []
        var failing: [(partition: PartitionID, destinations: [NodeID])] = []
        let nodes = Nodes(
            live: live, lost: lost, draining: draining, unable: full.union(unresponsive))
        var poolStart = 0
        for (number, place) in places.enumerated() {
            if place.profile != places[poolStart].profile { poolStart = number }
            guard let partition = PartitionID(number: number - poolStart, profile: place.profile),
                !place.isFenced
            else { continue }
            let step = Step(
                partition: partition,
                nodes: Self.keeping(lost, of: place.nodes, in: target[number], upTo: replicas))
            if !place.next.isEmpty {
                if Self.shouldCancel(place, live, lost, full, replicas) {
                    cancel.append(partition)
                } else {
                    let destinations = place.receivers(among: live)
                    budget.reserve(for: destinations)
                    if failures.failing.contains(partition) {
                        failing.append((partition, destinations))
                    }
                }
            } else if place.nodes.isEmpty {
                if step.nodes.count >= place.profile?.width ?? 1 { assign.append(step) }
            } else if place.profile != nil {
                guard let step = moveSlots(of: partition, place, to: target[number], nodes) else {
                    continue
                }
                candidates.append(Candidate(step, of: place, live, replicas, failures))
            } else if place.nodes != step.nodes {
                let redundancy = place.redundancy(counting: live.contains)
                if !redundancy.isReadable {
                    add(step, withoutCopiesOn: place.nodes, lost)
                } else if Set(place.nodes) == Set(step.nodes) {
                    reorder.append(step)
                } else if step.nodes.count(where: { !lost.contains($0) })
                    < min(replicas, redundancy.available)
                {
                    // Never drop a live copy for lack of nodes. A drain waits instead.
                    waitingCount += 1
                } else {
                    let partial = Self.partial(step, of: place, live, lost, full, upTo: replicas)
                    candidates.append(
                        Candidate(partial ?? step, of: place, live, replicas, failures))
                }
            }
        }
        begin(candidates, budget, failing, unable: nodes.unable)
        // Until the last move is committed, each layout wants a slightly different order. Following
        // it would take hundreds of map changes, which hold up the moves.
        if !begin.isEmpty || places.contains(where: { !$0.next.isEmpty && !$0.isFenced }) {
            reorder = []
        }
    }

    /// Plans an erasure-coded partition, in which each node holds the fragment of one slot.
    ///
    /// - Returns: The move that the partition needs and can make now, if any.
    private mutating func moveSlots(
        of partition: PartitionID, _ place: PartitionPlace, to target: [NodeID], _ nodes: Nodes
    ) -> Step? {
        func step(replacing mayLeave: (NodeID) -> Bool) -> Step? {
            let next = place.slots(
                towards: target, live: nodes.live, lost: nodes.lost, unable: nodes.unable,
                replacing: mayLeave)
            return next == place.nodes ? nil : Step(partition: partition, nodes: next)
        }
        if place.nodes == target || place.nodes.allSatisfy(target.contains) { return nil }
        guard place.redundancy(counting: nodes.live.contains).isReadable else {
            let atBest = place.redundancy { nodes.live.contains($0) || nodes.lost.contains($0) }
            // If even the lost nodes could not make it readable, the data is gone. Otherwise wait
            // for them. No fragment can be rebuilt meanwhile, but a draining node's can be copied.
            if !atBest.isReadable, let step = step(replacing: { !nodes.live.contains($0) }) {
                recreate.append(step)
                return nil
            }
            stranded.append(partition)
            return step(replacing: nodes.draining.contains)
        }
        // A partial move may put too many fragments in one zone, so it is made only to restore a
        // missing fragment.
        let isPartial = target.contains { nodes.unable.contains($0) && !place.nodes.contains($0) }
        let move = step { !isPartial || !nodes.live.contains($0) }
        if move == nil { waitingCount += 1 }
        return move
    }

    /// Begins as many moves as the limits allow, in priority order. A failing move is cancelled if
    /// that lets a candidate begin which has not been deferred itself.
    private mutating func begin(
        _ candidates: [Candidate], _ budget: MoveBudget,
        _ failing: [(partition: PartitionID, destinations: [NodeID])], unable: Set<NodeID>
    ) {
        var budget = budget
        var failing = failing
        for candidate in candidates.sorted(by: { $0.comes(before: $1) }) {
            let destinations = candidate.destinations
            guard !destinations.contains(where: unable.contains) else {
                waitingCount += 1
                continue
            }
            if !candidate.isDeferred,
                !budget.allowsMove(for: destinations, isLastCopy: candidate.isLastCopy),
                let index = failing.firstIndex(where: {
                    budget.allowsMove(
                        for: destinations, isLastCopy: candidate.isLastCopy,
                        without: $0.destinations)
                })
            {
                let move = failing.remove(at: index)
                budget.release(for: move.destinations)
                deferred.append(move.partition)
            }
            guard budget.allowsMove(for: destinations, isLastCopy: candidate.isLastCopy) else {
                waitingCount += 1
                continue
            }
            budget.reserve(for: destinations)
            begin.append(candidate.step)
        }
    }

    /// Handles a replicated partition without a live copy. It waits if a lost node may return with
    /// the data or there are no target nodes; otherwise it starts again empty.
    private mutating func add(
        _ step: Step, withoutCopiesOn replicaNodes: [NodeID], _ lost: Set<NodeID>
    ) {
        let mayReturn = replicaNodes.contains(where: lost.contains)
        if step.nodes.isEmpty || mayReturn {
            stranded.append(step.partition)
        } else {
            recreate.append(step)
        }
    }

    /// A smaller move for when one destination is full: the others still restore missing copies, so
    /// that a partition with one copy left does not wait for space for the third. All live nodes
    /// stay.
    ///
    /// - Returns: `nil` if no destination is full, or no copy would be gained.
    private static func partial(
        _ step: Step, of place: PartitionPlace, _ live: Set<NodeID>, _ lost: Set<NodeID>,
        _ full: Set<NodeID>, upTo replicas: Int
    ) -> Step? {
        let destinations = step.nodes.filter { !place.nodes.contains($0) }
        guard destinations.contains(where: full.contains) else { return nil }
        let replicaNodes = place.nodes.filter(live.contains)
        let able = destinations.filter { !full.contains($0) }.prefix(
            max(0, replicas - replicaNodes.count))
        guard !able.isEmpty else { return nil }
        return Step(
            partition: step.partition,
            nodes: keeping(lost, of: place.nodes, in: replicaNodes + able, upTo: replicas))
    }

    /// `target`, padded with the partition's lost nodes up to `replicas` or the partition's current
    /// number of nodes, whichever is smaller. They stay listed because they may return with a copy.
    private static func keeping(
        _ lost: Set<NodeID>, of replicaNodes: [NodeID], in target: [NodeID], upTo replicas: Int
    ) -> [NodeID] {
        let vacancies = max(0, min(replicas, replicaNodes.count) - target.count)
        return target
            + replicaNodes.filter { lost.contains($0) && !target.contains($0) }.prefix(vacancies)
    }

    /// Whether a move in progress should be cancelled: a destination is unavailable or full, there
    /// is no source to copy from, or the move exceeds the replication factor.
    private static func shouldCancel(
        _ place: PartitionPlace, _ live: Set<NodeID>, _ lost: Set<NodeID>, _ full: Set<NodeID>,
        _ replicas: Int
    ) -> Bool {
        let receivers: [NodeID] = place.receivers(among: live)
        return !place.hasSources(among: live) || !receivers.allSatisfy(live.contains)
            || place.profile == nil && place.next.count > replicas
            || place.next.contains {
                blocksMove($0, from: place, live, lost)
                    || full.contains($0) && receivers.contains($0)
            }
    }

    /// Whether a node in the move's `next` keeps it from finishing. A node that is not live does,
    /// unless it is a current replica node that is only lost or, with erasure coding, any current
    /// replica node.
    private static func blocksMove(
        _ node: NodeID, from place: PartitionPlace, _ live: Set<NodeID>, _ lost: Set<NodeID>
    ) -> Bool {
        if live.contains(node) { return false }
        if place.profile != nil { return !place.nodes.contains(node) }
        return !(place.nodes.contains(node) && lost.contains(node))
    }

    /// Whether the plan leaves the map unchanged.
    package var isEmpty: Bool {
        assign.isEmpty && begin.isEmpty && reorder.isEmpty && recreate.isEmpty && cancel.isEmpty
            && deferred.isEmpty
    }

    /// The `current` argument for `Layout.target`, in which moves in progress count as complete.
    package static func base(of places: [PartitionPlace]) -> [[NodeID]] {
        places.map { $0.next.isEmpty ? $0.nodes : $0.next }
    }
}
