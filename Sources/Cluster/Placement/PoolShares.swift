/// Computes how many of a pool's replicas each node should hold, by dividing them among zones, then
/// machines, then nodes. A pool is the set of partitions for replicated chunks or for one erasure
/// profile. ``LayoutSolver`` then chooses which partitions go where.
struct PoolShares {
    let domains: FailureDomains
    let partitions: Int
    /// Replicas of each partition: at most as many as there are nodes.
    let copies: Int
    /// By node: the replicas that it holds or is receiving.
    let held: [Int]
    /// The most replicas of one partition in a zone, and on a machine. These *spread limits* take
    /// precedence over capacity and over shedding from nearly full disks. They are exceeded only if
    /// a replica has no other node that is not full.
    private let zoneMax: Int
    private let machineMax: Int
    private let hasSpreadLimits: Bool

    /// - Parameter parity: M of an erasure profile; `nil` for copies.
    init(_ domains: FailureDomains, partitions: Int, copies: Int, parity: Int?, held: [Int]) {
        self.domains = domains
        self.partitions = partitions
        self.copies = copies
        self.held = held
        let perMachine = Quota.minimumLimit(of: copies, caps: domains.machineSizes)
        if let parity {
            // A chunk survives losing M fragments, so that is the limit wherever it can be met.
            zoneMax =
                Quota.minimumLimit(of: copies, caps: domains.zoneSizes) <= parity ? parity : copies
            machineMax = perMachine <= parity ? parity : copies
        } else {
            zoneMax = copies
            machineMax = perMachine
        }
        hasSpreadLimits = zoneMax < copies || domains.hasSharedMachine && machineMax < copies
    }

    private var total: Int { partitions * copies }

    /// Whether all replicas fit within these per-node caps and the spread limits.
    func fits(_ caps: [Int]) -> Bool {
        fitting(caps.map { min($0, partitions) }, zone: zoneMax, machine: machineMax) >= total
    }

    /// Each node's share of the replicas, proportional to `weights` as far as the spread limits
    /// allow.
    func fair(by weights: [Int]) -> [Int] {
        let caps = weights.map { _ in partitions }
        guard hasSpreadLimits else {
            return Quota.shares(
                of: total, weights: weights, lower: caps.map { _ in 0 }, upper: caps, held: held)
        }
        return divide(by: weights, caps: caps, zone: zoneMax, machine: machineMax, evenly: false)
    }

    /// The number of replicas that each node should hold. Zones and machines get shares as even as
    /// they allow, and nodes share by capacity. Unless there are too few nodes, no node exceeds its
    /// entry in `limits` or ``PlacementLimits/overloadFactor`` times its share, and a full node
    /// gets no more than it has.
    func quotas(of nodes: [LayoutNode], limits: [Int]) -> [Int] {
        let weights = nodes.map { Quota.weight(ofBytes: $0.capacityBytes) }
        var most = nodes.indices.map { nodes[$0].isFull ? min(held[$0], limits[$0]) : limits[$0] }
        // The spread limits outrank the disk limits, so lift those on nodes that are not full.
        if hasSpreadLimits, fitting(most, zone: zoneMax, machine: machineMax) < total {
            most = nodes.indices.map { nodes[$0].isFull ? held[$0] : partitions }
        }
        // As a last resort, full nodes get replicas too.
        if most.reduce(0, +) < total { most = limits }
        let caps = caps(by: weights, within: most)
        let unavoidable = Quota.minimumLimit(
            of: total, caps: domains.perMachine(caps), unit: partitions)
        // Find the fewest replicas of a partition per zone, then per machine, at which all fit.
        var zone = 1
        var machine = unavoidable
        while fitting(caps, zone: zone, machine: max(machineMax, unavoidable)) < total { zone += 1 }
        while fitting(caps, zone: zone, machine: machine) < total { machine += 1 }
        return divide(by: weights, caps: caps, zone: zone, machine: machine, evenly: true)
    }

    /// Per-node caps of `overloadFactor` times the node's share, within `most`. The factor doubles
    /// only as often as needed to fit all replicas within the spread limits.
    private func caps(by weights: [Int], within most: [Int]) -> [Int] {
        let weight = weights.reduce(0, +)
        let needed = hasSpreadLimits ? fair(by: weights) : weights.map { _ in 0 }
        let goal = min(total, fitting(most, zone: zoneMax, machine: machineMax))
        var factor = PlacementLimits.overloadFactor
        while factor < partitions {
            let caps = most.indices.map { node -> Int in
                let share: Int = total * weights[node] / weight + 1
                return min(most[node], max(needed[node], share * factor))
            }
            if caps.reduce(0, +) >= total, fitting(caps, zone: zoneMax, machine: machineMax) >= goal
            {
                return caps
            }
            factor *= 2
        }
        return most
    }

    /// How many replicas fit within `caps`, if a partition may have at most `zone` replicas in a
    /// zone and `machine` on a machine.
    private func fitting(_ caps: [Int], zone: Int, machine: Int) -> Int {
        domains.perZone(domains.perMachine(caps).map { min($0, machine * partitions) })
            .reduce(0) { $0 + min($1, zone * partitions) }
    }

    /// The inputs for one level of the hierarchy: zones, machines or nodes.
    private typealias Level = (weights: [Int], caps: [Int], held: [Int])

    private func divide(
        by weights: [Int], caps: [Int], zone: Int, machine: Int, evenly: Bool
    ) -> [Int] {
        let machines: Level = (
            domains.perMachine(weights),
            domains.perMachine(caps).map { min($0, machine * partitions) }, domains.perMachine(held)
        )
        let zones: Level = (
            domains.perZone(machines.weights),
            domains.perZone(machines.caps).map { min($0, zone * partitions) },
            domains.perZone(machines.held)
        )
        let byZone = split([total], among: [Array(domains.zones.indices)], zones, evenly: evenly)
        let byMachine = split(byZone, among: domains.zones, machines, evenly: evenly)
        return split(byMachine, among: domains.machines, (weights, caps, held), evenly: false)
    }

    /// Divides each total among the members of its group.
    ///
    /// - Parameter evenly: Members differ by at most one replica of each partition, if caps allow.
    private func split(_ totals: [Int], among groups: [[Int]], _ level: Level, evenly: Bool)
        -> [Int]
    {
        var result = level.caps.map { _ in 0 }
        for (total, members) in zip(totals, groups) {
            let caps = members.map { level.caps[$0] }
            let most = Quota.minimumLimit(of: total, caps: caps, unit: partitions) * partitions
            let shares = Quota.shares(
                of: total, weights: members.map { level.weights[$0] },
                lower: caps.map { evenly ? min($0, most - partitions) : 0 },
                upper: caps.map { evenly ? min($0, most) : $0 },
                held: members.map { level.held[$0] })
            for (member, share) in zip(members, shares) { result[member] = share }
        }
        return result
    }
}
