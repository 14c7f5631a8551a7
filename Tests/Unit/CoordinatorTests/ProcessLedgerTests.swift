import Core
import Testing

@testable import Coordinator

struct ProcessLedgerTests {
    /// One node's processes at a leader that has been receiving heartbeats since time 0.
    struct Leader {
        struct Process {
            var id: UInt64
            var address: String
            var startedAt: Int64
        }

        var ledger = ProcessLedger()
        let node = NodeID(bytes: [UInt8](repeating: 1, count: 16))!
        let other = NodeID(bytes: [UInt8](repeating: 2, count: 16))!
        var clock: Int64 = 0

        mutating func beat(
            _ process: Process, at now: Int64, leaving: Bool = false, elsewhere: Bool = false
        ) -> ProcessLedger.Verdict {
            while clock <= now {
                let own = ProcessLedger.Claim(
                    process: .init(id: 99, address: "leader"), uptimeMilliseconds: 0)
                _ = ledger.evaluate(own, of: other, now: clock)
                clock += 1_000
            }
            let claim = ProcessLedger.Claim(
                process: .init(id: process.id, address: process.address),
                uptimeMilliseconds: process.id == 0 ? 0 : UInt64(now - process.startedAt),
                isLeaving: leaving, isRegisteredElsewhere: elsewhere)
            return ledger.evaluate(claim, of: node, now: now)
        }
    }

    let original = Leader.Process(id: 1, address: "a", startedAt: -100_000)

    @Test(arguments: ["a", "b"])
    func aCloneIsRefusedOnceBothAreHeard(address: String) {
        var leader = Leader()
        let clone = Leader.Process(id: 2, address: address, startedAt: 9_000)
        #expect(leader.beat(original, at: 10_000) == .accept(isNew: true))
        #expect(leader.beat(clone, at: 10_100) == .wait)
        #expect(leader.beat(clone, at: 10_200, leaving: true) == .wait)
        #expect(leader.beat(original, at: 11_000) == .accept(isNew: false))
        #expect(leader.beat(clone, at: 11_100) == .refuse(ownerAddress: "a", mayHaveServed: false))
    }

    @Test func aRestartIsAcceptedAtOnceAndALateHeartbeatChangesNothing() {
        var leader = Leader()
        let next = Leader.Process(id: 2, address: "a", startedAt: 10_100)
        _ = leader.beat(original, at: 10_000)
        #expect(leader.beat(next, at: 10_200) == .accept(isNew: true))
        #expect(leader.beat(next, at: 11_200) == .accept(isNew: false))
        #expect(leader.beat(original, at: 11_300) == .wait)
        #expect(leader.beat(next, at: 12_200) == .accept(isNew: false))
    }

    @Test(arguments: [true, false])
    func aMoveWaitsForSilenceOrAShutdownNotice(isGraceful: Bool) {
        var leader = Leader()
        let moved = Leader.Process(id: 2, address: "b", startedAt: 10_100)
        _ = leader.beat(original, at: 10_000, leaving: isGraceful)
        let first = leader.beat(moved, at: 10_200, elsewhere: true)
        #expect(first == (isGraceful ? .accept(isNew: true) : .wait))
        #expect(leader.beat(moved, at: 13_000, elsewhere: true) == .accept(isNew: !isGraceful))
    }

    @Test func aNewLeaderWaitsForTheRegisteredAddress() {
        var leader = Leader()
        let clone = Leader.Process(id: 2, address: "b", startedAt: 0)
        #expect(leader.beat(clone, at: 100, elsewhere: true) == .wait)
        #expect(leader.beat(original, at: 500) == .accept(isNew: true))
    }

    @Test func anOriginalThatWasPausedDisplacesAYoungClone() {
        var leader = Leader()
        let clone = Leader.Process(id: 2, address: "b", startedAt: 14_000)
        _ = leader.beat(original, at: 10_000)
        #expect(leader.beat(clone, at: 14_100) == .accept(isNew: true))
        #expect(leader.beat(original, at: 15_000) == .wait)
        _ = leader.beat(clone, at: 16_000)
        #expect(leader.beat(original, at: 16_100) == .accept(isNew: true))
        #expect(leader.beat(clone, at: 17_000) == .wait)
        _ = leader.beat(original, at: 18_000)
        #expect(leader.beat(clone, at: 18_100) == .refuse(ownerAddress: "a", mayHaveServed: true))
    }

    @Test func aProcessThatReturnsLongAfterAMoveIsRefused() {
        var leader = Leader()
        let moved = Leader.Process(id: 2, address: "b", startedAt: 14_000)
        _ = leader.beat(original, at: 10_000)
        _ = leader.beat(moved, at: 60_000)
        #expect(leader.beat(original, at: 60_100) == .wait)
        _ = leader.beat(moved, at: 61_000)
        #expect(
            leader.beat(original, at: 61_100) == .refuse(ownerAddress: "b", mayHaveServed: true))
    }
}
