/// A step of a chain of moves: `partition` goes from `source` to `destination`.
struct LayoutMove: Equatable {
    let partition: Int
    let source: Int
    let destination: Int
}

/// A breadth-first search for the shortest chain of moves from an overloaded node to an underloaded
/// one (an augmenting path). Each intermediate node gains one partition and loses another. An
/// instance serves one search.
struct PathSearch {
    /// By node: the move by which the search reached it.
    private var moveTo: [LayoutMove?]
    private var isSeen: [Bool]
    private var queue: [Int] = []

    init(nodeCount: Int) {
        moveTo = Array(repeating: nil, count: nodeCount)
        isSeen = Array(repeating: false, count: nodeCount)
    }

    /// - Parameters:
    ///   - sources: Where a chain may begin, best first.
    ///   - isGoal: Where it may end, by node; false for every source.
    ///   - moves: Calls back with every allowed move away from the given node, until the
    ///     callback returns `false`.
    /// - Returns: The moves of the chain, all of them possible at once; `nil` if there is none.
    mutating func shortest(
        from sources: [Int], isGoal: [Bool],
        moves: (_ source: Int, _ visit: (LayoutMove) -> Bool) -> Void
    ) -> [LayoutMove]? {
        queue = sources
        for source in sources { isSeen[source] = true }
        var head = 0
        var goal: Int?
        while head < queue.count, goal == nil {
            let node = queue[head]
            head += 1
            moves(node) { move in
                if isSeen[move.destination] { return true }
                isSeen[move.destination] = true
                moveTo[move.destination] = move
                if isGoal[move.destination] {
                    goal = move.destination
                    return false
                }
                queue.append(move.destination)
                return true
            }
        }
        guard var node = goal else { return nil }
        var chain: [LayoutMove] = []
        while let move = moveTo[node] {
            chain.append(move)
            node = move.source
        }
        return chain.reversed()
    }
}
