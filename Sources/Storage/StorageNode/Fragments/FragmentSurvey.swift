import Core
import Placement

/// Records which fragments of one erasure-coded chunk the other nodes have, and decides from that
/// how this node obtains its own. It does no I/O; ``FragmentPull`` fills and consults it.
///
/// A *slot* is a fragment's position in the chunk, and any K distinct slots restore the others. The
/// map names an *owner* for each slot, but a node may hold a different slot: for example, the map
/// was restored from a backup and predates a move, or a move saved the ``departing`` fragment.
///
/// A node stores at most one fragment of a chunk, so obtaining its own slot overwrites any other
/// that it holds. It therefore first does an *exchange* (`FragmentPull.exchange`): it asks the
/// owner of the held slot to verify or fetch that slot, and overwrites only once the owner, or a
/// substitute, confirms that it has it.
struct FragmentSurvey: Sendable {
    /// What one node has of the chunk.
    enum Holding: Equatable, Sendable {
        case slot(Int)
        case absent
        /// The node has a record that the chunk was deleted.
        case tombstone
        /// The node has a fragment that cannot be read.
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
    /// The partition's nodes by slot: now (`nodes`), and after any move in progress (`next`).
    let place: PartitionPlace
    let profile: ErasureProfile
    /// The slot that the map assigns to this node.
    let slot: Int
    /// Includes this node only if it holds a fragment of another slot.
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

    /// The node of each slot, once any move in progress is committed.
    var owners: [NodeID] { place.next.isEmpty ? place.nodes : place.next }

    /// The node that this one replaces in the move in progress.
    var predecessor: NodeID? { place.nodes[slot] == me ? nil : place.nodes[slot] }

    /// Whether another of the ``owners`` has this slot.
    func isKeptElsewhere(_ slot: Int) -> Bool {
        owners.contains { $0 != me && holdings[$0] == .slot(slot) }
    }

    /// The ``predecessor``'s fragment, if it is of another slot that no other owner has. The
    /// partition would lose that slot when the move is committed.
    var departing: Source? {
        guard let predecessor, let held = holdings[predecessor]?.slot, held != slot,
            !isKeptElsewhere(held)
        else { return nil }
        return Source(node: predecessor, slot: held)
    }

    /// The other ``owners`` that hold a slot which is not theirs. In the filter, `$0` is the
    /// assigned slot and `$1` the node; `?? $0` makes a node with no known fragment count as
    /// correctly placed.
    var misplaced: [NodeID] {
        owners.enumerated().filter { $1 != me && holdings[$1]?.slot ?? $0 != $0 }.map(\.element)
    }

    /// One source for each available slot, in slot order. The local fragment is preferred.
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

    /// The outcome when there are no ``sources(seed:)``:
    /// - `settled`: the chunk was deleted.
    /// - `unreachable`: a later retry may succeed.
    /// - `partial`: too few fragments exist, but nothing indicates a loss. The write was aborted or
    ///   is in flight, or the node being replaced had no fragment either.
    /// - `failed`: fragments have been lost.
    var shortage: ChunkPuller.Outcome {
        if holdings.values.contains(.tombstone) { return .settled }
        if let predecessor {
            // The node being replaced has no fragment, so the move loses nothing.
            if holdings[predecessor] == .absent { return .partial }
            if holdings[predecessor] == .unreachable { return .unreachable(predecessor) }
        }
        let awaited = holdings.filter { $0.value == .unreachable }.keys
        if let node = awaited.min(), distinct.count + awaited.count >= profile.dataCount {
            return .unreachable(node)
        }
        // Count the nodes that may once have had a fragment, this one included. Below the write
        // quorum, the chunk's write cannot have succeeded.
        let written = place.nodes.count { holdings[$0] != .absent }
        return written >= profile.writeQuorum ? .failed : .partial
    }

    /// The outcome of an exchange in which neither the owner of slot `held` nor a substitute
    /// confirmed that it has that slot. This node must then keep its fragment of `held`.
    ///
    /// - Parameter isDeclined: The owner responded to the request to verify or fetch `held`, but
    ///   reported something other than that slot afterwards.
    /// - Returns: `present` if the owner cannot take the slot and this is the only fragment of it,
    ///   which then counts as this node's. Otherwise `unreachable`, so that the caller retries.
    func outcome(keeping held: Int, isDeclined: Bool) -> ChunkPuller.Outcome {
        let owner = owners[held]
        // This node's slot is on another owner, and the owner of `held` has a wrong slot too, so
        // each could be waiting for the other.
        let isCycle = isKeptElsewhere(slot) && misplaced.contains(owner)
        guard isDeclined || isCycle || holdings[owner] == .lost else { return .unreachable(owner) }
        // A duplicate adds no distinct slot, so it must not count as `present`. `unreachable` here
        // only means "retry": the next exchange may get the other node's confirmation, and this
        // node can then overwrite the duplicate with its own slot.
        let isDuplicate = holdings[owner] == .slot(held) || substitute(of: held) != nil
        return isDuplicate ? .unreachable(owner) : .present
    }

    /// Returns a *substitute*: a node that holds slot `held` in place of its owner, and on which
    /// this node may rely for that slot. A node relies only on nodes before it in a strict order,
    /// so that two nodes with the same slot never both overwrite it: nodes that stay in the
    /// partition come before a move's destinations, then lower slots before higher ones.
    func substitute(of held: Int) -> NodeID? {
        (owners.filter(place.nodes.contains) + place.destinations).prefix { $0 != me }
            .first { $0 != owners[held] && holdings[$0] == .slot(held) }
    }
}
