import Core
import Testing

@testable import Raft

@Suite struct QuorumTests {
    @Test(arguments: 0..<500 as Range<UInt64>)
    func `the majority value equals the lower median of the sorted values`(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        let values = (0..<Int.random(in: 1...9, using: &random)).map { _ in
            Int.random(in: 0...5, using: &random)
        }
        // The middle value, or the lower of the two middle values if the count is even.
        let sorted = values.sorted()
        #expect(Quorum.majorityValue(values) == sorted[(values.count - 1) / 2])
    }

    @Test func `an empty set of voters has no majority value`() {
        #expect(Quorum.majorityValue([Int]()) == nil)
    }

    @Test func `an election is won by a majority, and lost once a majority is impossible`() {
        for voters in 1...9 {
            for granted in 0...voters {
                for refused in 0...(voters - granted) {
                    let outcome = Quorum.outcome(
                        granted: granted, refused: refused, voters: voters)
                    let open = voters - granted - refused
                    if granted * 2 > voters {
                        #expect(outcome == .won)
                    } else if (granted + open) * 2 <= voters {
                        #expect(outcome == .lost)
                    } else {
                        #expect(outcome == .undecided)
                    }
                }
            }
        }
    }

    @Test(arguments: 1...7)
    func `majorities of memberships that differ by one voter overlap`(count: Int) {
        // 4.1: all pairs of majorities of count and count + 1 voters.
        let smaller = Quorum.majority(of: count)
        let larger = Quorum.majority(of: count + 1)
        #expect(smaller + larger > count + 1)
    }
}
