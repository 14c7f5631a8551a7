import Core

/// What one provider publishes.
struct ProviderMetadata: Sendable {
    let keys: KeySet
    let discovery: DiscoveryDocument?
}

/// Decides when one provider's metadata is used, and when it is fetched. Pure.
struct KeyCache {
    /// Why a request wants a fetch. Each has its own rate, so sign-ins do not delay a new key.
    enum Demand { case unknownKey, signIn }

    /// The error of the last fetch.
    private(set) var failure: OIDCError?
    private var fetched: (metadata: ProviderMetadata, at: UInt64)?
    private var nextRefresh: UInt64 = 0
    /// When the fetches that requests have caused no longer count against the rate.
    private var demandEnds: [Demand: UInt64] = [:]

    func metadata(at now: MonotonicTime) -> ProviderMetadata? {
        guard let fetched, now.milliseconds < fetched.at + OIDCLimits.keyAgeMillisecondsMax
        else { return nil }
        return fetched.metadata
    }

    func needsRefresh(at now: MonotonicTime) -> Bool { now.milliseconds >= nextRefresh }

    /// Whether a request may cause a fetch, which is then counted.
    mutating func admit(_ demand: Demand, at now: MonotonicTime) -> Bool {
        let interval = OIDCLimits.demandIntervalMilliseconds
        let ends = max(demandEnds[demand] ?? 0, now.milliseconds) + interval
        guard ends <= now.milliseconds + OIDCLimits.demandBurst * interval else { return false }
        demandEnds[demand] = ends
        return true
    }

    mutating func record(_ result: Result<ProviderMetadata, OIDCError>, at now: MonotonicTime) {
        switch result {
        case .success(let metadata):
            fetched = (metadata, now.milliseconds)
            failure = nil
            nextRefresh = now.milliseconds + OIDCLimits.refreshMilliseconds
        case .failure(let error):
            failure = error
            nextRefresh = now.milliseconds + OIDCLimits.retryMilliseconds
        }
    }
}
