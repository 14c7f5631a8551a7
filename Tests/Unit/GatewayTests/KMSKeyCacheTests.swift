import Core
import ObjectStore
import S3
import Synchronization
import Testing

@testable import Gateway

@Suite(.timeLimit(.minutes(1))) struct KMSKeyCacheTests {
    private final class FakeVault: Clocks {
        struct State {
            var now: UInt64 = 0
            var calls = 0
            var isRevoked = false
            var isPaused = false
        }

        let state = Mutex(State())
        var calls: Int { state.withLock { $0.calls } }
        var wall: WallTime { WallTime(milliseconds: 0) }
        var monotonic: MonotonicTime { MonotonicTime(milliseconds: state.withLock { $0.now }) }

        func fetch() async -> KMSKeyCache.Outcome {
            let isRevoked = state.withLock { state in
                state.calls += 1
                return state.isRevoked
            }
            while state.withLock({ $0.isPaused }) { await Task.yield() }
            let key = KMSDataKey(Array(0..<32), name: "k", ciphertext: "c")
            guard let key, !isRevoked else { return .failure(S3Error(.accessDenied)) }
            return .success(key)
        }
    }

    private let vault = FakeVault()

    private func makeCache(milliseconds: Int = 100) -> KMSKeyCache {
        KMSKeyCache(
            lifetime: .milliseconds(milliseconds), entriesMax: 4, waitersMax: 2, clocks: vault
        ) { _ in await vault.fetch() }
    }

    private func refusal(
        _ cache: KMSKeyCache, _ name: String = "k", at now: UInt64 = 0
    ) async -> S3ErrorCode? {
        vault.state.withLock { $0.now = now }
        do { _ = try await cache.key(.generate(name: name)) } catch { return error.code }
        return nil
    }

    private func wait(until condition: () -> Bool) async throws {
        while !condition() { try await Task.sleep(for: .milliseconds(1)) }
    }

    @Test func `a revoked key works for one lifetime from the start of its fetch`() async throws {
        let cache = makeCache()
        vault.state.withLock { $0.isPaused = true }
        async let slow = refusal(cache)
        try await wait { vault.calls == 1 }
        vault.state.withLock { ($0.now, $0.isRevoked, $0.isPaused) = (50, true, false) }
        #expect(await slow == nil)
        #expect(await refusal(cache, at: 99) == nil)
        #expect(await refusal(cache, at: 100) == .accessDenied)
        vault.state.withLock { $0.isRevoked = false }
        #expect(await refusal(cache, at: 100) == nil)
    }

    @Test func `a key in use is fetched again before it expires`() async throws {
        let cache = makeCache()
        for (now, calls) in [(0 as UInt64, 1), (74, 1), (75, 2), (149, 2)] {
            #expect(await refusal(cache, at: now) == nil)
            try await wait { cache.counts.fetches == 0 }
            #expect(vault.calls == calls)
        }
    }

    @Test(arguments: [(100, 1), (0, 2)])
    func `a limited number of cache misses share a fetch`(lifetime: Int, calls: Int) async throws {
        let cache = makeCache(milliseconds: lifetime)
        vault.state.withLock { $0.isPaused = true }
        async let first = refusal(cache)
        async let second = refusal(cache)
        try await wait { cache.counts.waiters == 2 }
        #expect(await refusal(cache) == .slowDown)
        vault.state.withLock { $0.isPaused = false }
        #expect(await [first, second] == [nil, nil])
        #expect(vault.calls == calls)
    }

    @Test func `old keys are evicted from memory`() async {
        let cache = makeCache()
        for now in 0..<10 as Range<UInt64> {
            #expect(await refusal(cache, "k\(now)", at: now) == nil)
            #expect((1...4).contains(cache.counts.entries))
        }
        vault.state.withLock { $0.now = 109 }
        cache.removeExpired()
        #expect(cache.counts == (0, 0, 0))
    }
}
