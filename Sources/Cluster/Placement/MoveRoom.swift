import Core

/// How many moves may be under way at once.
package struct MoveLimits: Sendable {
    package let movesMax: Int
    /// Partitions that one node receives at once.
    package let receivesPerNodeMax: Int
    /// By how many moves partitions with one living copy may exceed both limits.
    package let lastCopyExtra: Int

    package init(movesMax: Int, receivesPerNodeMax: Int, lastCopyExtra: Int = 0) {
        precondition(movesMax >= 0 && receivesPerNodeMax >= 0 && lastCopyExtra >= 0)
        self.lastCopyExtra = lastCopyExtra
        self.movesMax = movesMax
        self.receivesPerNodeMax = receivesPerNodeMax
    }
}

/// What earlier tries have shown of moves. Kept by the caller: the map does not tell.
package struct MoveTrials: Hashable, Sendable {
    /// Partitions whose moves are under way and can't be completed for now: they give way to
    /// others.
    package var failing: Set<PartitionID>
    /// Partitions whose moves gave way a while ago: theirs begin after all others.
    package var putOff: Set<PartitionID>

    package init(failing: Set<PartitionID> = [], putOff: Set<PartitionID> = []) {
        self.failing = failing
        self.putOff = putOff
    }
}

/// The places that moves have taken of those there are.
struct MoveRoom {
    private let limits: MoveLimits
    private var moveCount = 0
    private var receives: [NodeID: Int] = [:]

    init(_ limits: MoveLimits) { self.limits = limits }

    mutating func take(for takers: [NodeID]) {
        moveCount += 1
        for node in takers { receives[node, default: 0] += 1 }
    }

    mutating func give(back takers: [NodeID]) {
        moveCount -= 1
        for node in takers { receives[node, default: 0] -= 1 }
    }

    /// - Parameter others: Takers of a move that would give its place back.
    func isThere(for takers: [NodeID], isLastCopy: Bool, without others: [NodeID]? = nil) -> Bool {
        let extra = isLastCopy ? limits.lastCopyExtra : 0
        return moveCount - (others == nil ? 0 : 1) < limits.movesMax + extra
            && takers.allSatisfy {
                receives[$0, default: 0] - (others?.contains($0) == true ? 1 : 0)
                    < limits.receivesPerNodeMax + extra
            }
    }
}
