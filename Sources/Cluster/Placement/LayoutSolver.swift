import Core

/// The working state of ``Layout`` for one pool: the partitions of replicated chunks, or those of
/// one erasure profile. `init` computes each node's quota and drops the replicas that violate the
/// bounds; `fill()` and `balance()` then complete the layout. Nodes, zones, machines and partitions
/// are array indices, with nodes sorted by id.
///
/// Invariants: a partition's replicas are on distinct nodes, and `load` counts the replicas on each
/// node. Once ``fill()`` has run, a partition has between `zoneLower` and `zoneUpper` replicas in
/// each zone, and likewise on each machine.
///
/// These bounds are the domain's quota divided by the number of partitions, rounded down and up.
/// That quotient is a fractional solution, so by the integrality of network flows an integer
/// solution exists within the bounds. Hence a missing replica can always be placed, and a chain of
/// moves that reaches the quotas always exists. If it would lead through a full node, loads stay
/// off their quotas.
struct LayoutSolver {
    let ids: [NodeID]
    let zoneOf: [Int]
    private let machineOf: [Int]
    private let hasSharedMachine: Bool
    /// By node: whether it accepts no replicas, because it is full or has to shed some.
    let isFull: [Bool]
    let copies: Int
    /// The number of replicas that each node should hold.
    let quota: [Int]
    let zoneLower: [Int]
    let zoneUpper: [Int]
    private let machineLower: [Int]
    private let machineUpper: [Int]
    /// By zone: the machines with a lower bound above 0.
    private let requiredMachines: [[Int]]
    /// By node: a hash seed derived from its id.
    private let salt: [UInt64]

    /// By partition: the nodes that hold its replicas.
    var replicaNodes: [[Int]]
    var load: [Int]
    /// Partitions of each node, in no particular (but reproducible) order.
    var partitionsOf: [[Int]]

    init(
        current: [[NodeID]], nodes: [LayoutNode], replicas: Int, parity: Int? = nil,
        partitionBytes: UInt64 = 0, sharesDisks: Bool = false
    ) {
        let sorted = nodes.sorted { $0.id < $1.id }
        ids = sorted.map(\.id)
        let indexOf = Dictionary(uniqueKeysWithValues: ids.enumerated().map { ($1, $0) })
        let domains = FailureDomains(sorted)
        zoneOf = domains.zoneOf
        machineOf = domains.machineOf
        hasSharedMachine = domains.hasSharedMachine
        copies = min(replicas, sorted.count)
        salt = ids.map { $0.high ^ ($0.low &* 0x9E37_79B9_7F4A_7C15) }
        replicaNodes = current.map { list in
            var kept: [Int] = []
            for id in list {
                if let index = indexOf[id], !kept.contains(index) { kept.append(index) }
            }
            return kept
        }
        load = Array(repeating: 0, count: sorted.count)
        for list in replicaNodes { for node in list { load[node] += 1 } }
        let shares = PoolShares(
            domains, partitions: current.count, copies: copies, parity: parity, held: load)
        let limits = ReplicaLimits(
            nodes: sorted, shares: shares, partitionBytes: partitionBytes, sharesDisks: sharesDisks)
        isFull = zip(sorted, limits.isShedding).map { $0.isFull || $1 }
        quota = shares.quotas(of: sorted, limits: limits.maxReplicas)
        let partitions = max(1, current.count)
        let byMachine = domains.perMachine(quota)
        zoneLower = domains.perZone(byMachine).map { $0 / partitions }
        zoneUpper = domains.perZone(byMachine).map { ($0 + partitions - 1) / partitions }
        // A single-node machine gets no lower bound, so that it is balanced with slack like any
        // node.
        let machines = zip(domains.machineSizes, byMachine)
        let lower: [Int] = machines.map { $0 == 1 ? 0 : $1 / partitions }
        machineLower = lower
        machineUpper = machines.map { (size: Int, quota: Int) -> Int in
            size == 1 ? 1 : (quota + partitions - 1) / partitions
        }
        requiredMachines = domains.zones.map { $0.filter { lower[$0] > 0 } }
        partitionsOf = Array(repeating: [], count: sorted.count)
        for partition in replicaNodes.indices { trim(partition) }
        for (partition, list) in replicaNodes.enumerated() {
            for node in list { partitionsOf[node].append(partition) }
        }
    }

