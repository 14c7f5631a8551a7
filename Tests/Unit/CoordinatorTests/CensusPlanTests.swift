import Core
import Messages
import Testing

@testable import Coordinator

struct CensusPlanTests {
    private let nodes: [NodeID] = {
        var random = SeededRandom(seed: 1)
        return (0..<7).map { _ in NodeID.random(using: &random) }
    }()

    /// The first three nodes are the replica nodes.
    private func verdict(
        _ responses: [ProtoChunkPresence?], unresponsive: ProtoMembership = .member
    ) -> ChunkVerdict {
        let byNode = Dictionary(uniqueKeysWithValues: zip(nodes, responses))
        var found = ChunkResponses(of: ChunkID(high: 0, low: 1))
        for case (let node, let presence?) in byNode {
            found.add(.with { $0.presence = [presence] }, at: 0, from: node)
        }
        return ChunkVerdict(
            found, replicas: Array(nodes.prefix(3)),
            storage: byNode.mapValues { $0 == nil ? unresponsive : .member })
    }

    /// Of a 3+2 chunk. A character for each node, the five replica nodes first: the slot that it
    /// has, `-` for none, or `?` for no response.
    private func coded(_ slots: String, unresponsive: ProtoMembership = .member) -> ChunkVerdict {
        var found = ChunkResponses(of: ChunkID(high: 2 << 48, low: 1))
        var storage: [NodeID: ProtoMembership] = [:]
        for (node, slot) in zip(nodes, slots) {
            storage[node] = slot == "?" ? unresponsive : .member
            guard slot != "?" else { continue }
            let reply = ProtoProbeChunksReply.with {
                $0.presence = [slot == "-" ? .absent : .present]
                $0.slots = [UInt32(slot.wholeNumberValue ?? 0)]
            }
            found.add(reply, at: 0, from: node)
        }
        return ChunkVerdict(found, replicas: Array(nodes.prefix(5)), storage: storage)
    }

    @Test func `only distinct fragments count`() {
        #expect(coded("01234").present == 5 && coded("10234").missing.isEmpty)
        #expect(coded("11234").repairable == [nodes[0]] && coded("11234").present == 4)
        #expect(coded("2?-32").repairable == [nodes[2], nodes[4]])
        #expect(coded("01239").missing == [nodes[4]])
        #expect(coded("0101011").damage == .noCopy)
        let stray = coded("01---4")
        #expect(
            stray.isReadableFromAnyNodes && !stray.isReadableFromReplicas
                && stray.repairable.count == 3)
    }

    @Test func `a coded chunk is lost only if the unresponsive nodes cannot complete it`() {
        #expect(coded("012--").damage == .none && coded("01---").damage == .noCopy)
        #expect(coded("01???").damage == .none && !coded("01???").clears(.noCopy))
        #expect(coded("01---?").damage == .none)
        #expect(coded("01???", unresponsive: .lost).damage == .unavailable)
        #expect(coded("0---?").damage == .noCopy)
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

    @Test func `only a present copy clears a damage record, and never a record of corruption`() {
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

    @Test func `the stored census status, not leader state, decides when the next is due`() {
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
