import ClusterView
import Core
import Messages
import StorageNode
import Synchronization
import Testing

private final class ManualClocks: Clocks {
    let milliseconds = Atomic<UInt64>(0)
    var wall: WallTime { WallTime(milliseconds: 0) }
    var monotonic: MonotonicTime {
        MonotonicTime(milliseconds: milliseconds.load(ordering: .relaxed))
    }
}

@Suite struct WriteGateTests {
    private let me = NodeID(high: 0, low: 1)
    private let other = NodeID(high: 0, low: 2)
    private let partition = PartitionID(rawValue: 7)!

    private func map(
        epoch: UInt64, nodes: [NodeID], next: [NodeID] = [], repairDelay: Int64 = 0
    ) -> ClusterState {
        var state = ClusterState()
        let isTaken = state.apply(
            .with {
                $0.revision = epoch
                $0.epoch = epoch
                $0.settings.repairDelayMs = repairDelay
                $0.partitions = [
                    .with {
                        $0.partition = 7
                        $0.nodes = nodes.map(\.data)
                        $0.next = next.map(\.data)
                    }
                ]
            })
        precondition(isTaken)
        return state
    }

    @Test func `a local partition that is not moving accepts writes`() {
        let gate = WriteGate(me: me)
        gate.updateMap(map(epoch: 5, nodes: [other, me]))
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 5)) == .admitted)
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 4)) == .admitted)
        #expect(gate.inFlightCount == 2)
    }

    @Test(arguments: [true, false])
    func `a writer whose map predates the added replica nodes is refused`(isRaising: Bool) {
        var state = map(epoch: 5, nodes: [me, other])
        let isTaken = state.apply(
            ProtoChanges.with {
                $0.epoch = 9
                $0.settings.replicationFactor = isRaising ? 1 : 2
                $0.settings.targetReplicationFactor = isRaising ? 2 : 0
                $0.settings.replicationEpoch = isRaising ? 0 : 9
            })
        #expect(isTaken)
        let gate = WriteGate(me: me)
        gate.updateMap(state)
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 4)) == .refused)
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 5)) == .admitted)
    }

    @Test func `a partition that is moving or not local refuses writes`() {
        let gate = WriteGate(me: me)
        gate.updateMap(map(epoch: 5, nodes: [me], next: [other]))
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 5)) == .refused)
        gate.updateMap(map(epoch: 6, nodes: [other]))
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 6)) == .refused)
    }

    @Test func `a write with a newer map waits until the node has that map`() {
        let gate = WriteGate(me: me)
        gate.updateMap(map(epoch: 5, nodes: [other]))
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 6)) == .behind)
        gate.updateMap(map(epoch: 6, nodes: [me]))
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 6)) == .admitted)
    }

    @Test func `a listing for a move waits for its epoch and for earlier writes`() async {
        let gate = WriteGate(me: me)
        gate.updateMap(map(epoch: 5, nodes: [me]))
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 5)) == .admitted)
        async let isFenced = gate.fence(
            partition, at: Epoch(rawValue: 6), atMost: .seconds(60))
        gate.updateMap(map(epoch: 6, nodes: [me], next: [other]))
        let isEarly = await gate.fence(
            partition, at: Epoch(rawValue: 6), atMost: .milliseconds(30))
        #expect(!isEarly)
        gate.end(partition)
        #expect(await isFenced)
    }

    @Test func `after a stop no write is admitted, and writes in flight may finish`() async {
        let gate = WriteGate(me: me)
        gate.updateMap(map(epoch: 5, nodes: [me]))
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 5)) == .admitted)
        gate.stop()
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 5)) == .stopping)
        async let isDrained = gate.waitForWrites(atMost: .seconds(60))
        gate.end(partition)
        #expect(await isDrained)
    }

    @Test func `a node that may be marked lost refuses writes until the leader confirms the map`() {
        let clocks = ManualClocks()
        let gate = WriteGate(me: me, clocks: clocks)
        let epoch = Epoch(rawValue: 5)
        gate.updateMap(map(epoch: 5, nodes: [other, me], repairDelay: 20_000))
        clocks.milliseconds.store(17_999, ordering: .relaxed)
        #expect(gate.begin(partition, writerEpoch: epoch) == .admitted)
        clocks.milliseconds.store(18_000, ordering: .relaxed)
        #expect(gate.begin(partition, writerEpoch: epoch) == .refused)
        // The leader acknowledges a heartbeat, but the node has not received its current map yet.
        gate.noteHeartbeatAck(MonotonicTime(milliseconds: 18_000))
        #expect(gate.begin(partition, writerEpoch: epoch) == .refused)
        gate.noteMapConfirmed(MonotonicTime(milliseconds: 17_900))
        #expect(gate.begin(partition, writerEpoch: epoch) == .admitted)
    }

    @Test func `a long REPAIR_DELAY is not relied on, because it may be shortened`() {
        let clocks = ManualClocks()
        let gate = WriteGate(me: me, clocks: clocks)
        gate.updateMap(map(epoch: 5, nodes: [other, me], repairDelay: 600_000))
        clocks.milliseconds.store(26_999, ordering: .relaxed)
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 5)) == .admitted)
        clocks.milliseconds.store(27_000, ordering: .relaxed)
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 5)) == .refused)
    }

    @Test func `without a REPAIR_DELAY, lost contact with the leader does not stop writes`() {
        let clocks = ManualClocks()
        let gate = WriteGate(me: me, clocks: clocks)
        gate.updateMap(map(epoch: 5, nodes: [me]))
        clocks.milliseconds.store(86_400_000, ordering: .relaxed)
        #expect(gate.begin(partition, writerEpoch: Epoch(rawValue: 5)) == .admitted)
    }

    @Test func `ending a write twice traps`() async {
        await #expect(processExitsWith: .failure) {
            let gate = WriteGate(me: NodeID(high: 0, low: 1))
            gate.end(PartitionID(rawValue: 7)!)
        }
    }

    @Test func `the limits are consistent with each other`() { StorageNodeLimits.check() }
}
