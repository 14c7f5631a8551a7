import ClusterView
import Core
import Messages
import Testing

struct LaunchBlockerTests {
    private let old = NodeID(high: 0, low: 1)
    private let new = NodeID(high: 0, low: 2)

    /// Both nodes are up, and `new` holds the only copy of every partition.
    private func state(
        changes fill: (inout ProtoChanges) -> Void = { _ in },
        old report: (inout ProtoNodeLiveness) -> Void = { _ in }
    ) -> ClusterState {
        var changes = ProtoChanges()
        changes.settings.replicationFactor = 1
        changes.nodes = [(old, "old"), (new, "new")].map { id, label in
            .with {
                ($0.id, $0.name, $0.role, $0.membership) = (id.data, label, .storage, .member)
            }
        }
        changes.partitions = (0..<UInt32(PartitionID.count)).map { number in
            .with { ($0.partition, $0.nodes) = (number, [new.data]) }
        }
        fill(&changes)
        var liveness = [old, new].map { id in
            ProtoNodeLiveness.with { ($0.node, $0.state, $0.isReported) = (id.data, .up, true) }
        }
        report(&liveness[0])
        var state = ClusterState()
        #expect(state.apply(changes) == true)
        state.apply(liveness)
        return state
    }

    @Test func `a storage node waits for its share, for moves, drains and repairs`() {
        #expect(state().storageLaunchBlocker(of: new) == nil)
        #expect(
            state().storageLaunchBlocker(of: old) == "this node holds no partition yet")
        let moving = state(changes: { $0.partitions[0].next = [old.data] })
        #expect(moving.storageLaunchBlocker(of: new) == "1 partitions are moving")
        let degraded = state(
            changes: { $0.partitions[0].nodes = [old.data] }, old: { $0.state = .down })
        #expect(degraded.storageLaunchBlocker(of: new) == "1 partitions are under-replicated")
        let draining = state(changes: {
            ($0.partitions[0].nodes, $0.nodes[0].membership) = ([old.data], .draining)
        })
        #expect(draining.storageLaunchBlocker(of: new) == "old is still draining")
        let drained = state(changes: { $0.nodes[0].membership = .draining })
        #expect(drained.storageLaunchBlocker(of: new) == nil)
    }

    /// One letter for each voter: up, stopped, leaving or behind.
    @Test(arguments: [
        ("u", 1, true), ("uuu", 3, true), ("uus", 3, false), ("uub", 3, false), ("uul", 3, false),
        ("uuuus", 3, true), ("uuuul", 3, false), ("uuuss", 3, false), ("uuuus", 5, false),
    ])
    func `a coordinator waits for enough voters`(letters: String, expected: Int, isClear: Bool) {
        let voters = (1...letters.count).map { NodeID(high: 0, low: UInt64($0)) }
        var state = ClusterState()
        state.apply(
            zip(voters, letters).map { voter, letter in
                ProtoNodeLiveness.with {
                    ($0.node, $0.isReported) = (voter.data, true)
                    $0.state = letter == "s" ? .stopped : .up
                    $0.refusesWrites = letter == "s" || letter == "l"
                    $0.isBehind = letter == "b"
                }
            })
        let blocker = state.coordinatorLaunchBlocker(voters: voters, expectedCount: expected)
        #expect((blocker == nil) == isClear)
    }
}
