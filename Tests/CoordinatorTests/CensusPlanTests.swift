import Core
import Messages
import Testing

@testable import Coordinator

struct CensusPlanTests {
    private let nodes: [NodeID] = {
        var random = SeededRandom(seed: 1)
        return (0..<4).map { _ in NodeID.random(using: &random) }
    }()

    /// The first three nodes are the replica nodes.
    private func verdict(
        _ responses: [ProtoChunkPresence?], unresponsive: ProtoMembership = .member
    ) -> ChunkVerdict {
        let byNode = Dictionary(uniqueKeysWithValues: zip(nodes, responses))
        return ChunkVerdict(
            of: ChunkID(high: 0, low: 1), replicas: Array(nodes.prefix(3)),
            responses: byNode.compactMapValues { $0 },
            storage: byNode.mapValues { $0 == nil ? unresponsive : .member })
    }

    @Test func `a chunk is lost only if no node can have it`() {
        #expect(verdict([.absent, .tombstone, .absent, .absent]).damage == .noCopy)
        #expect(verdict([.absent, .absent, .absent, .present]).repairable.count == 3)
        #expect(verdict([.absent, .absent, .absent, nil]).damage == .none)
        let last: [ProtoChunkPresence?] = [.absent, .absent, nil, .absent]
        #expect(verdict(last).unknown == [nodes[2]] && verdict(last).damage == .none)
        #expect(verdict(last, unresponsive: .draining).damage == .none)
        #expect(verdict(last, unresponsive: .lost).damage == .unavailable)
        #expect(verdict(last, unresponsive: .left).damage == .noCopy)
        #expect(verdict([.present, .tombstone, .present, .absent]).damage == .tombstone)
    }

    @Test func `only a copy clears a record, and not one of unreadable bytes`() {
        #expect(!verdict([nil, .absent, .absent, .absent]).clears(.noCopy))
        let one = verdict([.present, .absent, nil, .absent])
        #expect(one.clears(.noCopy) && one.clears(.unavailable))
        #expect(!one.clears(.corrupt) && !one.clears(.tombstone))
    }

    private func isDue(
        _ schedule: CensusSchedule, _ status: ProtoCensusStatus, at time: UInt64,
        request: UInt64 = 0, _ conditions: CensusSchedule.Conditions = .init()
    ) -> Bool {
        schedule.isDue(
            status, request: request, wall: WallTime(milliseconds: Int64(time)),
            now: MonotonicTime(milliseconds: time), conditions: conditions)
    }

    @Test func `the record, not the leader, decides when the next census is due`() {
        let start = MonotonicTime(milliseconds: 0)
        let off = CensusSchedule(intervalMilliseconds: nil, now: start)
        let on = CensusSchedule(intervalMilliseconds: 1000, now: start)
        #expect(isDue(on, .init(), at: 0) && !isDue(off, .init(), at: 0))
        let status = ProtoCensusStatus.with { ($0.last.finishedMs, $0.last.request) = (5000, 3) }
        #expect(!isDue(on, status, at: 5999, request: 3) && isDue(on, status, at: 6000))
        #expect(isDue(off, status, at: 5000, request: 4))
        #expect(isDue(on, status, at: 0), "the record is from a clock that was ahead")
    }

    @Test func `findings are checked again with backoff, and sooner after a change`() {
        var schedule = CensusSchedule(intervalMilliseconds: nil, now: .init(milliseconds: 0))
        let status = ProtoCensusStatus.with { $0.damaged = 1 }
        var time: UInt64 = 0
        for pause: UInt64 in [20, 40, 80, 160, 320, 600, 600].map({ $0 * 1000 }) {
            schedule.completed(status, .init(), now: MonotonicTime(milliseconds: time))
            #expect(!isDue(schedule, status, at: time + pause - 1))
            #expect(isDue(schedule, status, at: time + pause / 16, .init(up: [nodes[0]])))
            time += pause
            #expect(isDue(schedule, status, at: time))
        }
        schedule.failed(now: MonotonicTime(milliseconds: time))
        #expect(!isDue(schedule, status, at: time + 999, request: 1))
        #expect(isDue(schedule, status, at: time + 1000, request: 1))
    }
}
