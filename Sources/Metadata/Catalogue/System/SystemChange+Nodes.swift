import Core
import Foundation
import Messages
import SQLite

/// Registration of nodes, and changes to their membership.
extension SystemChange {
    func node(_ id: Data) throws(SQLiteError) -> ProtoNode? {
        let row = try connection.statement("SELECT value FROM nodes WHERE id = ?1")
        row.bind(1, id)
        defer { row.reset() }
        return try row.step() ? try decode(ProtoNode.self, row.bytes(0)) : nil
    }

    func write(_ node: ProtoNode, revision: Int64) throws(SQLiteError) {
        try connection.statement(
            """
            INSERT OR REPLACE INTO nodes (id, label, membership, role, value, revision)
            VALUES (?1, ?2, ?3, ?4, ?5, ?6)
            """
        ).bind(1, node.id).bind(2, node.name).bind(3, node.membership.rawValue)
            .bind(4, node.role.rawValue).bind(5, (try? node.serializedBytes()) ?? [])
            .bind(6, revision).run()
    }

    func putNode(_ new: ProtoNode) throws(SQLiteError) -> [UInt8] {
        var node = new
        let old = try self.node(new.id)
        if let old {
            if old.membership == .left {
                return result(.noSuchNode, "the node was removed from the cluster")
            }
            if old.role != new.role { return result(.invalidCommand, "a node keeps its role") }
            // Only SetMembership changes the membership of an existing node.
            node.membership = old.membership
            node.joinedMs = old.joinedMs
            if writer.featureVersion >= 2 { node.wasDraining = old.wasDraining }
        } else {
            if node.membership != .draining { node.membership = .member }
            if node.joinedMs == 0 { node.joinedMs = time }
        }
        if node == old { return result(.none) }
        if try isNameTaken(node) { return result(.duplicateNodeLabel, node.name) }
        if old == nil, !(try ensureNodeCapacity()) { return result(.tooMany, "nodes") }
        if old == nil { writer.registers[.nodeCount] += 1 }
        try write(node, revision: nextRevision())
        return result(.none)
    }

    func setMembership(_ command: ProtoSetMembership) throws(SQLiteError) -> [UInt8] {
        guard var node = try self.node(command.node) else { return result(.noSuchNode) }
        if node.membership == command.membership { return result(.none) }
        if node.membership == .left {
            return result(.noSuchNode, "the node was removed from the cluster")
        }
        if node.membership == .member, command.membership == .draining,
            let refusal = try refusal(ofDraining: node)
        {
            return refusal
        }
        if writer.featureVersion >= 2 {
            node.wasDraining = command.membership == .lost && node.membership == .draining
        }
        node.membership = command.membership
        if try isNameTaken(node) { return result(.duplicateNodeLabel, node.name) }
        try write(node, revision: nextRevision())
        return result(.none)
    }

    func storageMemberCount() throws(SQLiteError) -> Int {
        let row = try connection.statement(
            "SELECT count(*) FROM nodes WHERE role = ?1 AND membership = ?2")
        row.bind(1, ProtoRole.storage.rawValue).bind(2, ProtoMembership.member.rawValue)
        defer { row.reset() }
        return try row.step() ? Int(row.integer(0)) : 0
    }

    /// Two live nodes may not share a name. A lost node may be replaced by one of the same name.
    private func isNameTaken(_ node: ProtoNode) throws(SQLiteError) -> Bool {
        guard isLive(node.membership), !node.name.isEmpty else { return false }
        let rows = try connection.statement(
            "SELECT 1 FROM nodes WHERE label = ?1 AND id <> ?2 AND membership IN (1, 2) LIMIT 1"
        )
        rows.bind(1, node.name).bind(2, node.id)
        defer { rows.reset() }
        return try rows.step()
    }

    private func isLive(_ membership: ProtoMembership) -> Bool {
        membership == .member || membership == .draining
    }

    /// Makes sure that one more node fits. A full table drops the node that was removed first; if
    /// there is none, the gateway that was lost first, which stored nothing. The data on other lost
    /// nodes may still be needed (decision 14).
    ///
    /// - Returns: `false` if the node does not fit.
    private func ensureNodeCapacity() throws(SQLiteError) -> Bool {
        let count = try connection.statement(
            "SELECT count(*) FROM nodes WHERE membership IN (1, 2)")
        var liveCount: Int64 = 0
        if try count.step() { liveCount = count.integer(0) }
        count.reset()
        if liveCount >= Limits.nodeCountMax { return false }
        if writer.registers[.nodeCount] < CatalogueLimits.nodeRowsMax { return true }
        let oldest = try connection.statement(
            """
            SELECT id FROM nodes WHERE membership = 4 OR (membership = 3 AND role = 3)
            ORDER BY membership DESC, revision, id LIMIT 1
            """)
        let found = try oldest.step() ? oldest.data(0) : nil
        oldest.reset()
        guard let found else { return false }
        try connection.statement("DELETE FROM nodes WHERE id = ?1").bind(1, found).run()
        writer.registers[.nodeCount] -= 1
        return true
    }
}
