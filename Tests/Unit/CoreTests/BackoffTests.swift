import Core
import Testing

struct BackoffTests {
    private let doubling = Backoff(from: .milliseconds(50), to: .milliseconds(300))

    @Test func `delays double up to the maximum and restart after a reset`() {
        var backoff = doubling
        let delays = (0..<5).map { _ in backoff.next().wholeMilliseconds }
        #expect(delays == [50, 100, 200, 300, 300])
        backoff.reset()
        #expect(backoff == doubling)
    }

    @Test func `any retry count has a delay`() {
        let counts: [Int] = [.min, 0, 1, 2, 3, .max]
        let delays = counts.map { doubling.delay(afterRetries: $0).wholeMilliseconds }
        #expect(delays == [50, 50, 100, 200, 300, 300])
        #expect(Backoff(from: .zero, to: .seconds(1)).delay(afterRetries: .max) == .zero)
    }

    @Test func `a maximum below the first delay limits only the later ones`() {
        var backoff = Backoff(from: .milliseconds(500), to: .milliseconds(125))
        let delays = (0..<3).map { _ in backoff.next().wholeMilliseconds }
        #expect(delays == [500, 125, 125])
    }

    @Test func `factors may be fractional, and whole ones are exact`() {
        let slow = Backoff(from: .milliseconds(64), to: .seconds(1), factor: 1.25)
        #expect(slow.delay(afterRetries: 2) == .milliseconds(100))
        let long = Backoff(from: .milliseconds(3_600_001), to: .seconds(86_400), factor: 4)
        #expect(long.delay(afterRetries: 1) == .milliseconds(14_400_004))
    }

    @Test func `full jitter is at least the first delay`() {
        #expect(doubling.fullJitter(afterRetries: 2, randomFraction: 0) == .milliseconds(50))
        #expect(doubling.fullJitter(afterRetries: 2, randomFraction: 0.5) == .milliseconds(100))
    }

    /// Pinned simulator seeds depend on the exact draws.
    @Test func `equal jitter draws whole milliseconds from the upper half`() {
        var (random, reference) = (SeededRandom(seed: 1), SeededRandom(seed: 1))
        for bound in 0..<300 {
            let delay = Backoff.equalJitter(.milliseconds(bound), using: &random)
            let expected = Int.random(in: bound / 2...bound, using: &reference)
            #expect(delay == .milliseconds(expected))
        }
    }
}
