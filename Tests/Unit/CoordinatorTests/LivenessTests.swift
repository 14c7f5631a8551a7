import Coordinator
import Core
import Testing

@Suite struct LivenessTests {
    private let node = NodeID(high: 0, low: 1)

    @Test func `a node is suspect after 3 s without a heartbeat, down after 10 s, up on the next`()
    {
        var liveness = Liveness()
        liveness.recordHeartbeat(node, .init(), isLeaving: false, now: 1_000)
        for (now, state) in [
            (3_999, Liveness.State.up), (4_000, .suspect), (10_999, .suspect), (11_000, .down),
        ] as [(UInt64, Liveness.State)] {
            liveness.tick(now: now)
            #expect(liveness.entries[node]?.state == state, "at \(now)")
        }
        liveness.recordHeartbeat(node, .init(), isLeaving: false, now: 12_000)
        #expect(liveness.entries[node]?.state == .up)
    }

    /// A storage node is sent only the entries that are newer than the version that it has.
    @Test func `an entry has the version of its last change of state`() {
        var liveness = Liveness()
        let other = NodeID(high: 9, low: 9)
        func changed(by change: (inout Liveness) -> Void) -> Set<NodeID> {
            let known = liveness.version
            change(&liveness)
            return Set(liveness.entries.filter { $1.changedIn > known }.keys)
        }
        func beat(_ id: NodeID, _ report: Liveness.Report, at now: UInt64) -> Set<NodeID> {
            changed { $0.recordHeartbeat(id, report, isLeaving: false, now: now) }
        }
        #expect(changed { $0.expect(other, now: 0) } == [other])
        #expect(beat(node, .init(usedBytes: 1, freeBytes: 9), at: 0) == [node])
        #expect(beat(node, .init(usedBytes: 2, freeBytes: 8), at: 2_000).isEmpty)
        #expect(
            changed { for now in 1...35 as ClosedRange<UInt64> { $0.tick(now: now * 100) } }
                == [other])
        #expect(beat(other, .init(), at: 3_500) == [other])
    }

    @Test func `a starting node is not lost, unless it has not served for an hour longer`() {
        var liveness = Liveness()
        liveness.recordHeartbeat(node, .init(usedBytes: 7, freeBytes: 9), isLeaving: false, now: 0)
        let end = Liveness.startMillisecondsMax + 600_000
        for now in [700_000, end - 1, end] {
            liveness.recordHeartbeat(node, .init(), isLeaving: true, now: now)
            #expect(liveness.entries[node]?.state == .stopped)
            #expect(liveness.entries[node]?.report.usedBytes == 7)
            #expect(liveness.unresponsive(for: 600_000, now: now) == (now == end ? [node] : []))
        }
        liveness.recordHeartbeat(node, .init(), isLeaving: false, now: end)
        liveness.recordHeartbeat(node, .init(), isLeaving: true, now: end + 700_000)
        #expect(liveness.unresponsive(for: 600_000, now: end + 700_000).isEmpty)
    }

    /// Otherwise a leader that was suspended overnight would mark all other nodes lost on waking.
    @Test func `a pause of the leader does not count as missed heartbeats`() {
        var liveness = Liveness()
        liveness.recordHeartbeat(node, .init(), isLeaving: false, now: 1_000)
        liveness.discountPause(3_600_000, now: 3_602_000)
        liveness.tick(now: 3_602_000)
        #expect(liveness.entries[node]?.state == .up)
        #expect(liveness.unresponsive(for: 600_000, now: 3_602_000).isEmpty)
    }

    @Test func `a shutdown notice marks a node stopped until its next heartbeat`() {
        var liveness = Liveness()
        liveness.recordHeartbeat(node, .init(), isLeaving: false, now: 900)
        let version = liveness.version
        liveness.recordHeartbeat(node, .init(), isLeaving: true, now: 1_000)
        #expect(liveness.version == version + 1)
        for now in [1_001, 5_000, 60_000] as [UInt64] {
            liveness.tick(now: now)
            #expect(liveness.entries[node]?.state == .stopped)
        }
        #expect(liveness.unresponsive(for: 10_000, now: 60_000) == [node])
        liveness.recordHeartbeat(node, .init(), isLeaving: false, now: 61_000)
        #expect(liveness.entries[node]?.state == .up)
    }

    @Test func `the version increases on relevant changes, not on every heartbeat`() {
        var liveness = Liveness()
        liveness.recordHeartbeat(node, .init(freeBytes: 1 << 30), isLeaving: false, now: 1)
        let version = liveness.version
        liveness.recordHeartbeat(
            node, .init(freeBytes: 1 << 30, epoch: 7), isLeaving: false, now: 2)
        #expect(liveness.version == version)
        liveness.recordHeartbeat(node, .init(freeBytes: 0), isLeaving: false, now: 3)
        #expect(liveness.version == version + 1)
        liveness.tick(now: 5_000)
        #expect(liveness.version == version + 2)
        liveness.recordHeartbeat(node, .init(), isLeaving: false, now: 5_001)
        liveness.recordHeartbeat(node, .init(isBelowReserve: true), isLeaving: false, now: 5_002)
        #expect(liveness.version == version + 4)
    }

    @Test func `used space is published to within an eighth, from the first chunk on`() {
        var liveness = Liveness()
        var now: UInt64 = 0
        func isPublished(_ usedBytes: UInt64) -> Bool {
            let version = liveness.version
            now += 1_000
            liveness.recordHeartbeat(node, .init(usedBytes: usedBytes), isLeaving: false, now: now)
            return liveness.version != version
        }
        _ = isPublished(0)
        #expect(isPublished(2 << 20) && !isPublished(2 << 20 + 1) && isPublished(3 << 20))
        #expect(
            isPublished(8 << 30) && !isPublished(8 << 30 + 3 << 20) && isPublished(9 << 30)
                && isPublished(.max))
    }

    @Test func `changes of space on many nodes raise the version once a second`() {
        var liveness = Liveness()
        let nodes = (1...UInt64(100)).map { NodeID(high: 0, low: $0) }
        for node in nodes {
            liveness.recordHeartbeat(node, .init(freeBytes: 1 << 40), isLeaving: false, now: 0)
        }
        let version = liveness.version
        for step in 0..<UInt64(500) {
            let report = Liveness.Report(freeBytes: 1 << 40 - (step + 1) << 26)
            liveness.recordHeartbeat(
                nodes[Int(step % 100)], report, isLeaving: false, now: step * 10)
        }
        #expect(liveness.version == version + 5)
        // The last changes are not forgotten, and are published once.
        liveness.tick(now: 5_000)
        liveness.tick(now: 6_000)
        #expect(liveness.version == version + 6)
    }

    @Test(arguments: [
        Liveness.Report(freeBytes: 1 << 30, refusesWrites: true), .init(freeBytes: 0),
        .init(freeBytes: 1 << 30, isBehind: true), .init(freeBytes: 1 << 30, isBelowReserve: true),
    ])
    func `a change that decides routing is not held back`(report: Liveness.Report) {
        var liveness = Liveness()
        liveness.recordHeartbeat(node, .init(freeBytes: 2 << 30), isLeaving: false, now: 0)
        liveness.recordHeartbeat(node, .init(freeBytes: 1 << 30), isLeaving: false, now: 1)
        let version = liveness.version
        liveness.recordHeartbeat(node, report, isLeaving: false, now: 2)
        #expect(liveness.version == version + 1)
    }

    @Test func `clock skew is measured and wakes no watch`() {
        var liveness = Liveness()
        liveness.recordHeartbeat(node, .init(), isLeaving: false, now: 0)
        let version = liveness.version
        var report = Liveness.Report()
        report.clockOffsetMilliseconds = 90_000
        liveness.recordHeartbeat(node, report, isLeaving: false, now: 1_000)
        #expect(liveness.entries[node]?.clockSkew.milliseconds == 90_000)
        #expect(liveness.version == version)
    }

    @Test func `delayed heartbeats are not skew`() {
        var skew = ClockSkew()
        // The leader was paused for a minute, and reads all that was sent meanwhile.
        for late in 0..<Int64(20) { skew.add(-60_000 + late * 1_000, now: 60_000 + UInt64(late)) }
        #expect(skew.milliseconds == nil)
        skew.add(-2, now: 61_000)
        for late in 0..<UInt64(20) { skew.add(-30_000, now: 95_000 + late) }
        #expect(skew.milliseconds == -2)
    }

    @Test func `a clock that is set back or corrected shows within five heartbeats`() {
        var skew = ClockSkew()
        var now: UInt64 = 0
        for offset in [0, -120_000, 40_000, -1] as [Int64] {
            for _ in 0..<5 {
                now += 1_000
                skew.add(offset, now: now)
            }
            #expect(skew.milliseconds == offset)
        }
    }

    @Test func `a new leader gives every node a full timeout`() {
        var liveness = Liveness()
        liveness.expect(node, now: 50_000)
        liveness.tick(now: 52_000)
        #expect(liveness.entries[node]?.state == .up)
        #expect(liveness.unresponsive(for: 5_000, now: 54_000) == [])
        #expect(liveness.unresponsive(for: 5_000, now: 55_000) == [node])
    }
}
