import Core
import Foundation
import Messages
import SQLite

/// The hold, which pauses all background deletion, and the start of a timeline, which sets the hold
/// when the cluster continues from an older catalogue.
extension SystemChange {
    func setHold(_ command: ProtoSetHold) throws(SQLiteError) -> [UInt8] {
        if try !StoredHold.read(on: connection).isSet {
            try hold(because: .operator, command.reason)
        }
        return result(.none)
    }

    /// Also without a hold: the time of the release lifts the sweep brake.
    func releaseHold(_ command: ProtoReleaseHold) throws(SQLiteError) -> [UInt8] {
        guard command.timeline == UInt64(writer.registers[.timeline]) else {
            return result(.preconditionFailed, "the catalogue was restored in the meantime")
        }
        try write(.with { $0.releasedMs = time })
        return result(.none)
    }

    func beginTimeline(_ command: ProtoBeginTimeline) throws(SQLiteError) -> [UInt8] {
        let timeline = Int64(command.timeline)
        guard timeline > writer.registers[.timeline] else {
            return result(.preconditionFailed, "the cluster is on a later timeline")
        }
        writer.registers[.timeline] = timeline
        writer.registers[.revision] = max(writer.registers[.revision] + 1, timeline)
        writer.registers[.epoch] = max(writer.registers[.epoch] + 1, timeline)
        // A follower of an earlier timeline must get the whole state, not the differences.
        writer.registers[.deletionsFrom] = writer.registers[.revision]
        for var node in try coordinators()
        where command.hasSoleCoordinator || command.remove.contains(node.id) {
            node.membership = .left
            try write(node, revision: nextRevision())
        }
        if command.hasSoleCoordinator { try add(coordinator: command.soleCoordinator) }
        try endRunningBackup(because: command.cause)
        try restartMigrationPass()
        try releaseTargets()
        try hold(because: command.cause, command.reason)
        // An older catalogue may reference chunks that have been deleted since.
        return requestCensus()
    }

    /// May exceed the limit on nodes, because a restore must not fail for that.
    private func add(coordinator: ProtoNode) throws(SQLiteError) {
        var node = coordinator
        node.membership = .member
        node.joinedMs = time
        if try self.node(node.id) == nil { writer.registers[.nodeCount] += 1 }
        try write(node, revision: nextRevision())
    }

    private func coordinators() throws(SQLiteError) -> [ProtoNode] {
        let rows = try connection.statement(
            "SELECT value FROM nodes WHERE role = ?1 AND membership <> ?2 ORDER BY id")
        rows.bind(1, ProtoRole.coordinator.rawValue).bind(2, ProtoMembership.left.rawValue)
        defer { rows.reset() }
        var nodes: [ProtoNode] = []
        while try rows.step() { nodes.append(try decode(ProtoNode.self, rows.bytes(0))) }
        return nodes
    }

    private func hold(because cause: ProtoHoldCause, _ reason: String) throws(SQLiteError) {
        var hold = try StoredHold.read(on: connection)
        hold.isSet = true
        hold.cause = cause
        hold.reason = reason
        hold.setMs = time
        try write(hold)
    }

    private func write(_ hold: ProtoHold) throws(SQLiteError) {
        // Encoding fails only for text that is not UTF-8, which decoding has refused.
        try connection.statement("INSERT OR REPLACE INTO hold (row, value) VALUES (1, ?1)")
            .bind(1, (try? hold.serializedBytes()) ?? []).run()
        _ = nextRevision()
    }
}

enum StoredHold {
    /// Only from ``FeatureVersion/recovery`` on, which creates the table.
    static func read(on connection: SQLiteConnection) throws(SQLiteError) -> ProtoHold {
        let row = try connection.statement("SELECT value FROM hold")
        defer { row.reset() }
        return try row.step() ? try decode(ProtoHold.self, row.bytes(0)) : ProtoHold()
    }
}
