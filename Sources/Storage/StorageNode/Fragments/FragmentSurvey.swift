import Core
import Placement

/// What the other nodes hold of one erasure-coded chunk, and what follows for this node. Pure.
struct FragmentSurvey: Sendable {
    enum Holding: Equatable, Sendable {
        case slot(Int)
        case absent
        case tombstone
        /// It has a fragment that cannot be read.
        case corrupt
        /// No response, from a node that is expected back.
        case unreachable
        /// No response, from a node that is lost or removed.
        case lost

        var slot: Int? { if case .slot(let slot) = self { slot } else { nil } }
    }

    struct Source: Equatable, Sendable {
        let node: NodeID
        let slot: Int
    }

    let me: NodeID
    let place: PartitionPlace
    let profile: ErasureProfile
    /// The one that the map assigns to this node.
    let slot: Int
    /// Has this node only if it holds a fragment of another slot.
    var holdings: [NodeID: Holding] = [:]

    /// - Returns: `nil` if the place has no slot for this node.
    init?(me: NodeID, place: PartitionPlace) {
        guard let profile = place.profile, let slot = place.slot(of: me),
            place.nodes.count == profile.width, [0, profile.width].contains(place.next.count)
        else { return nil }
        self.me = me
        self.place = place
        self.profile = profile
        self.slot = slot
    }

    /// By slot, once any move in progress is committed.
    var owners: [NodeID] { place.next.isEmpty ? place.nodes : place.next }

    /// The node that this one replaces in the move in progress.
    var predecessor: NodeID? { place.nodes[slot] == me ? nil : place.nodes[slot] }

    /// Whether another of the ``owners`` has this slot.
    func isKeptElsewhere(_ slot: Int) -> Bool {
        owners.contains { $0 != me && holdings[$0] == .slot(slot) }
    }

    /// A fragment of another slot that would leave the partition with the ``predecessor``.
    var departing: Source? {
        guard let predecessor, let held = holdings[predecessor]?.slot, held != slot,
            !isKeptElsewhere(held)
        else { return nil }
        return Source(node: predecessor, slot: held)
    }

    /// The other ``owners`` that hold a slot which is not theirs.
    var misplaced: [NodeID] {
        owners.enumerated().filter { $1 != me && holdings[$1]?.slot ?? $0 != $0 }.map(\.element)
    }

    /// One source for each slot that there is, in the order of the slots.
    private var distinct: [Source] {
        (0..<profile.width).compactMap { slot in
            let nodes = holdings.filter { $0.value == .slot(slot) }.keys
            return (nodes.contains(me) ? me : nodes.min()).map { Source(node: $0, slot: slot) }
        }
    }

    /// - Parameter seed: Spreads the reads of different chunks over the nodes.
    /// - Returns: One source of this node's slot, or else K of distinct slots, or `nil`.
    func sources(seed: UInt64) -> [Source]? {
        let all = distinct
        if let same = all.first(where: { $0.slot == slot }) { return [same] }
        guard all.count >= profile.dataCount else { return nil }
        let first = all.firstIndex { $0.node == me } ?? Int(seed % UInt64(all.count))
        return Array((all[first...] + all[..<first]).prefix(profile.dataCount))
    }

    /// The outcome when there are no ``sources(seed:)``.
    var shortage: ChunkPuller.Outcome {
        if holdings.values.contains(.tombstone) { return .settled }
        if let predecessor {
            // The move loses nothing.
            if holdings[predecessor] == .absent { return .partial }
            if holdings[predecessor] == .unreachable { return .unreachable(predecessor) }
        }
        let awaited = holdings.filter { $0.value == .unreachable }.keys
        if let node = awaited.min(), distinct.count + awaited.count >= profile.dataCount {
            return .unreachable(node)
        }
        // This node may have had a fragment too.
        let written = place.nodes.count { holdings[$0] != .absent }
        return written >= profile.writeQuorum ? .failed : .partial
    }

    /// The outcome when this node must keep `held`, because its owner has not read it back.
    ///
    /// - Parameter isDeclined: The owner keeps another slot itself.
    func outcome(keeping held: Int, isDeclined: Bool) -> ChunkPuller.Outcome {
        let owner = owners[held]
        let isCycle = isKeptElsewhere(slot) && misplaced.contains(owner)
        guard isDeclined || isCycle || holdings[owner] == .lost else { return .unreachable(owner) }
        let isDuplicate = holdings[owner] == .slot(held) || keeper(of: held) != nil
        return isDuplicate ? .unreachable(owner) : .present
    }

    /// A node that holds a slot in place of its owner, and on which this node may rely for it. The
    /// order is strict, so that two nodes with the same slot never both give it up: nodes that
    /// stay come before destinations, then the lower slot.
    func keeper(of held: Int) -> NodeID? {
        (owners.filter(place.nodes.contains) + place.destinations).prefix { $0 != me }
            .first { $0 != owners[held] && holdings[$0] == .slot(held) }
    }
}
