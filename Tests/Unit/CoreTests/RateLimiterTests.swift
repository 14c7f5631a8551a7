import Core
import Testing

struct RateLimiterTests {
    @Test func `reservations queue behind each other`() {
        var limiter = RateLimiter()
        for _ in 0..<4 { limiter.reserve(250, at: 1_000) }
        #expect(limiter.nextStart(at: 1_000) == 2_000)
        #expect(limiter.delay(at: 1_400) == 600)
        #expect(limiter.delay(at: 3_000) == 0)
    }

    @Test func `idle time is credited only up to the burst`() {
        var limiter = RateLimiter(freeAt: 1_000)
        limiter.reserve(500, at: 1_000, burst: 100)
        #expect(limiter.delay(at: 1_000) == 500)
        limiter.reserve(500, at: 60_000, burst: 100)
        #expect(limiter.delay(at: 60_000) == 400)
    }

    @Test func `late timers do not lower the rate`() {
        var (limiter, now) = (RateLimiter(), 0.0)
        for _ in 0..<100 {
            limiter.reserve(50, at: now, burst: 100)
            now += limiter.delay(at: now) + 20
        }
        #expect(now == 5_020)
    }
}
