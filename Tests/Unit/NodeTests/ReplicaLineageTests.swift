import Core
import Testing

@testable import NodeAssembly

struct ReplicaLineageTests {
    private var replicas = [ReplicaLineage](repeating: ReplicaLineage(), count: 3)
    private var count: UInt64 = 0

    /// - Parameter writes: The process crashes after so many.
    private mutating func round(of quorum: [Int], timeline: UInt64 = 0, writes: Int = .max) {
        let known = ReplicaLineage.nextRound(
            of: quorum.map { replicas[$0] }, timeline: timeline, random: count)
        count += 1
        for (step, index) in (quorum + quorum).prefix(writes).enumerated() {
            replicas[index] = replicas[index].knowing(known)
            if step >= quorum.count { replicas[index].confirmed = known.last }
        }
    }

    private var haveDiverged: Bool {
        replicas.contains { replicas.contains(where: $0.hasDiverged) }
    }

    @Test mutating func `no order of quorums and crashes looks like a divergence`() {
        let steps = [[0, 1], [1, 2], [2, 0]].flatMap { quorum in (1...4).map { (quorum, $0) } }
        for sequence in 0..<12 * 12 * 12 * 12 {
            replicas = [ReplicaLineage](repeating: ReplicaLineage(), count: 3)
            for place in [1, 12, 144, 1728] {
                let (quorum, writes) = steps[sequence / place % 12]
                round(of: quorum, writes: writes)
                #expect(!haveDiverged, "sequence \(sequence)")
            }
        }
    }

    @Test mutating func `a replica may be absent for more rounds than are kept`() {
        round(of: [0, 1, 2])
        for _ in 0..<ReplicaLineage.roundsMax + 1 { round(of: [0, 1]) }
        #expect(!haveDiverged && replicas[0].known.count == ReplicaLineage.roundsMax)
    }

    @Test mutating func `older copies diverge once they form a quorum of their own`() {
        round(of: [0, 1, 2])
        let copies = replicas[0...1]
        round(of: [0, 1, 2])
        replicas[0...1] = copies
        #expect(!haveDiverged)
        round(of: [0, 1])
        #expect(haveDiverged)
        round(of: [0, 1], timeline: 7)
        #expect(!haveDiverged, "the operator has accepted the rollback")
    }
}
