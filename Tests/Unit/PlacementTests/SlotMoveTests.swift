import Core
import Testing

@testable import Placement

/// Moves of one 3+2 partition on the nodes 1 to 5.
struct SlotMoveTests {
    private func ids(_ numbers: [UInt64]) -> [NodeID] { numbers.map { NodeID(high: 0, low: $0) } }

    private func place(next: [UInt64] = []) -> PartitionPlace {
        PartitionPlace(
            nodes: ids([1, 2, 3, 4, 5]), next: ids(next), profile: ErasureProfile("3+2"))
    }

    private func plan(
        to target: [UInt64], next: [UInt64] = [], lost: [UInt64] = [], removed: [UInt64] = [],
        draining: [UInt64] = [], full: [UInt64] = []
    ) -> MovePlan {
        MovePlan(
            places: [place(next: next)], target: [ids(target)],
            live: Set(ids(Array(1...9))).subtracting(ids(lost + removed)), lost: Set(ids(lost)),
            full: Set(ids(full)), draining: Set(ids(draining)), replicas: 3,
            limits: MoveLimits(movesMax: 1, receivesPerNodeMax: 1))
    }

    private func begun(_ plan: MovePlan) -> [UInt64]? { plan.begin.first?.nodes.map(\.low) }

    @Test func `nodes that stay keep their slots`() {
        #expect(plan(to: [5, 4, 3, 2, 1]).isEmpty)
        #expect(begun(plan(to: [6, 5, 4, 3, 1])) == [1, 6, 3, 4, 5])
    }

    @Test func `one spare replaces a removed node first, then a lost one, then a draining one`() {
        #expect(
            begun(plan(to: [4, 5, 6], lost: [2], removed: [3], draining: [1])) == [1, 2, 6, 4, 5])
        #expect(begun(plan(to: [3, 4, 5, 6], lost: [2], draining: [1])) == [1, 6, 3, 4, 5])
        let waiting = plan(to: [1, 3, 4, 5], removed: [2])
        #expect(waiting.isEmpty && waiting.waitingCount == 1)
    }

    @Test func `a full destination delays rebalancing, but not another missing fragment`() {
        #expect(plan(to: [3, 4, 5, 6, 7], full: [6]).isEmpty)
        #expect(begun(plan(to: [3, 4, 5, 6, 7], lost: [2], full: [6])) == [1, 7, 3, 4, 5])
    }

    @Test func `a move is cancelled only if it lacks a destination or enough sources`() {
        let next: [UInt64] = [6, 2, 3, 4, 5]
        #expect(plan(to: next, next: next, removed: [1, 2]).isEmpty)
        #expect(plan(to: next, next: next, lost: [2, 3, 4]).isEmpty)
        #expect(plan(to: next, next: next, lost: [6]).cancel.count == 1)
        #expect(plan(to: next, next: next, lost: [1, 2, 3]).cancel.count == 1)
    }

    @Test func `an unreadable partition waits while K fragments may come back`() {
        let waiting = plan(to: [4, 5, 6, 7, 8], lost: [1], removed: [2, 3])
        #expect(waiting.isEmpty && waiting.stranded.count == 1)
        #expect(
            begun(plan(to: [5, 6, 7, 8, 9], lost: [1, 2, 3], draining: [4])) == [1, 2, 3, 6, 5])
        let renewed = plan(to: [4, 5, 6, 7, 8], removed: [1, 2, 3]).recreate
        #expect(renewed.map(\.nodes) == [ids([6, 7, 8, 4, 5])])
    }

    @Test func `pools share the limits, and the weakest partition moves first`() {
        let plan = MovePlan(
            places: [PartitionPlace(nodes: ids([1, 3, 4])), place()],
            target: [ids([3, 4, 5]), ids([3, 4, 5, 6, 7])], live: Set(ids(Array(3...7))),
            replicas: 3, limits: MoveLimits(movesMax: 1, receivesPerNodeMax: 1))
        #expect(plan.begin.map(\.partition.description) == ["p0/3+2"] && plan.waitingCount == 1)
    }
}
