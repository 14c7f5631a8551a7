import Core
import Messages

/// Decides what a reader does when no holder of a chunk has given it. Pure.
///
/// ```
/// holders, pause, holders, all other nodes, pause, holders, give up
/// ```
///
/// The only copies can be on nodes that hold the partition no more: they were given up before a
/// missing copy was made, and the partition moved on without the chunk (decision 32). The holders
/// come last, for such a node drops its copy once they have theirs.
///
/// A restored map may name only nodes that were replaced long ago. Then the other nodes are asked
/// after the first round, also if no holder has answered.
struct CopySearch {
    enum Step: Equatable {
        /// This node is no holder, and may have a copy all the same.
        case ask(NodeID)
        /// Wait a moment, for the map may be about to tell of other nodes; then ask the holders.
        case askHoldersAgain
        case giveUp(ObjectStoreError)
    }

    private let chunk: ChunkID
    private var random: Randomness
    private(set) var rounds = 1
    /// Of holders, in the order in which they came.
    private var failures: [(node: NodeID, failure: ChunkFetchFailure)] = []
    /// Nodes that are no holders and are yet to be asked; `nil` until it is their turn.
    private var unasked: [NodeID]?
    /// The one of them that is being asked.
    private(set) var stranger: NodeID?
    /// From then on no more of them is asked.
    private var deadline = MonotonicTime(milliseconds: .max)
    /// Those of them that are down, or did not answer.
    private var silent: [NodeID] = []
    private var isDeleted = false

    /// - Parameter random: Orders the nodes that are no holders. Two that hang use up the time:
    ///   were they always the first, no reader would ever get to the others.
    init(_ chunk: ChunkID, random: Randomness) {
        self.chunk = chunk
        self.random = random
    }

    /// Holders that have answered, and have no good copy.
    var lacking: [NodeID] { Set(failures.filter(\.failure.isAnswer).map(\.node)).sorted() }

    /// For when the search has ended with ``ObjectStoreError/damaged(_:)``.
    var damage: ProtoDamage { failures.contains { $0.failure == .corrupt } ? .corrupt : .noCopy }

    mutating func note(_ failure: ChunkFetchFailure, from node: NodeID) {
        if failure == .deleted { isDeleted = true }
        guard stranger.take() == node else { return failures.append((node, failure)) }
        if !failure.isAnswer { silent.append(node) }
    }

    /// For when each holder has failed once more.
    mutating func next(in snapshot: ClusterSnapshot, now: MonotonicTime) -> Step {
        if rounds == (snapshot.wasRestored ? 1 : ObjectStoreLimits.readRoundsMax - 1),
            let node = nextStranger(in: snapshot, now: now)
        {
            stranger = node
            return .ask(node)
        }
        guard rounds < ObjectStoreLimits.readRoundsMax else { return .giveUp(verdict) }
        rounds += 1
        return .askHoldersAgain
    }

    private mutating func nextStranger(in snapshot: ClusterSnapshot, now: MonotonicTime) -> NodeID?
    {
        // Where no holder answers, nothing says that the copies are anywhere else.
        let mayBeElsewhere = !lacking.isEmpty || snapshot.wasRestored
        if isDeleted || !mayBeElsewhere || Mutation.isOn(.onlyHoldersAsked) { return nil }
        if unasked == nil {
            let others = snapshot.health.filter { node, health in
                !health.hasLeft && !failures.contains { $0.node == node }
            }
            silent = others.filter { $0.value.state == .down }.keys.sorted()
            unasked = others.filter { $0.value.state != .down }.keys.sorted()
            unasked?.shuffle(using: &random)
            deadline = MonotonicTime(milliseconds: now.milliseconds + ObjectStoreLimits.copySearch)
        }
        return now < deadline ? unasked?.popLast() : nil
    }

    /// Damage is told only where every node that could have a copy has answered.
    private var verdict: ObjectStoreError {
        let answers = failures.map { "\($0.node): \($0.failure)" }.joined(separator: "; ")
        let text = "chunk \(chunk): \(answers)"
        guard !failures.isEmpty, failures.allSatisfy(\.failure.isAnswer) else {
            return .slowDown(text)
        }
        guard !isDeleted, let node = silent.first ?? unasked?.last else { return .damaged(text) }
        return .slowDown(
            "\(text); a copy may be on a storage node that has not answered, such as \(node)")
    }
}

extension ChunkFetchFailure {
    /// Whether the node itself has said so.
    var isAnswer: Bool {
        if case .unreachable = self { false } else { true }
    }
}
