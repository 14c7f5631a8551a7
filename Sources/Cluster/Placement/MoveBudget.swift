import Core

/// How many partition moves may be in progress at once.
package struct MoveLimits: Sendable {
    package let movesMax: Int
    /// The most partitions that one node receives at once.
    package let receivesPerNodeMax: Int
    /// By how many moves partitions with one live copy may exceed both limits.
    package let lastCopyExtra: Int

    package init(movesMax: Int, receivesPerNodeMax: Int, lastCopyExtra: Int = 0) {
        precondition(movesMax >= 0 && receivesPerNodeMax >= 0 && lastCopyExtra >= 0)
        self.lastCopyExtra = lastCopyExtra
        self.movesMax = movesMax
        self.receivesPerNodeMax = receivesPerNodeMax
    }
}

/// The recent failures of moves, as input to ``MovePlan``. The caller tracks them, because the
/// cluster map does not record them.
package struct MoveFailures: Hashable, Sendable {
    /// Partitions whose moves are in progress but keep failing. They may be cancelled to let others
    /// begin.
    package var failing: Set<PartitionID>
    /// Partitions whose moves were recently cancelled that way. They begin after all others.
    package var deferred: Set<PartitionID>

    package init(failing: Set<PartitionID> = [], deferred: Set<PartitionID> = []) {
        self.failing = failing
        self.deferred = deferred
    }
}

/// Counts the moves in progress, in total and per destination, against ``MoveLimits``.
struct MoveBudget {
    private let limits: MoveLimits
    private var moveCount = 0
    private var receives: [NodeID: Int] = [:]

    init(_ limits: MoveLimits) { self.limits = limits }

    mutating func reserve(for destinations: [NodeID]) {
        moveCount += 1
        for node in destinations { receives[node, default: 0] += 1 }
    }

    mutating func release(for destinations: [NodeID]) {
        moveCount -= 1
        for node in destinations { receives[node, default: 0] -= 1 }
    }

    /// Whether one more move to these nodes is within the limits.
    ///
    /// - Parameter others: The destinations of a move that would be cancelled to allow this one.
    func allowsMove(for destinations: [NodeID], isLastCopy: Bool, without others: [NodeID]? = nil)
        -> Bool
    {
        let extra = isLastCopy ? limits.lastCopyExtra : 0
        return moveCount - (others == nil ? 0 : 1) < limits.movesMax + extra
            && destinations.allSatisfy {
                receives[$0, default: 0] - (others?.contains($0) == true ? 1 : 0)
                    < limits.receivesPerNodeMax + extra
            }
    }
}
