import Cloud
import Core

/// The state that ``Candidates`` keeps for one *source*, a discovery plugin such as DNS or a cloud
/// API: when it may be queried next, and the peers (addresses of possible cluster nodes) that it
/// last returned. It does no I/O.
struct CandidateSource: Sendable {
    /// A change that is worth logging.
    enum Event: Equatable, Sendable {
        case failed(String)
        case recovered
        case found(count: Int, isPartial: Bool)
        /// The source responded with no peers. The payload lists the entries that it found but
        /// could not use, such as stopped instances.
        case noPeers([LeftOut])
    }

    private(set) var schedule: DiscoverySchedule
    /// The source's status for operators. Its `peers` also serves as the last good result.
    private(set) var report: DiscoveryReport.Source
    /// Whether the source has returned a peer since this process started. Until all sources have,
    /// ``Candidates`` also uses the addresses that it has saved to disk.
    private(set) var hasFoundPeers = false
    /// The kind of the last error and whether the last result was empty, to avoid logging repeats.
    private var lastErrorKind: String?
    private var wasEmpty = false

    init(name: String, cost: DiscoveryCost) {
        schedule = DiscoverySchedule(cost: cost)
        report = DiscoveryReport.Source(name: name)
    }

    /// Addresses that may be coordinators.
    var candidates: [String] { report.peers.filter(\.isCandidate).map { "\($0.address)" } }

    /// Begins a round, one query of the source, if it is due.
    ///
    /// - Parameter isAwaited: Whether a caller is waiting for the result. If not, this is a
    ///   background refresh, which begins only if the last result is also stale.
    /// - Returns: Whether the round has begun. If so, query the source and then call `end`.
    mutating func begin(_ now: MonotonicTime, isAwaited: Bool) -> Bool {
        guard schedule.isDue(now), isAwaited || schedule.isStale(now) else { return false }
        schedule.began(now)
        return true
    }

    /// Records the outcome of a round, and returns the changes to log. After a failure or an empty
    /// result, the last known peers stay in use. `now` drives the schedule, `wall` is shown in the
    /// report, and `randomFraction`, in `0..<1`, adds jitter to the time of the next round.
    mutating func end(
        _ outcome: DiscoveryOutcome, now: MonotonicTime, wall: WallTime, randomFraction: Double
    ) -> [Event] {
        report.lastRoundAt = wall
        report.roundCount += 1
        switch outcome.result {
        case .success(let found):
            return succeeded(found, now, randomFraction)
        case .failure(let error):
            // Against an API quota, a round that failed before any call still counts as one.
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
