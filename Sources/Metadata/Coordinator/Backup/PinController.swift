import ClusterView
import Core
import Messages
import NIOCore

/// Keeps the garbage pins of the data ranges consistent with the backup records of the system
/// range. A pin stops garbage collection from deleting chunks that a backup still references.
///
/// The system range's leader updates the records as ``PinPlan`` decides. Each data range's leader
/// removes the pins that no record holds, so a backup writer can die at any point and leak no pin.
struct PinController {
    static let pause = Duration.seconds(2)

    /// Its `mirror` is this node's in-memory copy of the system range. Its `follower` (not Raft's
    /// role) polls that range's leader for the cluster state and the nodes' liveness.
    private let context: CoordinatorContext
    /// Has the nodes' latest heartbeats, on the system range's leader.
    private let nodes: NodeController
    private var plan = PinPlan()

    private var consensus: any RunningConsensus { context.consensus }

    init(_ context: CoordinatorContext, nodes: NodeController) {
        self.nodes = nodes
        self.context = context
    }

    mutating func round() async {
        do {
            if consensus.isLeader(.system) { try await reviewRecords() } else { plan = PinPlan() }
            try await removeUnheldPins()
        } catch {
            context.logger.info(
                "background task failed; retrying later",
                metadata: ["work": "backup pins", "reason": "\(error)"])
        }
    }

    /// Fails a backup whose writer has stopped renewing its lease, and releases pins that have
    /// expired or that keep a nearly full cluster from freeing space. No pin is released while the
    /// cluster is on hold, which pauses all background deletion.
    private mutating func reviewRecords() async throws {
        let records = try await consensus.localBackups()
        let now = context.clocks.monotonic
        if let id = plan.abandoned(in: records, at: now),
            await change(id, .fail("its writer stopped or lost contact with the cluster"))
        {
            context.logger.warning(
                "backup failed: its lease expired", metadata: ["backup": "\(id)"])
        }
        guard context.mirror.allowsDeletion, records.contains(where: { $0.pin == .held }) else {
            return
        }
        // A release lets chunks be deleted, so a second replica must confirm each expiry.
        for id in PinPlan.expired(in: records, at: context.clocks.wall) {
            guard
                PinPlan.expired(in: try await confirmedRecords(), at: context.clocks.wall).contains(
                    id),
                await change(id, .releasePin(.expired))
            else { return }
            context.logger.notice("backup pin expired", metadata: ["backup": "\(id)"])
        }
        let isSharedDiskFull = await isSharedDiskFull
        guard isNearlyFull || isSharedDiskFull else { return }
        var heldBytes: [String: UInt64] = [:]
        for range in consensus.ranges where range != .system {
            for pin in try await consensus.localPins(of: range) {
                heldBytes[pin.backup, default: 0] += pin.heldBytes
            }
        }
        for id in plan.releasedForSpace(in: records, heldBytes: heldBytes, at: now) {
            guard await change(id, .releasePin(.lowSpace)) else { return }
            context.logger.warning(
                "backup pin released: storage nodes are nearly full",
                metadata: ["backup": "\(id)", "bytes": "\(heldBytes[id] ?? 0)"])
        }
    }

    /// Whether the storage nodes are nearly full; `false` without recent reports from the leader.
    private var isNearlyFull: Bool {
        guard context.follower.isFresh else { return false }
        let state = context.follower.state
        let disks = state.nodes(of: .storage).filter(\.isMember)
            .compactMap { state.liveness[$0.id] }.filter { $0.state == .up }
            .map { PinPlan.Disk(usedBytes: $0.usedBytes, freeBytes: $0.freeBytes) }
        return PinPlan.isNearlyFull(disks, replicationFactor: state.targetReplicationFactor)
    }

    /// Whether the coordinators refuse writes because chunks fill a disk that they share.
    private var isSharedDiskFull: Bool {
        get async {
            guard let entries = await nodes.currentEntries,
                let voters = await consensus.state(of: .system)?.voters
            else { return false }
            let reports = entries.filter { $0.value.state == .up }.mapValues(\.report)
            // `shortVoters` is the free space of each voter whose disk is too full for more
            // objects.
            return PinPlan.isSharedDiskFull(
                voterCount: voters.count,
                shortVoters: voters.compactMap { reports[$0] }.filter(\.isBelowReserve).map(
                    \.freeBytes),
                storageNodes: reports.values.compactMap(\.fileSystemFreeBytes))
        }
    }

    /// - Returns: Whether the change to the backup's record is known to have been applied.
    private func change(_ id: String, _ change: ProtoChangeBackup.OneOf_Change) async -> Bool {
        let result = await SystemProposal.propose(consensus, context.clocks, context.logger) {
            $0.changeBackup.id = id
            $0.changeBackup.change = change
        }
        return result?.failure == ProtoCatalogueFailure.none
    }

    /// Removes the pins that no backup record holds. A record is committed before its pins, so if a
    /// pin is read first and a later linearizable read finds no record for it, none will appear.
    private func removeUnheldPins() async throws {
        var pins: [(range: RangeID, backup: String)] = []
        for range in consensus.ranges where range != .system && consensus.isLeader(range) {
            pins += try await consensus.localPins(of: range).map { (range, $0.backup) }
        }
        guard !pins.isEmpty else { return }
        let known = Self.held(in: try await consensus.localBackups())
        guard pins.contains(where: { !known.contains($0.backup) }) else { return }
        let held = Self.held(in: try await confirmedRecords())
        for (range, backup) in pins where !held.contains(backup) {
            // A failed proposal is repeated in the next round.
            _ = await SystemProposal.propose(range, consensus, context.clocks, context.logger) {
                $0.unpinGarbage.backup = backup
            }
        }
    }

    /// Reads the records linearizably from the system range's leader. That makes them current, but
    /// trusts one replica's content. Since chunks are deleted on the result, a second replica must
    /// also return the same records and know of no hold on deletion.
    private func confirmedRecords() async throws -> [ProtoBackupRecord] {
        let response = try await context.confirmedResponse(to: .with { $0.listBackups = .init() })
        guard case .backups(let list) = response.kind else {
            throw LeaderClientError.malformed("no list of backups: \(response.detail)")
        }
        return list.backups
    }

    private static func held(in records: [ProtoBackupRecord]) -> Set<String> {
        Set(records.filter { $0.pin == .held }.map(\.id))
    }
}
