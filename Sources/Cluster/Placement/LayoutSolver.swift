import Core

/// The work sheet of ``Layout``: everything by index, nodes in the order of their ids.
///
/// Invariants: a partition's holders are distinct; `load` counts them; a partition has between
/// `zoneLower` and `zoneUpper` holders in each zone once ``fill()`` has run, and likewise on each
/// machine.
///
/// These bounds are the domain's quota per partition, rounded down and up. Since every quota per
/// partition is itself a (fractional) answer, whole answers exist within these bounds (integrality
/// of flows), so a gap can always be filled and a chain of moves to the quotas always exists; where
/// it would lead through full nodes, which take nothing, loads stay off their quotas.
struct LayoutSolver {
    let ids: [NodeID]
    let zoneOf: [Int]
    private let machineOf: [Int]
    private let hasSharedMachine: Bool
    /// They take nothing: they are full, or have to shed some of what they have.
    let isFull: [Bool]
    let copies: Int
    /// Whole replicas each node should hold.
    let quota: [Int]
    let zoneLower: [Int]
    let zoneUpper: [Int]
    private let machineLower: [Int]
    private let machineUpper: [Int]
    /// By zone: the machines with a lower bound above 0.
    private let requiredMachines: [[Int]]
    private let salt: [UInt64]

    var holders: [[Int]]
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
        holders = current.map { list in
            var kept: [Int] = []
            for id in list {
                if let index = indexOf[id], !kept.contains(index) { kept.append(index) }
            }
            return kept
        }
        load = Array(repeating: 0, count: sorted.count)
        for list in holders { for node in list { load[node] += 1 } }
        let shares = PoolShares(
            domains, partitions: current.count, copies: copies, parity: parity, held: load)
        let limits = ReplicaLimits(
            nodes: sorted, shares: shares, partitionBytes: partitionBytes, sharesDisks: sharesDisks)
        isFull = zip(sorted, limits.isShedding).map { $0.isFull || $1 }
        quota = shares.quotas(of: sorted, limits: limits.most)
        let partitions = max(1, current.count)
        let byMachine = domains.perMachine(quota)
        zoneLower = domains.perZone(byMachine).map { $0 / partitions }
        zoneUpper = domains.perZone(byMachine).map { ($0 + partitions - 1) / partitions }
        // A machine of one node is balanced like any node, with slack.
        let machines = zip(domains.machineSizes, byMachine)
        let lower: [Int] = machines.map { $0 == 1 ? 0 : $1 / partitions }
        machineLower = lower
        machineUpper = machines.map { (size: Int, quota: Int) -> Int in
            size == 1 ? 1 : (quota + partitions - 1) / partitions
        }
        requiredMachines = domains.zones.map { $0.filter { lower[$0] > 0 } }
        partitionsOf = Array(repeating: [], count: sorted.count)
        for partition in holders.indices { trim(partition) }
        for (partition, list) in holders.enumerated() {
            for node in list { partitionsOf[node].append(partition) }
        }
    }

    var lists: [[NodeID]] { holders.map { $0.map { ids[$0] } } }

    // MARK: What a partition may have

    func holderCount(of partition: Int, zone: Int) -> Int {
        holders[partition].reduce(0) { $0 + (zoneOf[$1] == zone ? 1 : 0) }
    }

    private func holderCount(of partition: Int, machine: Int) -> Int {
        holders[partition].count { machineOf[$0] == machine }
    }

    /// The zone's holders, and those that its machines must still get.
    func claimedCount(of partition: Int, zone: Int) -> Int {
        requiredMachines[zone].reduce(holderCount(of: partition, zone: zone)) {
            $0 + max(0, machineLower[$1] - holderCount(of: partition, machine: $1))
        }
    }

    /// - Parameter isZoneOpen: The node's zone may claim one more holder.
    func machineMayTake(_ partition: Int, on node: Int, isZoneOpen: Bool) -> Bool {
        guard hasSharedMachine else { return isZoneOpen }
        let machine = machineOf[node]
        return holderCount(of: partition, machine: machine)
            < (isZoneOpen ? machineUpper[machine] : machineLower[machine])
    }

    private func machineMayGive(_ partition: Int, from node: Int) -> Bool {
        let machine = machineOf[node]
        return machineLower[machine] == 0
            || holderCount(of: partition, machine: machine) > machineLower[machine]
    }

    /// Whether `giver` (a holder) may hand the partition to `taker`.
    func canMove(_ partition: Int, from giver: Int, to taker: Int) -> Bool {
        if isFull[taker] || holders[partition].contains(taker) { return false }
        if machineOf[giver] == machineOf[taker] { return true }
        guard machineMayGive(partition, from: giver),
            machineMayTake(partition, on: taker, isZoneOpen: true)
        else { return false }
        let (from, to) = (zoneOf[giver], zoneOf[taker])
        if from == to { return true }
        return holderCount(of: partition, zone: from) > zoneLower[from]
            && holderCount(of: partition, zone: to) < zoneUpper[to]
    }

    /// Spreads choices that are equally good, so that a node shares its partitions with many others
    /// and they all help when it is lost.
    func chance(_ partition: Int, _ node: Int) -> UInt64 {
        var random = SeededRandom(seed: salt[node] ^ UInt64(partition) << 32)
        return random.next()
    }

    /// Takes away holders that break the bounds or are too many, those of the most overloaded
    /// nodes first.
    private mutating func trim(_ partition: Int) {
        func drop(where isCandidate: (Int) -> Bool) {
            let candidates = holders[partition].filter {
                isCandidate($0) && machineMayGive(partition, from: $0)
            }
            guard let node = candidates.max(by: { load[$0] - quota[$0] < load[$1] - quota[$1] })
            else { preconditionFailure("a partition above a bound has a holder to drop") }
            holders[partition].removeAll { $0 == node }
            load[node] -= 1
        }
        for machine in hasSharedMachine ? holders[partition].map({ machineOf[$0] }) : [] {
            while holderCount(of: partition, machine: machine) > machineUpper[machine] {
                drop { machineOf[$0] == machine }
            }
        }
        for zone in zoneUpper.indices {
            while claimedCount(of: partition, zone: zone) > zoneUpper[zone] {
                drop { zoneOf[$0] == zone }
            }
        }
        // Gaps needed for zones that have too few.
        while holders[partition].count + missing(partition) > copies {
            drop { claimedCount(of: partition, zone: zoneOf[$0]) > zoneLower[zoneOf[$0]] }
        }
    }

    /// Copies that must still come from zones and machines below their lower bound.
    func missing(_ partition: Int) -> Int {
        if zoneLower.allSatisfy({ $0 == 0 }) { return 0 }
        return zoneLower.indices.reduce(-holders[partition].count) {
            $0 + max(zoneLower[$1], claimedCount(of: partition, zone: $1))
        }
    }
}
