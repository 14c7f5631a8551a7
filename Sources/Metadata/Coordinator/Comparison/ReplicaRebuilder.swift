import Catalogue
import Core
import Logging
import Messages
import NIOCore

/// Replaces this coordinator's bad catalogue replicas, one at a time, with snapshots from other
/// coordinators.
///
/// A replica that a comparison has quarantined (taken out of use until it is rebuilt) is copied
/// from one that the comparison verified. A replica that detected its own corruption first waits
/// for a comparison too. If too few voters are healthy for one, or it is overdue, the source is any
/// healthy replica with page checksums.
struct ReplicaRebuilder: Sendable {
    private static let tick = Duration.milliseconds(500)
    /// The pause doubles with each failed round, because each attempt may copy a whole range.
    private static let pauseMax = Duration.seconds(30)
    /// The source times out sooner, and the next attempt resumes the transfer.
    private static let transferTimeout = TimeAmount.hours(7 * 24)

    /// How long a damaged replica waits for a comparison before that is overdue.
    private static let verdictWaitMilliseconds: UInt64 = 60_000

    private let peers: ComparisonPeers
    private var context: CoordinatorContext { peers.context }
    private var records: ComparisonRecords { peers.records }

    init(_ peers: ComparisonPeers) { self.peers = peers }

    /// Runs until cancelled.
    func run() async throws {
        var backoff = Backoff(from: Self.tick, to: Self.pauseMax)
        var damagedAt: [RangeID: UInt64] = [:]
        while true {
            let pause = backoff.next()
            if pause == Self.tick {
                try await context.clocks.tick(every: pause)
            } else {
                try await context.clocks.sleep(for: pause)
            }
            var isDone = true
            for range in context.consensus.ranges {
                // Request an integrity check of a snapshot that was installed without one.
                if (context.consensus.store(of: range) as? SQLiteStore)?.takeCheckRequest() == true
                {
                    peers.witnesses.checks.requestCheck(of: range, within: 0, isUrgent: true)
                }
                let health = context.consensus.health(of: range)
                let now = context.clocks.monotonic.milliseconds
                damagedAt[range] = health.isTrusted ? nil : damagedAt[range] ?? now
                guard let since = damagedAt[range] else { continue }
                let isOverdue = now >= since + Self.verdictWaitMilliseconds
                let sources = await sources(of: range, health, isOverdue: isOverdue)
                if !sources.isEmpty, try await !rebuild(range, from: sources) { isDone = false }
            }
            if isDone { backoff.reset() }
        }
    }

    /// - Returns: The nodes to copy from, with the leader last because it serves clients. Empty if
    ///   the rebuild must wait.
    private func sources(
        of range: RangeID, _ health: ReplicaHealth, isOverdue: Bool
    ) async -> [NodeID] {
        guard let group = await context.consensus.state(of: range) else { return [] }
        var sources = Set(nodes: records[range]?.verified ?? [])
        if !health.isQuarantined || records[range]?.ordersRebuild(of: context.me) != true {
            // This empty query finds the healthy replicas: each responds only once it has applied
            // as much as this one.
            let healthy = await peers.call(
                Set(group.voters).union(group.learners.keys).subtracting([context.me]),
                about: range, .witness(.with { $0.index = group.appliedIndex }))
            let awaitsVerdict = group.voters.count { healthy[$0] != nil } * 2 > group.voters.count
            if awaitsVerdict, !isOverdue, !health.isQuarantined { return [] }
            let checksummed = Set(healthy.filter(\.value.hasChecksums_p).keys)
            sources = health.isQuarantined ? sources.union(checksummed) : checksummed
        }
        let others = sources.subtracting([context.me]).sorted()
        return others.filter { $0 != group.leader } + others.filter { $0 == group.leader }
    }

    /// Tries the sources in order.
    ///
    /// - Returns: Whether the replica was rebuilt.
    private func rebuild(_ range: RangeID, from sources: [NodeID]) async throws -> Bool {
        for source in sources {
            let metadata: Logger.Metadata = [
                "range": "\(range)", "source": "\(context.name(of: source))",
            ]
            do {
                // Only a quarantined replica can be replaced. A source may take over as leader.
                try await context.consensus.quarantine(range, successors: Set(sources))
                try await context.consensus.rebuild(range, from: source) { index in
                    let request = ProtoDigestRequest.with {
                        $0.range = range.rawValue
                        $0.snapshotFrom = index
                    }
                    let _: ProtoDigestReply = try await context.pool.call(
                        .digest, to: source, request,
                        deadline: context.pool.now + Self.transferTimeout)
                }
                context.logger.notice("catalogue replica rebuilt", metadata: metadata)
                return true
            } catch {
                try Task.checkCancellation()
                context.logger.warning(
                    "cannot rebuild the catalogue replica; retrying",
                    metadata: metadata.merging(["error": "\(error)"]) { $1 })
            }
        }
        return false
    }
}
