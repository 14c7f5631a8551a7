import Core
import Foundation
import Messages
import Wire

/// Compares the coordinators' replicas of each range in the background, and rebuilds a replica that
/// differs from the majority. Raft alone does not detect a replica that is silently corrupted.
///
/// This type runs the parts (`ComparisonLeader`, `ReplicaRebuilder`, the integrity checks and
/// `ChecksumController`) and reports their state. See <doc:Consensus>.
struct CatalogueComparison: Sendable {
    private static let undecidedRemedy =
        "Start any coordinator that is down. If this remains, stop all coordinators, run "
        + "`dstnode recover` on the one you trust (or `dstnode restore` from a backup), and start "
        + "the others with an empty DATA_PATH"

    private let context: CoordinatorContext
    private let records: ComparisonRecords
    private let peers: ComparisonPeers
    /// The time between scheduled comparisons (`FSCK_INTERVAL`); `nil` if there are none.
    private let intervalMilliseconds: Int64?

    let checksums: ChecksumController

    /// - Parameter witnesses: Confirms deletions on a second replica. Its context and integrity
    ///   checks are shared with the comparison.
    init(_ witnesses: Witnesses, intervalMilliseconds: Int64?) {
        let context = witnesses.context
        let checks = witnesses.checks
        self.context = context
        self.intervalMilliseconds = intervalMilliseconds
        records = ComparisonRecords(context, checks, isScheduled: intervalMilliseconds != nil)
        peers = ComparisonPeers(context: context, records: records, witnesses: witnesses)
        checksums = ChecksumController(context, checks: checks, records: records)
    }

    func addRoutes(to routes: inout WireRoutes) {
        routes.on(.digest) { call in
            call.respond { try await peers.handle(try $0.decode(), from: $0.peer.node) }
        }
        routes.on(.scrub) { call in
            // Requests a new integrity check of each replica, and does not wait for the result.
            for range in context.consensus.ranges {
                peers.witnesses.checks.requestCheck(of: range, within: 0, isUrgent: true)
            }
            call.reply(ProtoScrubReply())
        }
    }

    /// Adds the comparison status to this coordinator's response to `cluster.status`.
    func describe(in reply: inout ProtoStatusReply) async {
        reply.comparedRows = records.comparedRows.load(ordering: .relaxed)
        for slot in reply.groups.indices {
            let range = RangeID(rawValue: reply.groups[slot].range)
            if let status = records[range] { reply.groups[slot].comparison = status }
            if let running = records.running.withLock({ $0 }), running.range == range {
                var progress: ProtoComparisonProgress = running.progress
                if progress.hasCheckedRows {
                    progress.checkedRows = peers.witnesses.checks.checkedRows(of: range) ?? .max
                }
                reply.groups[slot].comparing = progress
            }
            if context.consensus.isOnlyVoter(of: range) {
                reply.groups[slot].damage = ownProblem(of: range) ?? ""
            }
        }
    }

    /// Runs until cancelled.
    func run() async throws {
        defer { records.stop() }
        try await records.load()
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                var leader = ComparisonLeader(peers, intervalMilliseconds: intervalMilliseconds)
                try await leader.run()
            }
            group.addTask { try await ReplicaRebuilder(peers).run() }
            group.addTask { try await peers.witnesses.checks.run() }
            group.addTask { try await checksums.run() }
            try await group.waitForAll()
        }
    }

    /// Sent with this coordinator's heartbeats, and shown by `dstnode status`.
    var problems: [String] {
        context.consensus.ranges.flatMap { [ownProblem(of: $0), difference(in: $0)] }
            .compactMap { $0 }
    }

    /// Describes a local replica that is damaged, or quarantined (out of use until it is rebuilt).
    /// A suspended replica applies no entries.
    private func ownProblem(of range: RangeID) -> String? {
        let health = context.consensus.health(of: range)
        if health.isQuarantined {
            return "its catalogue replica of \(range) is being rebuilt from another coordinator; "
                + "if this does not end, see its log"
        }
        if let damage = health.damage, context.consensus.isOnlyVoter(of: range) {
            return "\(range) of the catalogue is damaged, and its buckets "
                + (health.isSuspended ? "are unavailable" : "take no writes")
                + ": check the disk, stop this node and run `dstnode recover` (\(damage))"
        }
        return health.damage.map {
            "its catalogue replica of \(range) is damaged (\($0)): check the disk. It is rebuilt "
                + "from a healthy coordinator; if there is none, see `dstnode recover --help`"
        }
    }

    /// The range's leader reports a difference until a later comparison finds none.
    private func difference(in range: RangeID) -> String? {
        guard context.consensus.isLeader(range), let status = records[range],
            !status.differing.isEmpty,
            !context.consensus.isOnlyVoter(of: range) || ownProblem(of: range) == nil
        else { return nil }
        let names = context.names(of: status.differing)
        let place = status.table.isEmpty ? "" : " (table \(status.table))"
        guard status.isUndecided else {
            return "the catalogue replica of \(range) on \(names) differs from the majority"
                + "\(place): it is rebuilt automatically; check that coordinator's disk"
        }
        return "the catalogue replicas of \(range) on \(names) differ or are damaged\(place), and "
            + "no majority agrees, so none is rebuilt. \(Self.undecidedRemedy)"
    }
}

extension CoordinatorContext {
    func name(of node: NodeID) -> String { mirror.state.nodes[node]?.name ?? "\(node)" }

    func names(of nodes: [Data]) -> String {
        Set(nodes: nodes).map(name(of:)).sorted().joined(separator: ", ")
    }
}
