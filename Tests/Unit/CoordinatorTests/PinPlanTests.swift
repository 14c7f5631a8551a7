import Core
import Messages
import Testing

@testable import Coordinator

private func record(_ id: String, _ state: ProtoBackupState = .complete, renewals: UInt64 = 0)
    -> ProtoBackupRecord
{
    .with { ($0.id, $0.state, $0.renewals, $0.pinExpiresMs) = (id, state, renewals, 1000) }
}

private func second(_ count: UInt64) -> MonotonicTime { MonotonicTime(milliseconds: count * 1000) }

struct PinPlanTests {
    @Test func `a lease ends a minute after the last renewal that this leader saw`() {
        var plan = PinPlan()
        let observations: [(UInt64, UInt64)] = [(500, 0), (559, 0), (570, 1), (629, 1), (630, 1)]
        let ended = observations.map {
            plan.abandoned(in: [record("a", .running, renewals: $1)], at: second($0))
        }
        #expect(ended == [nil, nil, nil, nil, "a"])
    }

    @Test func `only the pins of complete backups expire`() {
        let records = [record("a"), record("b", .running)]
        #expect(PinPlan.expired(in: records, at: WallTime(milliseconds: 999)).isEmpty)
        #expect(PinPlan.expired(in: records, at: WallTime(milliseconds: 1000)) == ["a"])
    }

    @Test(
        arguments: [
            ([50, 50, 50], false), ([4, 50, 50], true), ([4, 50, 50, 50], false),
            ([0, 0, 0, 6, 6, 6], true), ([50], false), ([], false),
        ] as [([UInt64], Bool)])
    func `the cluster counts as nearly full by all its disks, not by a single one`(
        freePercent: [UInt64], isFull: Bool
    ) {
        let disks = freePercent.map {
            PinPlan.Disk(usedBytes: (100 - $0) << 30, freeBytes: $0 << 30)
        }
        let unreported = PinPlan.Disk(usedBytes: 0, freeBytes: 0)
        #expect(PinPlan.isNearlyFull(disks + [unreported], replicationFactor: 3) == isFull)
    }

    @Test func `the oldest pins are released first, with a pause, and only if that frees space`() {
        var plan = PinPlan()
        let records = [record("a"), record("b"), record("c"), record("d", .running)]
        let steps: [(UInt64, [String: UInt64])] = [
            (0, ["a": 0]), (1, ["a": 9, "b": 9, "c": 2, "d": 1]), (30, ["c": 2]), (61, ["c": 2]),
            (200, ["d": 1]),
        ]
        let released = steps.map {
            plan.releasedForSpace(in: records, heldBytes: $1, at: second($0))
        }
        #expect(released == [[], ["a", "b"], [], ["c"], []])
    }

    @Test func `pins are released for coordinators only if that ends their refusals`() {
        func isFull(of voters: Int, short: [UInt64], storage: [UInt64]) -> Bool {
            PinPlan.isSharedDiskFull(
                voterCount: voters, shortVoters: short.map { $0 << 20 },
                storageNodes: storage.map { $0 << 20 })
        }
        #expect(isFull(of: 1, short: [500], storage: [9_000, 498]))
        #expect(!isFull(of: 1, short: [500], storage: [9_000, 300]))
        #expect(!isFull(of: 3, short: [500], storage: [500]))
        #expect(isFull(of: 3, short: [500, 100], storage: [500]))
        #expect(!isFull(of: 3, short: [500, 100, 200], storage: [500]))
    }
}
