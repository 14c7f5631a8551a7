import Core

/// The last phase of a layout: ordering the nodes within each partition's list, which moves no
/// data. Reads prefer the first node, so that position is spread over the nodes.
extension LayoutSolver {
    /// Orders the lists so that every node is first in about 1/`copies` of its partitions. Existing
    /// first nodes stay first where possible, and the other nodes keep their relative order.
    mutating func orderFirsts(current: [[NodeID]]) {
        var firsts = Firsts(nodeCount: ids.count)
        var unassigned: [Int] = []
        for partition in replicaNodes.indices {
            guard let first = replicaNodes[partition].first else { continue }
            if current[partition].first == ids[first] {
                firsts.append(partition, to: first)
            } else {
                unassigned.append(partition)
            }
        }
        for partition in unassigned {
            let node = replicaNodes[partition].min {
                let left = firsts.count($0) * load[$1]
                let right = firsts.count($1) * load[$0]
                return left != right
                    ? left < right : tieBreaker(partition, $0) > tieBreaker(partition, $1)
            }
            if let node { firsts.append(partition, to: node) }
        }
        balanceFirsts(&firsts)
        for (node, partitions) in firsts.partitions.enumerated() {
            for partition in partitions {
                guard let position = replicaNodes[partition].firstIndex(of: node) else { continue }
                replicaNodes[partition].remove(at: position)
                replicaNodes[partition].insert(node, at: 0)
            }
        }
    }

    /// Orders the nodes of erasure-coded partitions pseudo-randomly. Healthy reads use only data
    /// fragments, so every node should get each slot (fragment position) equally often.
    mutating func shuffleSlots(of partitions: [Int]) {
        for partition in partitions {
            // Use a different hash from the one that selected these nodes, which would bias the
            // order.
            replicaNodes[partition] = replicaNodes[partition]
                .map { (tieBreaker(replicaNodes.count + partition, $0), $0) }.sorted { $0 < $1 }
                .map(\.1)
        }
    }

    private struct Firsts {
        /// By node: the partitions in which it is first.
        var partitions: [[Int]]

        init(nodeCount: Int) { partitions = Array(repeating: [], count: nodeCount) }

        func count(_ node: Int) -> Int { partitions[node].count }

        mutating func append(_ partition: Int, to node: Int) { partitions[node].append(partition) }

        mutating func perform(_ chain: [LayoutMove]) {
            for move in chain {
                if let index = partitions[move.source].firstIndex(of: move.partition) {
                    partitions[move.source].remove(at: index)
                }
                partitions[move.destination].append(move.partition)
            }
        }
    }

    /// Reassigns first positions until each node's count is within the slack of its share.
    private func balanceFirsts(_ firsts: inout Firsts) {
        let shares = load.map { $0 / copies }
        for node in ids.indices {
            let slack = max(1, shares[node] * PlacementLimits.slackPercent / 100)
            while firsts.count(node) > shares[node] + 1 + slack {
                guard
                    let chain = chain(
                        in: firsts, from: [node],
                        isGoal: ids.indices.map { firsts.count($0) < shares[$0] + 1 })
                else { break }
                firsts.perform(chain)
            }
            while firsts.count(node) < shares[node] - slack {
                let sources = ids.indices.filter { firsts.count($0) > shares[$0] }
                guard
                    let chain = chain(
                        in: firsts, from: sources, isGoal: ids.indices.map { $0 == node })
                else { break }
                firsts.perform(chain)
            }
        }
    }

    private func chain(
        in firsts: Firsts, from sources: [Int], isGoal: [Bool]
    ) -> [LayoutMove]? {
        var search = PathSearch(nodeCount: ids.count)
        return search.shortest(from: sources, isGoal: isGoal) { source, visit in
            for partition in firsts.partitions[source] {
                for destination in replicaNodes[partition] where destination != source {
                    let move = LayoutMove(
                        partition: partition, source: source, destination: destination)
                    if !visit(move) { return }
                }
            }
        }
    }
}