    var lists: [[NodeID]] { replicaNodes.map { $0.map { ids[$0] } } }

    // MARK: Placement constraints

    func replicaCount(of partition: Int, zone: Int) -> Int {
        replicaNodes[partition].reduce(0) { $0 + (zoneOf[$1] == zone ? 1 : 0) }
    }

    private func replicaCount(of partition: Int, machine: Int) -> Int {
        replicaNodes[partition].count { machineOf[$0] == machine }
    }

    /// The partition's replicas in the zone, plus those that the zone's machines still need to
    /// reach their lower bounds.
    func claimedCount(of partition: Int, zone: Int) -> Int {
        requiredMachines[zone].reduce(replicaCount(of: partition, zone: zone)) {
            $0 + max(0, machineLower[$1] - replicaCount(of: partition, machine: $1))
        }
    }

    /// Whether the bounds of the node's machine allow it another replica of the partition.
    ///
    /// - Parameter isZoneOpen: The zone's `claimedCount` may grow. If not, only a machine below its
    ///   lower bound qualifies, since the count already includes that replica.
    func machineMayTake(_ partition: Int, on node: Int, isZoneOpen: Bool) -> Bool {
        guard hasSharedMachine else { return isZoneOpen }
        let machine = machineOf[node]
        return replicaCount(of: partition, machine: machine)
            < (isZoneOpen ? machineUpper[machine] : machineLower[machine])
    }

    private func machineMayRelease(_ partition: Int, from node: Int) -> Bool {
        let machine = machineOf[node]
        return machineLower[machine] == 0
            || replicaCount(of: partition, machine: machine) > machineLower[machine]
    }

    /// Whether moving the partition's replica from `source` to `destination` is allowed.
    func canMove(_ partition: Int, from source: Int, to destination: Int) -> Bool {
        if isFull[destination] || replicaNodes[partition].contains(destination) { return false }
        if machineOf[source] == machineOf[destination] { return true }
        guard machineMayRelease(partition, from: source),
            machineMayTake(partition, on: destination, isZoneOpen: true)
        else { return false }
        let from = zoneOf[source]
        let to = zoneOf[destination]
        if from == to { return true }
        return replicaCount(of: partition, zone: from) > zoneLower[from]
            && replicaCount(of: partition, zone: to) < zoneUpper[to]
    }

    /// A deterministic hash that breaks ties. It makes a node share its partitions with many
    /// others, so that all of them take part in the repair when it is lost.
    func tieBreaker(_ partition: Int, _ node: Int) -> UInt64 {
        var random = SeededRandom(seed: salt[node] ^ UInt64(partition) << 32)
        return random.next()
    }

    /// Drops the replicas that exceed the bounds or the number of copies, from the most overloaded
    /// nodes first.
    private mutating func trim(_ partition: Int) {
        func drop(where isCandidate: (Int) -> Bool) {
            let candidates = replicaNodes[partition].filter {
                isCandidate($0) && machineMayRelease(partition, from: $0)
            }
            guard let node = candidates.max(by: { load[$0] - quota[$0] < load[$1] - quota[$1] })
            else { preconditionFailure("a partition above a bound has a node to drop") }
            replicaNodes[partition].removeAll { $0 == node }
            load[node] -= 1
        }
        for machine in hasSharedMachine ? replicaNodes[partition].map({ machineOf[$0] }) : [] {
            while replicaCount(of: partition, machine: machine) > machineUpper[machine] {
                drop { machineOf[$0] == machine }
            }
        }
        for zone in zoneUpper.indices {
            while claimedCount(of: partition, zone: zone) > zoneUpper[zone] {
                drop { zoneOf[$0] == zone }
            }
        }
        // Drop more to leave places for the zones that are below their lower bound.
        while replicaNodes[partition].count + missing(partition) > copies {
            drop { claimedCount(of: partition, zone: zoneOf[$0]) > zoneLower[zoneOf[$0]] }
        }
    }

    /// How many replicas the partition still needs in zones and machines below their lower bound.
    func missing(_ partition: Int) -> Int {
        if zoneLower.allSatisfy({ $0 == 0 }) { return 0 }
        return zoneLower.indices.reduce(-replicaNodes[partition].count) {
            $0 + max(zoneLower[$1], claimedCount(of: partition, zone: $1))
        }
    }
}
