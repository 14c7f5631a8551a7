import Cloud
import Core

/// The state that ``Candidates`` keeps for one discovery plugin: its schedule, its last good result
/// and its entry in the report. It does no I/O.
struct CandidateSource: Sendable {
    /// A change that is worth logging.
    enum Event: Equatable, Sendable {
        case failed(String)
        case recovered
        case found(count: Int, isPartial: Bool)
        /// The source responded with no peers. The payload lists what it found but rejected.
        case noPeers([LeftOut])
    }

    private(set) var schedule: DiscoverySchedule
    private(set) var report: DiscoveryReport.Source
    /// Whether the source has ever returned a peer. Until then, the list on disk is used as well.
    private(set) var hasFoundPeers = false
    private var lastErrorKind: String?
    private var wasEmpty = false

    init(name: String, price: DiscoveryCost) {
        schedule = DiscoverySchedule(cost: price)
        report = DiscoveryReport.Source(name: name)
    }

    /// Addresses that may be coordinators.
    var candidates: [String] { report.peers.filter(\.isCandidate).map { "\($0.address)" } }

    /// Begins a round, one query of the source, if it is due.
    ///
    /// - Parameter isAwaited: Whether a caller is waiting for the result. A background refresh
    ///   begins only if the last result is stale.
    /// - Returns: Whether the round has begun.
    mutating func begin(_ now: MonotonicTime, isAwaited: Bool) -> Bool {
        guard schedule.isDue(now), isAwaited || schedule.isStale(now) else { return false }
        schedule.began(now)
        return true
    }

    /// Records the outcome of a round, and returns the changes to log.
    mutating func end(
        _ outcome: DiscoveryOutcome, now: MonotonicTime, wall: WallTime, randomFraction: Double
    ) -> [Event] {
        report.lastRoundAt = wall
        report.roundCount += 1
        switch outcome.result {
        case .success(let found):
            return succeeded(found, now, randomFraction)
        case .failure(let error):
            // A round that failed before any API call is still charged as one call.
            let callCount = schedule.cost == .apiQuota ? max(1, outcome.callCount) : 0
            schedule.failed(
                now, callCount: callCount, retryAfter: error.retryAfter,
                randomFraction: randomFraction)
            report.failureCount += 1
            report.callCount += callCount
            report.error = "\(error)"
            report.failingSince = report.failingSince ?? wall
            defer { lastErrorKind = error.kind }
            return lastErrorKind == error.kind ? [] : [.failed("\(error)")]
        }
    }

    private mutating func succeeded(
        _ found: Discovered, _ now: MonotonicTime, _ randomFraction: Double
    ) -> [Event] {
        var events: [Event] = lastErrorKind == nil ? [] : [.recovered]
        lastErrorKind = nil
        let before = Set(report.peers)
        if !found.peers.isEmpty {
            hasFoundPeers = true
            // A peer that is missing from a partial list may be in the part that was not returned.
            let known = found.isPartial ? report.peers : []
            report.peers = Self.merged(found.peers, known)
        }
        let isChanged = Set(report.peers) != before
        schedule.succeeded(
            now, callCount: found.callCount, isChanged: isChanged, randomFraction: randomFraction)
        report.callCount += found.callCount
        report.error = nil
        report.failingSince = nil
        report.leftOut = Array(found.leftOut.prefix(DiscoveryLimits.leftOutMax))
        if isChanged || found.isPartial != report.isPartial {
            events.append(.found(count: found.peers.count, isPartial: found.isPartial))
        }
        report.isPartial = found.isPartial
        if found.peers.isEmpty, !wasEmpty { events.append(.noPeers(report.leftOut)) }
        wasEmpty = found.peers.isEmpty
        return events
    }

    /// Returns `new` plus the peers of `old` at other addresses, limited in number and sorted by
    /// address.
    private static func merged(_ new: [Peer], _ old: [Peer]) -> [Peer] {
        var byAddress: [HostPort: Peer] = [:]
        for peer in new.prefix(DiscoveryLimits.peersMax) { byAddress[peer.address] = peer }
        for peer in old where byAddress.count < DiscoveryLimits.peersMax {
            if byAddress[peer.address] == nil { byAddress[peer.address] = peer }
        }
        return byAddress.values.sorted { "\($0.address)" < "\($1.address)" }
    }
}
