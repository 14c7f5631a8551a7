import ClusterView
import Coordinator
import Core
import Foundation
import Messages
import NIOCore
import RaftLog

/// The operator's tools in a drill. Restore and recovery run the product's ``CatalogueRebuild``;
/// the backup uses its commands and snapshots, without the gateway's encryption and targets.
extension RecoveryDrill {
    private static let backupID = "20260101T000000Z-00000000"

    /// - Returns: The snapshot of each range.
    func takeBackup() throws -> [RangeID: String] {
        let now = SimulatedClocks.trueWall(at: time).milliseconds
        try propose {
            $0.beginBackup.record.id = Self.backupID
            $0.beginBackup.record.startedMs = now
            $0.beginBackup.record.pinExpiresMs = now + 86_400_000
        }
        let ranges = (1...simulation.scenario.settings.rangeCount).map {
            RangeID(rawValue: UInt32($0))
        }
        var files: [RangeID: String] = [:]
        for range in ranges + [.system] {
            let leader = try pinnedLeader(of: range)
            let path = simulation.home + "/backup-\(range)"
            _ = try time.perform { try leader.store(of: range)?.writeSnapshot(to: path) }
            files[range] = path
            try runFor(0...500)
        }
        try propose {
            $0.changeBackup.id = Self.backupID
            $0.changeBackup.completeBytes = 1
        }
        note("a backup is complete")
        return files
    }

    func restore(_ backup: [RangeID: String], on node: SimulatedNode) throws {
        try rebuild(node, .restore) { rebuild in
            try rebuild.beginRestore(bytes: 0)
            for (range, path) in backup {
                try FileManager.default.copyItem(
                    atPath: path, toPath: rebuild.stagedPath(of: range))
            }
        }
    }

    func recover(on node: SimulatedNode) throws {
        try rebuild(node, .recover) { try $0.stageSurvivor(try $0.survivor(logDisk: node.logDisk)) }
    }

    private func rebuild(
        _ node: SimulatedNode, _ kind: CatalogueRebuild.Origin.Kind,
        stage: (CatalogueRebuild) throws -> Void
    ) throws {
        note("\(kind) on \(node.name)")
        try time.perform {
            try node.rebuildDisk { directory, log in
                var rebuild = CatalogueRebuild(
                    directory: directory, now: SimulatedClocks.trueWall(at: time), random: .system)
                (rebuild.newLogDisk, rebuild.freeBytes) = (log, { nil })
                try stage(rebuild)
                _ = try rebuild.commit(
                    .init(kind, reason: "drill"),
                    as: .init(
                        nodeName: node.name, address: node.address, zone: node.zone,
                        version: "simulated"))
            }
        }
        try start(node)
    }

    /// A leader that has applied the backup's pin, if the range takes one.
    private func pinnedLeader(of range: RangeID) throws -> RaftHost {
        var found: RaftHost?
        let command = try time.perform {
            try ProtoRangeCommand.with {
                $0.id = Randomness.system.identifier(CommandID.self).data
                $0.timeMs = SimulatedClocks.trueWall(at: time).milliseconds
                $0.pinGarbage.backup = Self.backupID
            }.serializedBytes() as [UInt8]
        }
        try expect("\(range) is ready for its snapshot") {
            found = old.compactMap { $0.process?.consensus }.first { $0.isLeader(range) }
            guard let host = found, range != .system else { return found != nil }
            let outcome = simulation.awaitResult {
                await host.propose(range, command, deadline: host.now + .seconds(5))
            }
            guard case .done(let result)? = outcome else { return false }
            return (try? ProtoRangeResult(serializedBytes: result))?.failure == .some(.none)
        }
        guard let found else { throw CheckFailure(text: "\(range) has no leader") }
        return found
    }

    private func propose(_ fill: @escaping @Sendable (inout ProtoSystemCommand) -> Void) throws {
        let operatorClient = OperatorClient(nodes: simulation.expectedNodes)
        let outcome = simulation.awaitResult { await operatorClient.propose(fill) }
        guard outcome == .some(.some(.none)) else {
            throw CheckFailure(text: "a backup command failed: \(String(describing: outcome))")
        }
    }
}
