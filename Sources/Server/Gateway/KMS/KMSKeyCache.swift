import Core
import ObjectStore
import S3
import Synchronization

/// The data keys that Vault has generated or decrypted. Concurrent misses share one fetch, a key in
/// use is fetched again before it expires, and failures are not cached.
///
/// A key's lifetime counts from the start of its fetch. So no request that begins a lifetime or
/// more after a revocation gets the key, however slow Vault is.
final class KMSKeyCache: Sendable {
    enum Request: Hashable, Sendable {
        case generate(name: String)
        case decrypt(name: String, ciphertext: String)
    }

    typealias Outcome = Result<KMSDataKey, S3Error>

    private struct Entry {
        let key: KMSDataKey
        let expires: UInt64
        var wasRefreshed = false
    }

    private struct State {
        var entries: [Request: Entry] = [:]
        var fetches: [Request: (task: Task<Outcome, Never>, expires: UInt64)] = [:]
        var waiterCount = 0
    }

    private enum Lookup {
        case done(Outcome)
        case pending(Task<Outcome, Never>)
    }

    private let lifetimeMilliseconds: UInt64
    private let entriesMax: Int
    private let waitersMax: Int
    private let clocks: any Clocks
    private let fetch: @Sendable (Request) async -> Outcome
    private let state = Mutex(State())

    /// - Parameters:
    ///   - waitersMax: Leaves request slots to other clients while Vault is slow.
    ///   - fetch: Must have a timeout: it is never cancelled.
    init(
        lifetime: Duration, entriesMax: Int = 16_384,
        waitersMax: Int = GatewayLimits.requestsInFlight / 2, clocks: any Clocks,
        fetch: @escaping @Sendable (Request) async -> Outcome
    ) {
        lifetimeMilliseconds = lifetime.wholeMilliseconds
        self.entriesMax = entriesMax
        self.waitersMax = waitersMax
        self.clocks = clocks
        self.fetch = fetch
    }

    var counts: (entries: Int, fetches: Int, waiters: Int) {
        state.withLock { ($0.entries.count, $0.fetches.count, $0.waiterCount) }
    }

    func key(_ request: Request) async throws(S3Error) -> KMSDataKey {
        let now = clocks.monotonic.milliseconds
        switch state.withLock({ lookUp(request, now: now, in: &$0) }) {
        case .done(let outcome): return try outcome.get()
        case .pending(let task):
            defer { state.withLock { $0.waiterCount -= 1 } }
            return try await task.value.get()
        }
    }

    func removeExpired() {
        let now = clocks.monotonic.milliseconds
        state.withLock { $0.entries = $0.entries.filter { now < $0.value.expires } }
    }

    private func lookUp(_ request: Request, now: UInt64, in state: inout State) -> Lookup {
        if let entry = state.entries[request], now < entry.expires {
            if !entry.wasRefreshed, entry.expires - now <= lifetimeMilliseconds / 4 {
                state.entries[request]?.wasRefreshed = true
                _ = sharedFetch(request, now: now, in: &state)
            }
            return .done(.success(entry.key))
        }
        guard state.waiterCount < waitersMax else {
            let text = "\(waitersMax) requests are waiting for Vault. Retry the request."
            return .done(.failure(S3Error(.slowDown, text)))
        }
        state.waiterCount += 1
        return .pending(sharedFetch(request, now: now, in: &state))
    }

    private func sharedFetch(
        _ request: Request, now: UInt64, in state: inout State
    ) -> Task<Outcome, Never> {
        if let running = state.fetches[request], now < running.expires { return running.task }
        let expires = now + lifetimeMilliseconds
        // Unstructured, so that one client that disconnects does not fail the others.
        let task = Task {
            let outcome = await fetch(request)
            finish(request, outcome, expires: expires)
            return outcome
        }
        state.fetches[request] = (task, expires)
        return task
    }

    private func finish(_ request: Request, _ outcome: Outcome, expires: UInt64) {
        let now = clocks.monotonic.milliseconds
        state.withLock { state in
            if state.fetches[request]?.expires == expires { state.fetches[request] = nil }
            guard case .success(let key) = outcome, now < expires else { return }
            state.entries[request] = Entry(key: key, expires: expires)
            guard state.entries.count > entriesMax else { return }
            // Evict the older half at once, because this needs a sort.
            let median = state.entries.values.map(\.expires).sorted()[entriesMax / 2]
            state.entries = state.entries.filter { $0.value.expires > median }
        }
    }
}
