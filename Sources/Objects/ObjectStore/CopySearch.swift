import Core
import Messages

/// Decides where `BodyReader` looks next when none of a chunk's replica nodes has returned it, and
/// when the read fails. Does no I/O. The order is:
///
/// ```
/// replica nodes, pause, replica nodes, all other nodes, pause, replica nodes, fail
/// ```
///
/// The only copies can be strays, on nodes that no longer hold the partition. That happens when
/// those nodes were marked lost before a missing copy was repaired, and the partition moved without
/// the chunk (decision 32). The replica nodes are tried again last, because a stray is dropped once
/// they have their copies.
///
/// After the catalogue was restored from a backup, its map may list only nodes that were replaced
/// long ago. The other nodes are then searched after the first round, even if no replica node has
/// responded.
struct CopySearch {
    enum Step: Equatable {
        /// Fetch from this node, which is not a replica node but may have a stray copy.
        case fetch(NodeID)
        /// Pause, because a map update may be about to arrive, then retry the replica nodes.
        case retryReplicaNodes
        case fail(ObjectStoreError)
    }

    private let chunk: ChunkID
    private var random: Randomness
    private(set) var rounds = 1
    /// The failures of replica nodes, in order of arrival.
    private var failures: [(node: NodeID, failure: ChunkFetchFailure)] = []
    /// The other nodes that remain to be tried; `nil` until their search begins.
    private var untried: [NodeID]?
    /// The other node that is being tried.
    private(set) var strayCandidate: NodeID?
    /// When the search of other nodes ends.
    private var deadline = MonotonicTime(milliseconds: .max)
    /// The other nodes that are down or did not respond.
    private var unresponsive: [NodeID] = []
    /// A node has a tombstone for the chunk, so no search or waiting will find it.
    private var isDeleted = false

    /// - Parameter random: Shuffles the other nodes. Two nodes that hang use up the search time, so
    ///   in a fixed order they could keep every reader from reaching the rest.
    init(_ chunk: ChunkID, random: Randomness) {
        self.chunk = chunk
        self.random = random
    }

    /// The replica nodes that responded but have no good copy.
    var lacking: [NodeID] { Set(failures.filter(\.failure.isResponse).map(\.node)).sorted() }

    /// The damage to record if the search ends with ``ObjectStoreError/damaged(_:)``.
    var damage: ProtoDamage { failures.contains { $0.failure == .corrupt } ? .corrupt : .noCopy }

    mutating func note(_ failure: ChunkFetchFailure, from node: NodeID) {
        if failure == .deleted { isDeleted = true }
        guard strayCandidate.take() == node else { return failures.append((node, failure)) }
        if !failure.isResponse { unresponsive.append(node) }
    }

    /// Returns the next step. Call it when every replica node has failed in the current round.
    mutating func next(in snapshot: ClusterSnapshot, now: MonotonicTime) -> Step {
        if rounds == (snapshot.wasRestored ? 1 : ObjectStoreLimits.readRoundsMax - 1),
            let node = nextStrayCandidate(in: snapshot, now: now)
        {
            strayCandidate = node
            return .fetch(node)
        }
        guard rounds < ObjectStoreLimits.readRoundsMax else { return .fail(verdict) }
        rounds += 1
        return .retryReplicaNodes
    }

    private mutating func nextStrayCandidate(in snapshot: ClusterSnapshot, now: MonotonicTime)
        -> NodeID?
    {
        // If no replica node has responded, there is no reason to think that the copies are
        // elsewhere.
        let mayBeElsewhere = !lacking.isEmpty || snapshot.wasRestored
        if isDeleted || !mayBeElsewhere || Mutation.isOnForTest(.onlyReplicasAsked) { return nil }
        if untried == nil {
            let others = snapshot.health.filter { node, health in
                !health.hasLeft && !failures.contains { $0.node == node }
            }
            unresponsive = others.filter { $0.value.state == .down }.keys.sorted()
            untried = others.filter { $0.value.state != .down }.keys.sorted()
            untried?.shuffle(using: &random)
            deadline = MonotonicTime(
                milliseconds: now.milliseconds + ObjectStoreLimits.copySearchTimeout)
        }
        return now < deadline ? untried?.popLast() : nil
    }

    /// The final error. It reports damage only if every node that could have a copy has responded.
    private var verdict: ObjectStoreError {
        let responses = failures.map { "\($0.node): \($0.failure)" }.joined(separator: "; ")
        let text = "chunk \(chunk): \(responses)"
        guard !failures.isEmpty, failures.allSatisfy(\.failure.isResponse) else {
            return .slowDown(.other(text))
        }
        guard !isDeleted, let node = unresponsive.first ?? untried?.last else {
            return .damaged(text)
        }
        return .slowDown(
            "\(text); a copy may be on a storage node that has not answered, such as \(node)")
    }
}

extension ChunkFetchFailure {
    /// Whether the node responded, as opposed to being unreachable.
    var isResponse: Bool {
        if case .unreachable = self { false } else { true }
    }
}
