/// The two main phases of a layout: placing missing replicas, then moving replicas until every node
/// is near its quota (its target number of replicas).
extension LayoutSolver {
    /// Gives every partition all its replicas. Each missing one goes to a node that the zone and
    /// machine bounds permit, drawn by a hash and weighted by the node's unfilled quota.
    mutating func fill() {
        for partition in replicaNodes.indices {
            while replicaNodes[partition].count < copies {
                let node = drawDestination(of: partition)
                replicaNodes[partition].append(node)
                partitionsOf[node].append(partition)
                load[node] += 1
            }
        }
    }

    private func drawDestination(of partition: Int) -> Int {
        // If zones below their lower bound need all remaining replicas, no other zone qualifies.
        let isZoneForced = copies - replicaNodes[partition].count == missing(partition)
        let isOpen = zoneUpper.indices.map { zone in
            let bound = isZoneForced ? zoneLower[zone] : zoneUpper[zone]
            return claimedCount(of: partition, zone: zone) < bound
        }
        var destinations = ids.indices.filter {
            machineMayTake(partition, on: $0, isZoneOpen: isOpen[zoneOf[$0]])
                && !replicaNodes[partition].contains($0)
        }
        if destinations.contains(where: { !isFull[$0] }) { destinations.removeAll { isFull[$0] } }
        let unfilledQuota = destinations.reduce(0) { $0 + max(0, quota[$1] - load[$1]) }
        if unfilledQuota > 0 {
            var ticket = Int(
                tieBreaker(partition, replicaNodes[partition].count) % UInt64(unfilledQuota))
            for node in destinations {
                ticket -= max(0, quota[node] - load[node])
                if ticket < 0 { return node }
            }
        }
        // No eligible node is below its quota, so choose the one that exceeds it least.
        let least = destinations.min {
            let left = load[$0] - quota[$0]
            let right = load[$1] - quota[$1]
            return left != right
                ? left < right : tieBreaker(partition, $0) > tieBreaker(partition, $1)
        }
        guard let least else { preconditionFailure("the zone bounds always leave a destination") }
        return least
    }

    /// Moves replicas from nodes above their quota to nodes below it. Only a node that is off by
    /// more than ``PlacementLimits/slackPercent`` triggers moves, until it is at its quota or no
    /// move is possible.
    mutating func balance() {
        var isStuck = [Bool](repeating: false, count: ids.count)
        func isOff(_ node: Int, by difference: Int) -> Bool {
            difference > max(1, quota[node] * PlacementLimits.slackPercent / 100)
        }
        for node in ids.indices where isOff(node, by: quota[node] - load[node]) {
            while load[node] < quota[node], !isStuck[node] {
                isStuck[node] = !pull(into: node)
            }
        }
        for node in ids.indices where isOff(node, by: load[node] - quota[node]) {
            while load[node] > quota[node], !isStuck[node] {
                isStuck[node] = !push(outOf: node)
            }
        }
    }

    /// Moves one replica to the node from one above its quota. Returns `false` if none can move.
    private mutating func pull(into destination: Int) -> Bool {
        let sources = ids.indices.filter { load[$0] > quota[$0] }
            .sorted {
                let left = load[$0] - quota[$0]
                let right = load[$1] - quota[$1]
                return left != right ? left > right : $0 < $1
            }
        for source in sources {
            if let move = directMove(from: source, to: destination) {
                perform([move])
                return true
            }
        }
        guard let chain = chain(from: sources, isGoal: ids.indices.map { $0 == destination }) else {
            return false
        }
        perform(chain)
        return true
    }

    /// Moves one replica from the node to one below its quota. Returns `false` if none can move.
    private mutating func push(outOf source: Int) -> Bool {
        let destinations = ids.indices.filter { load[$0] < quota[$0] }
            .sorted {
                let left = quota[$0] - load[$0]
                let right = quota[$1] - load[$1]
                return left != right ? left > right : $0 < $1
            }
        for destination in destinations {
            if let move = directMove(from: source, to: destination) {
                perform([move])
                return true
            }
        }
        guard let chain = chain(from: [source], isGoal: zip(load, quota).map { $0 < $1 })
        else { return false }
        perform(chain)
        return true
    }

    private func directMove(from source: Int, to destination: Int) -> LayoutMove? {
        var best: LayoutMove?
        var bestRank: UInt64 = 0
        for partition in partitionsOf[source]
        where canMove(partition, from: source, to: destination) {
            let rank = tieBreaker(partition, destination)
            if best == nil || rank > bestRank {
                best = LayoutMove(partition: partition, source: source, destination: destination)
                bestRank = rank
            }
        }
        return best
    }

    /// The shortest chain of moves through intermediate nodes, for when no direct move is allowed.
    private func chain(from sources: [Int], isGoal: [Bool]) -> [LayoutMove]? {
        var search = PathSearch(nodeCount: ids.count)
        return search.shortest(from: sources, isGoal: isGoal) { source, visit in
            for partition in partitionsOf[source] {
                for destination in ids.indices
                where canMove(partition, from: source, to: destination) {
                    let move = LayoutMove(
                        partition: partition, source: source, destination: destination)
                    if !visit(move) { return }
                }
            }
        }
    }

    private mutating func perform(_ chain: [LayoutMove]) {
        for move in chain {
            guard let position = replicaNodes[move.partition].firstIndex(of: move.source),
                let listed = partitionsOf[move.source].firstIndex(of: move.partition)
            else { preconditionFailure("a move's source must be a replica node") }
            replicaNodes[move.partition][position] = move.destination
            partitionsOf[move.source].swapAt(listed, partitionsOf[move.source].count - 1)
            partitionsOf[move.source].removeLast()
            partitionsOf[move.destination].append(move.partition)
            load[move.source] -= 1
            load[move.destination] += 1
        }
    }
}
