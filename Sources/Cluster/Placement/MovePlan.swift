import Core

/// The next step from the map as it is to the map as it should be: one `ChangePartitions`.
///
/// A partition with too few living copies goes before one that is merely in the wrong place. A move
/// under way is left alone unless a node it goes to is gone or full, or it has failed for long: it
/// would hold up others that have somewhere to go. The plan only ever copies first: the caller
/// commits a move when all of its `next` hold everything.
///
/// A lost holder stays in the list until another node has taken its place: it may come back with
/// its copy, and while nodes are few that copy may be the last one (decision 14).
///
/// All pools share the limits and one order of urgency.
package struct MovePlan: Equatable, Sendable {
    package struct Step: Equatable, Sendable {
        package let partition: PartitionID
        package let nodes: [NodeID]
    }

    /// Partitions without nodes: these are theirs at once.
    package private(set) var assign: [Step] = []
    /// Moves to begin.
    package private(set) var begin: [Step] = []
    /// Partitions whose nodes stay and only change order: begin and commit them in one command,
    /// nothing is copied.
    package private(set) var reorder: [Step] = []
    /// Partitions whose holders have all been removed, so that none comes back: they begin anew
    /// with these, without what they held, in one command as well. For fragments: so many were
    /// removed that fewer than K can come back.
    package private(set) var renew: [Step] = []
    /// Moves under way to a node that is gone or full, or from holders of which none is left to
    /// copy from: the map must go on naming those who may come back with the only copies.
    package private(set) var cancel: [PartitionID] = []
    /// Moves under way that have failed for long, and are cancelled too: others need their places.
    package private(set) var putOff: [PartitionID] = []
    /// Partitions with too few living holders: they wait for a lost one to come back.
    package private(set) var stranded: [PartitionID] = []
    /// Partitions that must still move, but not now: the limits are reached, or there is nobody to
    /// take a copy.
    package private(set) var waitingCount = 0

    private struct Nodes {
        let living: Set<NodeID>
        let lost: Set<NodeID>
        let draining: Set<NodeID>
        let unable: Set<NodeID>
    }

    private struct Candidate {
        let step: Step
        let lossesTolerated: Int
        let isShort: Bool
        let isLastCopy: Bool
        let takers: [NodeID]
        let isPutOff: Bool

        init(
            _ step: Step, of place: PartitionPlace, _ living: Set<NodeID>, _ replicas: Int,
            _ trials: MoveTrials
        ) {
            let redundancy = place.redundancy(counting: living.contains)
            self.step = step
            lossesTolerated = redundancy.lossesTolerated
            isShort = redundancy.isShort(of: replicas)
            isLastCopy = redundancy.isExhausted(of: replicas)
            takers = PartitionPlace(nodes: place.nodes, next: step.nodes).receivers(among: living)
            isPutOff = trials.putOff.contains(step.partition)
        }

        /// Those that were put off last, then by redundancy, then by partition.
        func comes(before other: Self) -> Bool {
            if isPutOff != other.isPutOff { return other.isPutOff }
            if isShort != other.isShort { return isShort }
            return lossesTolerated != other.lossesTolerated
                ? lossesTolerated < other.lossesTolerated : step.partition < other.step.partition
        }
    }

    /// - Parameters:
    ///   - places: The map, by partition, one pool after the other.
    ///   - target: Of ``Layout``, as long as `places`.
    ///   - living: Nodes whose copies count: members and draining nodes, not the lost and the left.
    ///   - lost: Nodes that were given up for their silence: their copies don't count, and may be
    ///     there.
    ///   - full: Nodes that could take no more when they last tried: they keep what they have.
    ///   - silent: Nodes that don't answer just now: no move to them begins.
    ///   - draining: Their fragments move even if a partition has too few to be read.
    ///   - replicas: Copies wanted.
    package init(
        places: [PartitionPlace], target: [[NodeID]], living: Set<NodeID>,
        lost: Set<NodeID> = [], full: Set<NodeID> = [], silent: Set<NodeID> = [],
        draining: Set<NodeID> = [], trials: MoveTrials = MoveTrials(), replicas: Int,
        limits: MoveLimits
    ) {
        precondition(places.count == target.count)
        var room = MoveRoom(limits)
        var candidates: [Candidate] = []
        var failing: [(partition: PartitionID, takers: [NodeID])] = []
        let nodes = Nodes(
            living: living, lost: lost, draining: draining, unable: full.union(silent))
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
                if Self.isPointless(place, living, lost, full, replicas) {
                    cancel.append(partition)
                } else {
                    let takers = place.receivers(among: living)
                    room.take(for: takers)
                    if trials.failing.contains(partition) { failing.append((partition, takers)) }
                }
            } else if place.nodes.isEmpty {
                if step.nodes.count >= place.profile?.width ?? 1 { assign.append(step) }
            } else if place.profile != nil {
                guard let step = moveSlots(of: partition, place, to: target[number], nodes) else {
                    continue
                }
                candidates.append(Candidate(step, of: place, living, replicas, trials))
            } else if place.nodes != step.nodes {
                let redundancy = place.redundancy(counting: living.contains)
                if !redundancy.isReadable {
                    add(step, withoutCopiesOn: place.nodes, lost)
                } else if Set(place.nodes) == Set(step.nodes) {
                    reorder.append(step)
                } else if step.nodes.count(where: { !lost.contains($0) })
                    < min(replicas, redundancy.available)
                {
                    // Never give up a living copy for want of nodes: a drain waits.
                    waitingCount += 1
                } else {
                    let partial = Self.partial(step, of: place, living, lost, full, upTo: replicas)
                    candidates.append(
                        Candidate(partial ?? step, of: place, living, replicas, trials))
                }
            }
        }
        begin(candidates, room, failing, unable: nodes.unable)
    }

    /// - Returns: The move that a partition of fragments needs and can make now.
    private mutating func moveSlots(
        of partition: PartitionID, _ place: PartitionPlace, to target: [NodeID], _ nodes: Nodes
    ) -> Step? {
        func step(replacing mayLeave: (NodeID) -> Bool) -> Step? {
            let next = place.slots(
                towards: target, living: nodes.living, lost: nodes.lost, unable: nodes.unable,
                replacing: mayLeave)
            return next == place.nodes ? nil : Step(partition: partition, nodes: next)
        }
        if place.nodes == target || place.nodes.allSatisfy(target.contains) { return nil }
        guard place.redundancy(counting: nodes.living.contains).isReadable else {
            let atBest = place.redundancy { nodes.living.contains($0) || nodes.lost.contains($0) }
            if !atBest.isReadable, let step = step(replacing: { !nodes.living.contains($0) }) {
                renew.append(step)
                return nil
            }
            stranded.append(partition)
            return step(replacing: nodes.draining.contains)
        }
        // Part of a move may crowd a zone, which only a missing fragment is worth.
        let isPartial = target.contains { nodes.unable.contains($0) && !place.nodes.contains($0) }
        let move = step { !isPartial || !nodes.living.contains($0) }
        if move == nil { waitingCount += 1 }
        return move
    }

    /// Begins as many as there is room for. A move that can't be completed gives its place to one
    /// that has not been tried yet.
    private mutating func begin(
        _ candidates: [Candidate], _ room: MoveRoom,
        _ failing: [(partition: PartitionID, takers: [NodeID])], unable: Set<NodeID>
    ) {
        var room = room
        var failing = failing
        for candidate in candidates.sorted(by: { $0.comes(before: $1) }) {
            let takers = candidate.takers
            guard !takers.contains(where: unable.contains) else {
                waitingCount += 1
                continue
            }
            if !candidate.isPutOff, !room.isThere(for: takers, isLastCopy: candidate.isLastCopy),
                let index = failing.firstIndex(where: {
                    room.isThere(for: takers, isLastCopy: candidate.isLastCopy, without: $0.takers)
                })
            {
                let move = failing.remove(at: index)
                room.give(back: move.takers)
                putOff.append(move.partition)
            }
            guard room.isThere(for: takers, isLastCopy: candidate.isLastCopy) else {
                waitingCount += 1
                continue
            }
            room.take(for: takers)
            begin.append(candidate.step)
        }
    }

    private mutating func add(
        _ step: Step, withoutCopiesOn holders: [NodeID], _ lost: Set<NodeID>
    ) {
        let mayReturn = holders.contains(where: lost.contains)
        if step.nodes.isEmpty || mayReturn {
            stranded.append(step.partition)
        } else {
            renew.append(step)
        }
    }

    /// Where one of those who should take a partition is full, the others make missing copies
    /// without it: the last copy must not wait for room for the third. All holders stay.
    ///
    /// - Returns: `nil` where none is full, or no copy would be gained.
    private static func partial(
        _ step: Step, of place: PartitionPlace, _ living: Set<NodeID>, _ lost: Set<NodeID>,
        _ full: Set<NodeID>, upTo replicas: Int
    ) -> Step? {
        let takers = step.nodes.filter { !place.nodes.contains($0) }
        guard takers.contains(where: full.contains) else { return nil }
        let holders = place.nodes.filter(living.contains)
        let able = takers.filter { !full.contains($0) }.prefix(max(0, replicas - holders.count))
        guard !able.isEmpty else { return nil }
        return Step(
            partition: step.partition,
            nodes: keeping(lost, of: place.nodes, in: holders + able, upTo: replicas))
    }

    /// The target with lost holders at its end, as far as there are places for them.
    private static func keeping(
        _ lost: Set<NodeID>, of holders: [NodeID], in target: [NodeID], upTo replicas: Int
    ) -> [NodeID] {
        let room = max(0, min(replicas, holders.count) - target.count)
        return target + holders.filter { lost.contains($0) && !target.contains($0) }.prefix(room)
    }

    /// Whether a move under way can't end: it goes to a node that is gone or full, or there is
    /// no source to copy from. Or it exceeds the target replication factor.
    private static func isPointless(
        _ place: PartitionPlace, _ living: Set<NodeID>, _ lost: Set<NodeID>, _ full: Set<NodeID>,
        _ replicas: Int
    ) -> Bool {
        let receivers: [NodeID] = place.receivers(among: living)
        return !place.hasSources(among: living) || !receivers.allSatisfy(living.contains)
            || place.profile == nil && place.next.count > replicas
            || place.next.contains {
                isGone($0, from: place, living, lost) || full.contains($0) && receivers.contains($0)
            }
    }

    /// Whether a move that goes on to the node can't end: it has nothing to take, or was removed.
    private static func isGone(
        _ node: NodeID, from place: PartitionPlace, _ living: Set<NodeID>, _ lost: Set<NodeID>
    ) -> Bool {
        if living.contains(node) { return false }
        if place.profile != nil { return !place.nodes.contains(node) }
        return !(place.nodes.contains(node) && lost.contains(node))
    }

    /// Nothing to do now.
    package var isEmpty: Bool {
        assign.isEmpty && begin.isEmpty && reorder.isEmpty && renew.isEmpty && cancel.isEmpty
            && putOff.isEmpty
    }

    /// What `Layout.target` should build on: a partition that moves counts as arrived.
    package static func base(of places: [PartitionPlace]) -> [[NodeID]] {
        places.map { $0.next.isEmpty ? $0.nodes : $0.next }
    }
}
