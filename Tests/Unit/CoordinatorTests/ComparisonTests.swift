import Core
import Foundation
import Messages
import Testing

@testable import Coordinator
@testable import RaftGroups

private func node(_ number: Int) -> NodeID { NodeID(high: 0, low: UInt64(number)) }
private func nodes(_ numbers: Int...) -> Set<NodeID> { Set(numbers.map(node)) }

@Suite struct ComparisonTallyTests {
    /// A span is one character per member: its digest, "!" for unreadable, "-" for no response.
    private func verdict(
        _ spans: String..., voters: Int? = nil, damaged: Set<NodeID> = []
    ) -> ComparisonTally.Verdict? {
        let members = Set((1...spans[0].count).map(node))
        var tally = ComparisonTally(
            voters: Set((1...(voters ?? members.count)).map(node)), members: members,
            participants: members, damaged: damaged)
        for span in spans {
            var digests: [NodeID: ProtoSpanDigest] = [:]
            for (slot, letter) in span.enumerated() where letter != "-" {
                digests[node(slot + 1)] = .with {
                    if letter == "!" { $0.error = "corrupt" } else { $0.sha256 = Data(letter.utf8) }
                }
            }
            if tally.add(digests) == nil { break }
        }
        return tally.verdict
    }

    @Test func `a replica that disagrees with the majority is reported as differing`() {
        #expect(verdict("aaa", "bbb") == .init(verified: nodes(1, 2, 3)))
        #expect(verdict("aaa", "xbb") == .init(verified: nodes(2, 3), differing: nodes(1)))
        #expect(verdict("aa!") == .init(verified: nodes(1, 2), differing: nodes(3)))
        #expect(
            verdict("aaa", damaged: nodes(2)) == .init(verified: nodes(1, 3), differing: nodes(2)))
    }

    @Test func `a replica that misses a span is unknown`() {
        #expect(verdict("aa-", "bbx") == .init(verified: nodes(1, 2), unknown: nodes(3)))
        #expect(verdict("aaa", "b--") == nil)
        #expect(verdict("---") == nil)
    }

    @Test func `only a replica that agrees everywhere is verified`() {
        #expect(verdict("xaa", "bxb") == .init(verified: nodes(3), differing: nodes(1, 2)))
        #expect(verdict("xaa", "bxb", "ccx")?.isUndecided == true)
    }

    @Test(arguments: ["ab", "abc", "ab-", "a!!", "!!!", "!", "aab--"])
    func `without a majority nothing is decided`(span: String) {
        #expect(verdict(span)?.isUndecided == true)
        #expect(verdict(span)?.verified == [])
    }

    @Test func `learners are compared and do not vote`() {
        #expect(verdict("aaxxx", voters: 3)?.differing == nodes(3, 4, 5))
        #expect(verdict("ab", voters: 1)?.isUndecided == true)
        #expect(verdict("aab", voters: 1)?.differing == nodes(3))
    }
}

@Suite struct ComparisonScheduleTests {
    private var last = ProtoComparisonStatus.with {
        $0.sequence = 1
        $0.censusRequest = 5
        $0.verified = [node(1).data, node(2).data]
    }

    private func reason(
        at time: Int64, request: UInt64 = 5, interval: Int64? = nil, third: ProtoDigestReply? = nil,
        members: Set<NodeID> = nodes(1, 2, 3)
    ) -> ComparisonSchedule.Reason? {
        ComparisonSchedule(
            last: last, request: request, intervalMilliseconds: interval,
            now: WallTime(milliseconds: time)
        ).reason(members: members, replies: third.map { [node(3): $0] } ?? [:])
    }

    @Test func `a request or the interval starts a comparison`() {
        #expect(reason(at: 1 << 40) == nil)
        #expect(reason(at: 0, request: 0) == nil)
        #expect(reason(at: 0, request: 6) == .requested)
        #expect(reason(at: 999, interval: 1_000) == nil)
        #expect(reason(at: 1_000, interval: 1_000) == .scheduled)
        #expect(reason(at: -5_000, interval: 1_000) == .scheduled)
    }

    @Test mutating func `an unverified member is compared once it can be, with a backoff`() {
        last.differing = [node(3).data]
        #expect(reason(at: 1_000) == nil)
        #expect(reason(at: 1_000, third: .with { $0.isRebuilding = true }) == nil)
        #expect(reason(at: 1_000, third: .init()) == .followUp)
        #expect(reason(at: 0, members: nodes(1, 2, 4)) == .followUp)
        last.attempts = 100
        #expect(reason(at: 599_999, third: .init()) == nil)
        #expect(reason(at: 600_000, third: .init()) == .followUp)
    }

    @Test mutating func `a follow-up comparison reports the replica that was rebuilt`() {
        last.differing = [node(3).data]
        let next = last.next(.init(verified: nodes(1, 2, 3)), request: 5, reason: .followUp)
        #expect(next.rebuilt == [node(3).data])
        #expect(next.supersedes(last) && !last.supersedes(next))
        #expect(
            next.next(.init(verified: nodes(1, 2, 3)), request: 6, reason: .requested).rebuilt == []
        )
    }

    @Test func `a new coordinator does not postpone the first comparison`() {
        let older = ProtoComparisonStatus.with { $0.startedMs = 1 }
        #expect(older.supersedes(.with { $0.startedMs = 2 }))
    }
}

@Suite(.serialized) struct ReplicaRebuildTests {
    @Test(arguments: [false, true])
    func `a quarantined leader hands over, still acknowledges, and is rebuilt`(
        losesPower: Bool
    ) async throws {
        try await withCluster(TestCluster()) { cluster in
            try await cluster.startAll()
            for number in 1...10 { #expect(await cluster.add("x", id: "\(number)") == number) }
            var bad = try #require(await cluster.leader())
            let others = cluster.founders.filter { $0 != bad.me }
            try await bad.quarantine(testRange, successors: Set(others))
            #expect(await cluster.add("x", id: "11") == 11)
            if losesPower {
                await cluster.kill(bad.me)
                cluster.node(bad.me).stores[testRange]?.replace(CounterState())
                bad = try await cluster.start(bad.me)
            }
            // From here on every commit needs the quarantined node's log.
            await cluster.kill(others[1])
            for number in 12...20 { #expect(await cluster.add("x", id: "\(number)") == number) }
            #expect(bad.health(of: testRange).isQuarantined && !bad.isLeader(testRange))
            let doubted = bad
            await #expect(throws: ReplacementError.inDoubt) {
                try await doubted.sendReplacement(of: testRange, to: others[0], from: 1)
            }
            let source = try #require(cluster.host(others[0]))
            try await bad.rebuild(testRange, from: source.me) { [me = bad.me] in
                try await source.sendReplacement(of: testRange, to: me, from: $0)
            }
            #expect(await cluster.add("x", id: "21") == 21)
            let disk = try #require(cluster.node(bad.me).stores[testRange])
            #expect(await TestCluster.wait { disk.current.counters["x"] == 21 })
            await cluster.kill(bad.me)
            #expect(try await cluster.start(bad.me).health(of: testRange) == ReplicaHealth())
        }
    }
}
