import Core
import Testing

@testable import NodeAssembly

struct DiskMachineTests {
    @Test func `the machine survives added, removed, hung and swapped disks, and any crash`() {
        var starts = 0
        for seed in 1...max(supervisorSeeds, 1_000) {
            var shelf = SimulatedDisks(seed: seed)
            for _ in 0..<400 {
                shelf.injectFault()
                shelf.tick()
            }
            shelf.heal()
            #expect(shelf.violations.isEmpty, "seed \(seed): \(shelf.violations.prefix(3))")
            guard shelf.violations.isEmpty else { return }
            starts += shelf.startCount
        }
        #expect(starts > 1_000)
    }
}

/// Four mount points and seven disks around a ``DiskMachine``: four of the cluster, a blank one, an
/// older copy of the first, and one of another cluster.
private struct SimulatedDisks {
    struct Disk {
        var identity: NodeIdentity?
        var mount: Int?
        var hungSince: UInt64?
    }

    struct Run {
        let disk: Int
        var isConnected = true
        var hasFailed = false
    }

    static let cluster = ClusterID(high: 0, low: 1)
    static let rules = DiskRules(requiresMounts: true, systemDevices: [100])

    var random: SeededRandom
    var now: UInt64 = 0
    var disks: [Disk]
    var machine: DiskMachine?
    var runs: [DiskMachine.RunID: Run] = [:]
    var inspecting: Set<Int> = []
    var crashesOneIn = 30
    var violations: [String] = []
    var startCount = 0

    init(seed: UInt64) {
        random = SeededRandom(seed: seed)
        disks = (0..<4).map { Disk(identity: Self.identity($0, Self.cluster), mount: $0) }
        disks += [
            Disk(), Disk(identity: Self.identity(0, Self.cluster)),
            Disk(identity: Self.identity(9, ClusterID(high: 0, low: 2))),
        ]
    }

    static func identity(_ number: Int, _ cluster: ClusterID) -> NodeIdentity {
        NodeIdentity(node: NodeID(high: 0, low: UInt64(number)), cluster: cluster, role: .storage)
    }

    mutating func oneIn(_ count: Int) -> Bool {
        count > 0 && Int.random(in: 0..<count, using: &random) == 0
    }

    mutating func require(_ condition: Bool, _ text: String) {
        if !condition { violations.append("at \(now / 1000) s: \(text)") }
    }

    func disk(at entry: Int) -> Int? { disks.firstIndex { $0.mount == entry } }

    /// `nil` while the disk hangs.
    func inspect(_ entry: Int) -> DiskFacts? {
        let index = disk(at: entry)
        if let index, disks[index].hungSince != nil { return nil }
        return DiskFacts(
            path: "/d\(entry)", realPath: "/d\(entry)", device: UInt64(index ?? 100),
            inode: index == nil ? UInt64(10 + entry) : 2,
            identity: index.flatMap { disks[$0].identity })
    }

    mutating func tick() {
        now += 1000
        var seen = DiskMachine.Observation(now: now)
        if machine == nil {
            let found = (0..<4).map(inspect)
            let usable = found.compactMap { $0 }.filter { $0.device != 100 }
            // The survey refuses to start with a clone or a foreign disk.
            let identities = usable.compactMap(\.identity)
            guard Set(identities.map(\.node)).count == identities.count, !identities.isEmpty,
                identities.allSatisfy({ $0.cluster == Self.cluster })
            else { return }
            machine = DiskMachine(entryCount: 4, rules: Self.rules, surveyed: usable)
            for (entry, facts) in found.enumerated() {
                seen.inspections[entry] = facts.map { .success($0) } ?? .failure(.unresponsive)
            }
        }
        for entry in inspecting.sorted() {
            guard let facts = inspect(entry) else { continue }
            inspecting.remove(entry)
            seen.inspections[entry] = .success(facts)
        }
        seen.runs = runs.mapValues(state)
        for action in machine?.step(seen) ?? [] {
            if oneIn(crashesOneIn) { return (machine, runs, inspecting) = (nil, [:], []) }
            perform(action)
        }
    }

    func state(of run: Run) -> DiskMachine.RunState {
        let disk = disks[run.disk]
        var state = DiskMachine.RunState(
            node: disk.identity?.node, identity: disk.identity, cluster: Self.cluster)
        if let since = disk.hungSince {
            state.unreadiness = "it is still being opened"
            if now >= since + 30_000 { state.fault = .unresponsive }
        } else if run.hasFailed || !run.isConnected {
            state.end = DiskMachine.Failure(text: "the disk failed")
        }
        return state
    }

    mutating func perform(_ action: DiskMachine.Action) {
        switch action {
        case .inspect(let entry):
            require(inspecting.insert(entry).inserted, "a hung disk collects inspections")
        case .start(let id, let facts):
            startCount += 1
            let index = Int(facts.device)
            guard index != 100 else { return require(false, "an empty mount point is used") }
            disks[index].identity = disks[index].identity ?? Self.identity(20, Self.cluster)
            let identity = disks[index].identity
            require(identity?.cluster == Self.cluster, "another cluster's disk is used")
            require(
                !runs.values.contains { disks[$0.disk].identity?.node == identity?.node },
                "a node runs twice")
            runs[id] = Run(disk: index)
        case .disconnect(let id): runs[id]?.isConnected = false
        case .forget(let id): runs[id] = nil
        case .probe(let id): require(runs[id] != nil, "a node that has ended is probed")
        case .announce: break
        }
    }

    mutating func unmount(_ index: Int) {
        disks[index].mount = nil
        for (id, run) in runs where run.disk == index { runs[id]?.hasFailed = true }
    }

    mutating func injectFault() {
        guard oneIn(6) else { return }
        let index = Int.random(in: disks.indices, using: &random)
        let entry = Int.random(in: 0..<4, using: &random)
        switch Int.random(in: 0..<8, using: &random) {
        case 0: unmount(index)
        case 1 where disks[index].mount != nil: disks[index].hungSince = now
        case 2...3: disks[index].hungSince = nil
        case 4... where disks[index].mount == nil && disk(at: entry) == nil:
            if disks[index].hungSince == nil { disks[index].mount = entry }
        default: break
        }
    }

    /// Puts the cluster's four disks back. Each must serve again, unless it has failed too often.
    mutating func heal() {
        crashesOneIn = 0
        for index in disks.indices {
            disks[index].hungSince = nil
            if disks[index].mount != index { unmount(index) }
        }
        for index in 0..<4 { disks[index].mount = index }
        for _ in 0..<90 { tick() }
        require(machine != nil, "the process does not start")
        for entry in machine?.entries ?? [] {
            require(
                entry.isServing || entry.problem?.description.contains("within an hour") == true,
                "a disk stays out: \(entry.problem?.description ?? "no reason")")
        }
    }
}
