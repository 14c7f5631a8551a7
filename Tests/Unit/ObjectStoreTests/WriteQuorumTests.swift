import Core
import Testing

@testable import ObjectStore

@Suite struct WriteQuorumTests {
    private let nodes = (0..<5).map { NodeID(high: 1, low: UInt64($0)) }
    private var three: [NodeID] { Array(nodes.prefix(3)) }

    private func run(
        _ events: [WriteQuorum.Event], absent: [NodeID] = []
    ) -> [WriteQuorum.Action] {
        var quorum = WriteQuorum(replicas: three, absent: absent, ackedCountMin: 2)
        return events.map { quorum.handle($0) }
    }

    @Test func `a write that all nodes acknowledge commits with no copy missing`() {
        #expect(
            run([.acked(nodes[0]), .acked(nodes[2]), .acked(nodes[1])])
                == [.none, .startGrace, .commit(missing: [])])
    }

    @Test func `a write with two acks and one failure commits at once with one copy missing`() {
        #expect(
            run([.failed(nodes[1]), .acked(nodes[2]), .acked(nodes[0])])
                == [.none, .none, .commit(missing: [nodes[1]])])
        #expect(
            run([.acked(nodes[2]), .acked(nodes[0]), .failed(nodes[1])])
                == [.none, .startGrace, .commit(missing: [nodes[1]])])
    }

    @Test func `a straggler is waited for only during the grace period`() {
        #expect(
            run([.acked(nodes[2]), .acked(nodes[0]), .graceExpired, .acked(nodes[1])])
                == [.none, .startGrace, .commit(missing: [nodes[1]]), .none])
    }

    @Test func `two failures lose the quorum, which is reported once`() {
        #expect(
            run([.failed(nodes[1]), .failed(nodes[2]), .failed(nodes[0])])
                == [.none, .lost, .none])
    }

    @Test func `a second response from the same node does not count`() {
        #expect(
            run([.acked(nodes[0]), .acked(nodes[0]), .failed(nodes[0]), .acked(nodes[4])])
                == [.none, .none, .none, .none])
    }

    @Test func `the grace period has no effect before a quorum`() {
        #expect(run([.acked(nodes[0]), .graceExpired]) == [.none, .none])
    }

    @Test func `an absent node counts as a missing copy`() {
        #expect(
            run([.acked(nodes[0]), .acked(nodes[2])], absent: [nodes[1]])
                == [.none, .commit(missing: [nodes[1]])])
        #expect(run([.failed(nodes[0])], absent: [nodes[1]]) == [.lost])
    }

    @Test func `a quorum of zero nodes traps`() async {
        await #expect(processExitsWith: .failure) {
            _ = WriteQuorum(replicas: [], ackedCountMin: 0)
        }
    }

    /// The model: count, and look.
    @Test(arguments: 0..<200 as Range<UInt64>)
    func `the write quorum agrees with a reference model`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let count = Int.random(in: 1...5, using: &random)
        let replicas = Array(nodes.prefix(count))
        let min = count / 2 + 1
        var quorum = WriteQuorum(replicas: replicas, ackedCountMin: min)
        var responses: [NodeID: Bool] = [:]
        var isDecided = false
        var hasGrace = false
        for _ in 0..<12 {
            let node = replicas.randomElement(using: &random) ?? nodes[0]
            let dice = Int.random(in: 0..<5, using: &random)
            let event: WriteQuorum.Event =
                dice == 0 ? .graceExpired : dice < 4 ? .acked(node) : .failed(node)
            let isNews = event != .graceExpired && responses[node] == nil
            if isNews { responses[node] = dice < 4 }
            let acked = responses.values.filter { $0 }.count
            let failed = responses.count - acked
            let missing = replicas.filter { responses[$0] != true }
            var expected = WriteQuorum.Action.none
            if !isDecided {
                if isNews, count - failed < min {
                    expected = .lost
                } else if acked >= min, event == .graceExpired || responses.count == count {
                    expected = .commit(missing: missing)
                } else if isNews, acked >= min, !hasGrace {
                    expected = .startGrace
                    hasGrace = true
                }
            }
            if expected != .none, expected != .startGrace { isDecided = true }
            #expect(quorum.handle(event) == expected, "seed \(seed)")
        }
    }
}
