/// The hierarchy of zones, machines and storage nodes, all identified by array index. Zones are
/// sorted by name, and machines by their first node.
struct FailureDomains: Sendable {
    /// The machines of each zone.
    private(set) var zones: [[Int]]
    /// The nodes of each machine.
    private(set) var machines: [[Int]] = []
    /// By node: its zone and its machine.
    let zoneOf: [Int]
    private(set) var machineOf: [Int] = []

    init(_ nodes: [LayoutNode]) {
        let names = Set(nodes.map(\.zone)).sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        let zoneIndex = Dictionary(uniqueKeysWithValues: names.enumerated().map { ($1, $0) })
        zoneOf = nodes.map { zoneIndex[$0.zone]! }
        zones = names.map { _ in [] }
        var machineIndexByName: [[String]: Int] = [:]
        for (index, node) in nodes.enumerated() {
            let machine = machineIndexByName[[node.zone, node.machine]] ?? machines.count
            if machine == machines.count {
                machines.append([])
                zones[zoneOf[index]].append(machine)
                if !node.machine.isEmpty {
                    machineIndexByName[[node.zone, node.machine]] = machine
                }
            }
            machines[machine].append(index)
            machineOf.append(machine)
        }
    }

    /// The number of nodes in each machine and in each zone.
    var machineSizes: [Int] { machines.map(\.count) }
    var zoneSizes: [Int] { perZone(machineSizes) }

    var hasSharedMachine: Bool { machines.count < machineOf.count }

    /// Sums per-node values for each machine.
    func perMachine(_ byNode: [Int]) -> [Int] { machines.map { $0.reduce(0) { $0 + byNode[$1] } } }

    /// Sums per-machine values for each zone.
    func perZone(_ byMachine: [Int]) -> [Int] { zones.map { $0.reduce(0) { $0 + byMachine[$1] } } }
}
