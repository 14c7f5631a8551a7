import ClusterView
import Core
import Messages
import Placement
import Testing

@testable import Coordinator

@Suite struct PartitionPlannerTests {
    private func node(_ number: UInt64) -> NodeID { NodeID(high: 0, low: number) }

    private func state(storage: [UInt64], lost: [UInt64] = []) -> ClusterState {
        var state = ClusterState()
        let isTaken = state.apply(
            .with { changes in
                changes.revision = 1
                changes.epoch = 1
                changes.settings.replicationFactor = 3
                changes.nodes = (storage + lost).map { number in
                    .with {
                        $0.id = node(number).data
                        $0.role = .storage
                        $0.zone = "z\(number % 3)"
                        $0.capacityBytes = 100 << 30
                        $0.membership = lost.contains(number) ? .lost : .member
                    }
                }
            })
        precondition(isTaken)
        return state
    }

    /// Applies a change as the system range does.
    private func applied(_ change: ProtoChangePartitions, to state: ClusterState) -> ClusterState {
        var changes = ProtoChanges.with {
            $0.revision = state.revision + 1
            $0.epoch = state.epoch.rawValue + 1
        }
        var touched: [UInt32: PartitionPlace] = [:]
        func place(_ number: UInt32) -> PartitionPlace {
            touched[number] ?? state.partitions[Int(number)]
        }
        for step in change.assign {
            touched[step.partition] = PartitionPlace(
                nodes: step.nodes.compactMap { NodeID(bytes: $0) })
        }
        for step in change.begin {
            touched[step.partition] = PartitionPlace(
                nodes: place(step.partition).nodes,
                next: step.next.compactMap { NodeID(bytes: $0) })
        }
        for number in change.commit {
            touched[number] = PartitionPlace(nodes: place(number).next)
        }
        for number in change.cancel {
            touched[number] = PartitionPlace(nodes: place(number).nodes)
        }
        changes.partitions = touched.map { number, place in
            .with {
                $0.partition = number
                $0.nodes = place.nodes.map(\.data)
                $0.next = place.next.map(\.data)
            }
        }
        var next = state
        let isTaken = next.apply(changes)
        precondition(isTaken)
        return next
    }

    /// Adds a storage node, or changes its membership.
    private func settingMembership(
        of number: UInt64, to membership: ProtoMembership, in state: ClusterState
    ) -> ClusterState {
        var next = state
        let isTaken = next.apply(
            .with {
                $0.revision = state.revision + 1
                $0.epoch = state.epoch.rawValue
                $0.nodes = [
                    .with {
                        $0.id = node(number).data
                        $0.role = .storage
                        $0.capacityBytes = 100 << 30
                        $0.membership = membership
                    }
                ]
            })
        precondition(isTaken)
        return next
    }

    private func settled(_ state: ClusterState, up: [UInt64]) throws -> ClusterState {
        let planner = PartitionPlanner(state: state, up: Set(up.map(node)))
        let change = try #require(planner.change(isSettled: true))
        return applied(change.command, to: state)
    }

    @Test func `a removed node holds no copy, however recent its last heartbeat`() {
        let nodes = [node(1), node(2), node(3)]
        var cluster = applied(
            .with { $0.assign = [.with { $0.nodes = nodes.map(\.data) }] },
            to: state(storage: [1, 2, 3]))
        #expect(PartitionPlanner(state: cluster, up: Set(nodes)).underReplicatedCount == 0)
        cluster = settingMembership(of: 1, to: .left, in: cluster)
        #expect(PartitionPlanner(state: cluster, up: Set(nodes)).underReplicatedCount == 1)
    }

    @Test func `no partition is assigned until enough nodes are up and have settled`() {
        let few = PartitionPlanner(state: state(storage: [1, 2]), up: [node(1), node(2)])
        #expect(few.change(isSettled: true) == nil)
        let unresponsive = PartitionPlanner(
            state: state(storage: [1, 2, 3]), up: [node(1), node(2)])
        #expect(unresponsive.change(isSettled: true) == nil)
        let all = Set([1, 2, 3].map(node))
        let early = PartitionPlanner(state: state(storage: [1, 2, 3]), up: all)
        #expect(early.change(isSettled: false) == nil)
        #expect(early.change(isSettled: true)?.command.assign.count == PartitionID.count)
    }

    @Test func `every partition gets three distinct replica nodes`() throws {
        let assigned = try settled(state(storage: [1, 2, 3, 4, 5]), up: [1, 2, 3, 4, 5])
        for partition in assigned.partitions {
            #expect(partition.nodes.count == 3)
            #expect(Set(partition.nodes).count == 3)
            #expect(partition.next == [])
        }
        let planner = PartitionPlanner(state: assigned, up: Set((1...5).map { node($0) }))
        #expect(planner.change(isSettled: true) == nil)
    }

