import Core
import Messages
import Testing

@testable import Coordinator

@Suite struct ReplicationCheckTests {
    private let range = RangeID(rawValue: 1)

    private func isComplete(alarm: UInt64 = 0, _ change: (inout ProtoCensusStatus) -> Void) -> Bool
    {
        var check = ReplicationCheck(factor: 3, request: 10)
        var status = ProtoCensusStatus.with { $0.last.request = 10 }
        change(&status)
        return check.isComplete(range, status, alarm: alarm)
    }

    @Test func `only a new census without findings completes a replication increase`() {
        #expect(isComplete { _ in })
        #expect(!isComplete(alarm: 11) { _ in })
        #expect(!isComplete { $0.last.request = 9 })
        #expect(!isComplete { $0.last.nodes = [.with { $0.unknown = 1 }] })
        #expect(!isComplete { $0.last.unverified = 1 })
        #expect(!isComplete { $0.damaged = 1 })
        #expect(!isComplete { $0.repairsLeft = 1 })
    }

    @Test func `only repairs queued before the census must be done to complete an increase`() {
        var check = ReplicationCheck(factor: 3, request: 10)
        var status = ProtoCensusStatus.with { $0.last.request = 10 }
        var results: [Bool] = []
        for oldest: UInt64 in [5, 7, 8] {
            (status.oldestRepair, status.newestRow) = (oldest, oldest + 2)
            results.append(check.isComplete(range, status, alarm: 0))
        }
        #expect(results == [false, false, true])
    }
}