    @Test func `a lost node's partitions are copied before the map is switched`() throws {
        var state = try settled(state(storage: [1, 2, 3, 4, 5]), up: [1, 2, 3, 4, 5])
        state = settingMembership(of: 5, to: .lost, in: state)
        let up = Set((1...4).map { node($0) })
        let before = state.partitions.count { $0.nodes.contains(node(5)) }
        var rounds = 0
        while let change = PartitionPlanner(state: state, up: up).change(isSettled: true)?.command,
            rounds < 8
        {
            rounds += 1
            #expect(change.assign.isEmpty)
            state = applied(change, to: state)
            let planner = PartitionPlanner(state: state, up: up)
            #expect(planner.movingCount <= CoordinatorLimits.movesMax)
            for pull in planner.pulls {
                #expect(!pull.sources.contains(node(5)))
                #expect(pull.sources.count >= 2)
            }
            // Half of the pulls fail in this round and are tried again in the next.
            let half = Set(
                planner.pulls.enumerated().filter { $0.offset % 2 == 0 }.map(\.element.id))
            if let commit = planner.commit(done: half) { state = applied(commit, to: state) }
            let again = PartitionPlanner(state: state, up: up)
            if let commit = again.commit(done: Set(again.pulls.map(\.id))) {
                state = applied(commit, to: state)
            }
        }
        let remaining = state.partitions.count { $0.nodes.contains(node(5)) }
        #expect(remaining <= before - 8 * CoordinatorLimits.movesPerNodeMax)
        for partition in state.partitions { #expect(Set(partition.nodes).count == 3) }
    }

    @Test func `a move is not committed before every destination has pulled`() throws {
        var state = try settled(state(storage: [1, 2, 3]), up: [1, 2, 3])
        state = settingMembership(of: 4, to: .member, in: state)
        let up = Set((1...4).map { node($0) })
        let change = try #require(
            PartitionPlanner(state: state, up: up).change(isSettled: true)?.command)
        #expect(!change.begin.isEmpty)
        state = applied(change, to: state)
        let planner = PartitionPlanner(state: state, up: up)
        #expect(planner.commit(done: []) == nil)
        let one = try #require(planner.pulls.first)
        let number = UInt32(one.partition.rawValue)
        #expect(planner.commit(done: [one.id])?.commit == [number])
        let other = try #require(planner.pulls.last).id
        #expect(planner.commit(done: [one.id], incomplete: [other])?.isIncomplete == false)
        #expect(
            planner.commit(done: [one.id], incomplete: [one.id])?.isIncomplete == true)
        // Cancelled and begun again, the partition has taken new chunks in between.
        let next = state[one.partition].next.map(\.data)
        state = applied(.with { $0.cancel = [number] }, to: state)
        let begin = ProtoPartitionNodes.with {
            $0.partition = number
            $0.next = next
        }
        state = applied(.with { $0.begin = [begin] }, to: state)
        let again = PartitionPlanner(state: state, up: up)
        #expect(
            again.pulls.contains {
                $0.partition == one.partition && $0.destination == one.destination
            })
        #expect(again.commit(done: [one.id]) == nil)
    }

    @Test func `moves to a full node are redirected and do not block others`() throws {
        // All in one zone, so that each may take the place of any other.
        var state = try settled(state(storage: [3, 6, 9, 12, 15]), up: [3, 6, 9, 12, 15])
        state = settingMembership(of: 15, to: .lost, in: state)
        let full = node(3)
        let up = Set([3, 6, 9, 12].map { node($0) })
        func movesToFull() -> Int {
            state.partitions.count { $0.next.contains(full) && !$0.nodes.contains(full) }
        }
        let first = try #require(
            PartitionPlanner(state: state, up: up).change(isSettled: true)?.command)
        state = applied(first, to: state)
        let stuck = movesToFull()
        #expect(stuck > 0)
        let planner = PartitionPlanner(state: state, up: up, full: [full])
        let second = try #require(planner.change(isSettled: true)?.command)
        #expect(second.cancel.count == stuck)
        state = applied(second, to: state)
        #expect(movesToFull() == 0)
        #expect(
            PartitionPlanner(state: state, up: up).movingCount == CoordinatorLimits.movesMax)
    }

    @Test func `an unresponsive node is assigned no partitions`() throws {
        var state = try settled(state(storage: [1, 2, 3]), up: [1, 2, 3])
        state = settingMembership(of: 4, to: .member, in: state)
        let up = Set((1...3).map { node($0) })
        let change = PartitionPlanner(state: state, up: up).change(isSettled: true)?.command
        #expect(change?.begin.allSatisfy { $0.next.allSatisfy { $0 != node(4).data } } ?? true)
    }

    /// Five nodes in zones of two, two and one, as small clusters have them: the last one holds a
    /// copy of everything, and is full when the others are half empty.
    @Test func `a nearly full node sheds partitions before it refuses writes`() throws {
        let last = node(3)
        var state = try settled(state(storage: [1, 2, 3, 4, 5]), up: [1, 2, 3, 4, 5])
        #expect(state.partitions.allSatisfy { $0.nodes.contains(last) })
        let all = Set((1...5).map { node($0) })
        /// All partitions have the same size, and the disks have 100 GiB.
        func disks(_ state: ClusterState, percentOfLast percent: UInt64) -> [NodeID: DiskUse] {
            let capacity: UInt64 = 100 << 30
            let each = capacity / 100 * percent / UInt64(PartitionID.count)
            return Dictionary(
                uniqueKeysWithValues: all.map { node in
                    let used = each * UInt64(state.partitionCount(of: node))
                    return (
                        node, DiskUse(usedBytes: used, freeBytes: capacity - min(capacity, used))
                    )
                })
        }
        func step(_ disks: [NodeID: DiskUse]) -> ProtoChangePartitions? {
            PartitionPlanner(state: state, up: all, disks: disks).change(isSettled: true)?.command
        }
        #expect(step(disks(state, percentOfLast: 85)) == nil)
        var rounds = 0
        while let change = step(disks(state, percentOfLast: 95)), rounds < 64 {
            rounds += 1
            for begun in change.begin where begun.next.contains(last.data) {
                #expect(state.partitions[Int(begun.partition)].nodes.contains(last))
            }
            state = applied(change, to: state)
            let planner = PartitionPlanner(state: state, up: all)
            if let commit = planner.commit(done: planner.pullIDs) {
                state = applied(commit, to: state)
            }
        }
        let held = state.partitionCount(of: last)
        #expect(rounds > 0 && rounds < 64)
        #expect(held < PartitionID.count * 96 / 100 && held > PartitionID.count * 85 / 100)
        #expect(state.partitions.allSatisfy { Set($0.nodes).count == 3 })
        // A little free space does not move partitions back. Neither does a new leader, which knows
        // only the map and the heartbeats.
        #expect(step(disks(state, percentOfLast: 80)) == nil)
        // Plenty of free space does.
        #expect(step(disks(state, percentOfLast: 20)) != nil)
    }

    @Test func `failing moves are cancelled in favour of rebuilding a lost node's copies`() throws {
        // All in one zone, so that each may take the place of any other.
        var state = try settled(state(storage: [3, 6, 9, 12]), up: [3, 6, 9, 12])
        // Two unreachable nodes join, and their moves use up the move limit.
        for number in [15, 18] as [UInt64] {
            state = settingMembership(of: number, to: .member, in: state)
        }
        var up = Set([3, 6, 9, 12, 15, 18].map { node($0) })
        let first = try #require(
            PartitionPlanner(state: state, up: up).change(isSettled: true)?.command)
        state = applied(first, to: state)
        #expect(PartitionPlanner(state: state, up: up).movingCount == CoordinatorLimits.movesMax)
        state = settingMembership(of: 12, to: .lost, in: state)
        up.remove(node(12))
        let moving = zip(PartitionID.all, state.partitions).filter { !$0.1.next.isEmpty }
        let stuck = Set(moving.map { $0.0 })
        let planner = PartitionPlanner(
            state: state, up: up, failures: MoveFailures(failing: stuck))
        let change = try #require(planner.change(isSettled: true))
        #expect(!change.deferred.isEmpty && stuck.isSuperset(of: change.deferred))
        #expect(change.command.cancel.count == change.deferred.count)
        #expect(change.command.begin.count == change.deferred.count)
        for step in change.command.begin {
            let number = Int(step.partition)
            #expect(state.partitions[number].nodes.contains(node(12)))
        }
    }

    @Test func `moves of last copies begin even if a rebalance is at the move limit`() throws {
        var state = try settled(state(storage: [3, 6, 9, 12, 15]), up: [3, 6, 9, 12, 15])
        for number in [18, 21] as [UInt64] {
            state = settingMembership(of: number, to: .member, in: state)
        }
        state = try settled(state, up: [3, 6, 9, 12, 15, 18, 21])
        for number in [3, 6] as [UInt64] {
            state = settingMembership(of: number, to: .lost, in: state)
        }
        let before = state
        state = try settled(state, up: [9, 12, 15, 18, 21])
        let limit = CoordinatorLimits.movesMax + CoordinatorLimits.lastCopyMovesMax
        #expect(PartitionPlanner(state: state, up: []).movingCount == limit)
        for (old, new) in zip(before.partitions, state.partitions)
        where old.next.isEmpty && !new.next.isEmpty {
            #expect(new.nodes.contains(node(3)) && new.nodes.contains(node(6)))
        }
    }

    @Test func `the backlog counts each missing copy once, by what it waits for`() throws {
        func backlog(_ state: ClusterState, down: [UInt64]) -> ProtoMoveStatus {
            let down = Set(down.map(node))
            let planner = PartitionPlanner(
                state: state, up: Set(state.nodes.keys).subtracting(down))
            return ProtoMoveStatus(
                state, target: planner.plan(isSettled: true).target, down: down, full: [], done: [])
        }
        let all = UInt64(PartitionID.count)
        var state = try settled(state(storage: [3, 6, 9]), up: [3, 6, 9])
        #expect(backlog(state, down: []) == ProtoMoveStatus())
        #expect(backlog(state, down: [3]) == .with { $0.awaitingDelay = all })
        #expect(backlog(state, down: [3, 6]).lastCopies == all)
        state = settingMembership(of: 3, to: .lost, in: state)
        #expect(backlog(state, down: [3]) == .with { $0.noDestination = all })
        state = try settled(settingMembership(of: 12, to: .member, in: state), up: [6, 9, 12])
        let moving = UInt64(CoordinatorLimits.movesPerNodeMax)
        #expect(
            backlog(state, down: [3])
                == .with { ($0.inProgress, $0.notBegun) = (moving, all - moving) })
    }

    @Test func `the limits are consistent with each other`() { CoordinatorLimits.check() }

    /// Three nodes hold everything, and the first partition moves to `next`.
    private func lowered(to factor: UInt32, next: [UInt64]) throws -> ClusterState {
        var cluster = try settled(state(storage: [1, 2, 3]), up: [1, 2, 3])
        let changes = ProtoChanges.with {
            ($0.revision, $0.epoch) = (cluster.revision + 1, cluster.epoch.rawValue)
            $0.settings.replicationFactor = factor
        }
        let isTaken = cluster.apply(changes)
        #expect(isTaken)
        return applied(
            .with { $0.begin = [.with { $0.next = next.map { node($0).data } }] }, to: cluster)
    }

    @Test func `a copy is dropped only after each remaining node has pulled from the others`()
        throws
    {
        let all: Set<NodeID> = [node(1), node(2), node(3)]
        let planner = PartitionPlanner(state: try lowered(to: 2, next: [1, 2]), up: all)
        try #require(planner.pulls.map(\.destination) == [node(1), node(2)])
        for pull in planner.pulls {
            #expect(Set(pull.sources) == all.subtracting([pull.destination]))
            #expect(planner.commit(done: [pull.id]) == nil)
        }
        #expect(planner.commit(done: planner.pullIDs)?.commit == [0])
    }

    @Test(arguments: [[1], [1, 2], [1, 2, 3]] as [[UInt64]])
    func `a partition is never narrowed to a lost node`(lost: [UInt64]) throws {
        let cluster = lost.reduce(try lowered(to: 1, next: [1])) {
            settingMembership(of: $1, to: .lost, in: $0)
        }
        let planner = PartitionPlanner(state: cluster, up: [node(3)])
        #expect(planner.commit(done: planner.pullIDs) == nil)
        #expect(planner.change(isSettled: true)?.command.cancel == [0])
    }

    @Test(arguments: 0..<200 as Range<UInt64>)
    func `any layout can be narrowed`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        func any(_ range: ClosedRange<Int>) -> Int { .random(in: range, using: &random) }
        let (old, zones, machines): (Int, Int, Int) = (any(2...6), any(1...4), any(1...4))
        let new: Int = any(1...old - 1)
        let nodes: [LayoutNode] = (1...old + any(0...6)).map {
            LayoutNode(
                id: node(UInt64($0)), zone: "z\(any(1...zones))", machine: "m\(any(1...machines))",
                capacityBytes: UInt64(any(1...9)) << 30, usedBytes: UInt64(any(0...9)) << 30,
                isFull: any(0...5) == 0)
        }
        let wide = Layout.target(
            current: Array(repeating: [], count: 32), nodes: nodes, replicas: old)
        let narrow = Layout.target(
            current: wide, nodes: nodes, replicas: new, partitionBytes: UInt64(any(0...2)) << 27)
        #expect(narrow.allSatisfy { Set($0).count == new && $0.count == new })
    }
}
