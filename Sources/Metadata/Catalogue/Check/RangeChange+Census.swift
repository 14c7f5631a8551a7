import Core
import Foundation
import Messages
import SQLite

/// Why a row of the repair queue exists, as stored in `repair_index`.
enum RepairOrigin: Int64 {
    case write = 0
    case finding = 1
    /// The chunk has no good copy, so the object's row in `damaged` reports it.
    case unreadable = 2
}

/// Records the findings of a census, a deep check or a failed read. A finding's `witness` is the
/// chunk id or inline nonce that it concerns; it has no effect once the body no longer contains
/// that.
extension RangeChange {
    private var damaged: DamagedTable { DamagedTable(connection: connection) }
    private var hasDamage: Bool { writer.registers[.damagedCount] > 0 }

    func finishCensus(_ record: ProtoCensusRecord) throws(SQLiteError) -> RangeResult {
        var record = record
        let last = try RangeReader(connection: connection).lastCensus()
        // A new leader may not know the newest request yet.
        record.request = max(record.request, last?.request ?? 0)
        record.finishedMs = time
        try connection.statement("INSERT OR REPLACE INTO census (id, value) VALUES (1, ?1)")
            .bind(1, (try? record.serializedBytes()) ?? [UInt8]()).run()
        try connection.statement("DELETE FROM census WHERE id = 2").run()
        return .done
    }

    func save(_ checkpoint: ProtoCensusCheckpoint) throws(SQLiteError) -> RangeResult {
        try connection.statement("INSERT OR REPLACE INTO census (id, value) VALUES (2, ?1)")
            .bind(1, encode(checkpoint)).run()
        return .done
    }

    func record(_ command: ProtoRecordFindings) throws(SQLiteError) -> RangeResult {
        var result = ProtoFindingsResult()
        for (position, finding) in command.findings.enumerated() {
            var finding = finding
            guard let part = try finding.address.part(containing: finding.witness, on: connection)
            else {
                result.outdated.append(UInt32(position))
                continue
            }
            finding.address.part = part
            if finding.damage == .tombstone, try discardExpired(finding.address) {
                result.outdated.append(UInt32(position))
                continue
            }
            if finding.clears != .none, let old = try damaged.find(finding.address),
                old.damage == finding.clears, old.witness == finding.witness
            {
                try damaged.remove(finding.address, in: writer)
            }
            if finding.damage != .none, try !recordDamage(finding) { result.unrecorded += 1 }
            if finding.damage.isUnreadable {
                try attachRepairs(to: finding)
                continue
            }
            for node in finding.lacking where try !queueRepair(finding, on: node) {
                result.unqueued += 1
            }
        }
        return RangeResult(findings: result)
    }

    /// A catalogue from a backup can have removed versions that have expired since, and whose
    /// chunks were rightly deleted. That is no damage.
    ///
    /// - Returns: `false` unless the address is in the undo history.
    private func discardExpired(_ address: ProtoBodyAddress) throws(SQLiteError) -> Bool {
        guard address.removed != 0, let row = try histories.row(address.removed, of: address.bucket)
        else { return false }
        var drop = HistoryDrop(self, try histories.history(withID: address.bucket))
        try drop.discardBody(of: row)
        try drop.finish()
        return true
    }

    func isUnreadable(_ address: @autoclosure () -> ProtoBodyAddress) throws(SQLiteError) -> Bool {
        guard hasDamage else { return false }
        return try damaged.find(address())?.damage.isUnreadable == true
    }

    /// - Returns: `false` if the table is full.
    private func recordDamage(_ finding: ProtoFinding) throws(SQLiteError) -> Bool {
        var object = ProtoDamagedObject()
        (object.address, object.witness) = (finding.address, finding.witness)
        (object.damage, object.foundMs) = (finding.damage, time)
        if let old = try damaged.find(finding.address) {
            guard Self.replaces(old, with: object) else { return true }
            object.foundMs = old.foundMs
        } else if writer.registers[.damagedCount] >= CatalogueLimits.damagedPerRangeMax {
            return false
        }
        try damaged.insert(object, in: writer)
        return true
    }

    /// An object has one record: that of its worst damage. A census could clear its own kind of
    /// record, so that never replaces one of unreadable bytes.
    private static func replaces(_ old: ProtoDamagedObject, with new: ProtoDamagedObject) -> Bool {
        guard old.damage.isUnreadable else {
            return new.damage.isUnreadable || new.damage.needsReading || !old.damage.needsReading
        }
        if old.damage.needsReading, !new.damage.needsReading { return false }
        return new.damage.isUnreadable || new.witness == old.witness
    }

    /// The version was deleted or overwritten, or the part replaced.
    func removeDamage(of address: @autoclosure () -> ProtoBodyAddress) throws(SQLiteError) {
        if hasDamage { try damaged.remove(address(), in: writer) }
    }

    /// Removes the damage records of an upload that has ended. If a damaged part belongs to the
    /// resulting version, that version is recorded as damaged.
    ///
    /// - Parameter version: The version that the upload has become; `nil` for the current one.
    func moveDamage(
        ofUpload upload: ProtoBodyAddress, to version: Data? = nil
    ) throws(SQLiteError) {
        guard hasDamage else { return }
        let current = try VersionTable(connection: connection).head(upload.bucket, upload.key)
        for part in try damaged.parts(from: upload) {
            try damaged.remove(part.address, in: writer)
            guard let id = version ?? current?.id else { continue }
            var finding = ProtoFinding()
            (finding.address, finding.witness) = (part.address, part.witness)
            finding.address.version = id
            (finding.address.upload, finding.damage) = (Data(), part.damage)
            if try finding.address.part(containing: part.witness, on: connection) != nil {
                _ = try recordDamage(finding)
            }
        }
    }

    // MARK: The index of the repair queue

    /// - Returns: `false` if the queue is full.
    private func queueRepair(_ finding: ProtoFinding, on node: Data) throws(SQLiteError) -> Bool {
        let indexed = try indexedRepairs(of: finding.witness).first { $0.node == node }
        if indexed?.origin == .finding { return true }
        let row: Int64
        if let indexed {
            row = indexed.row
        } else {
            guard writer.registers[.foundRepairCount] < CatalogueLimits.foundRepairsPerRangeMax
            else { return false }
            row = try insertRepair(of: finding.witness, on: node)
        }
        try index(row, finding, node, .finding)
        writer.registers[.foundRepairCount] += 1
        writer.registers[.foundRepairTotal] += 1
        return true
    }

    /// Repairs that cannot succeed now stay queued, but only as long as their object exists.
    private func attachRepairs(to finding: ProtoFinding) throws(SQLiteError) {
        for repair in try indexedRepairs(of: finding.witness) where repair.origin != .unreadable {
            if repair.origin == .finding { writer.registers[.foundRepairCount] -= 1 }
            try index(repair.row, finding, repair.node, .unreadable)
        }
    }

    private func index(
        _ row: Int64, _ finding: ProtoFinding, _ node: Data, _ origin: RepairOrigin
    ) throws(SQLiteError) {
        try connection.statement(
            """
            INSERT OR REPLACE INTO repair_index (chunk, node, row, origin, address)
            VALUES (?1, ?2, ?3, ?4, ?5)
            """
        ).bind(1, finding.witness).bind(2, node).bind(3, row).bind(4, origin.rawValue)
            .bind(5, (try? finding.address.serializedBytes()) ?? [UInt8]()).run()
    }

    private func indexedRepairs(
        of chunk: Data
    ) throws(SQLiteError) -> [(node: Data, row: Int64, origin: RepairOrigin?)] {
        let rows = try connection.statement(
            "SELECT node, row, origin FROM repair_index WHERE chunk = ?1 ORDER BY node")
        rows.bind(1, chunk)
        var found: [(Data, Int64, RepairOrigin?)] = []
        while try rows.step() {
            found.append((rows.data(0), rows.integer(1), RepairOrigin(rawValue: rows.integer(2))))
        }
        return found
    }

    func indexRepair(_ row: Int64, ofWrite copy: ProtoMissingCopy) throws(SQLiteError) {
        guard writer.featureVersion >= FeatureVersion.recovery else { return }
        try connection.statement(
            "INSERT OR IGNORE INTO repair_index (chunk, node, row, origin) VALUES (?1, ?2, ?3, ?4)"
        ).bind(1, copy.chunk).bind(2, copy.node).bind(3, row)
            .bind(4, RepairOrigin.write.rawValue).run()
    }

    /// Call it before the row leaves the queue.
    func unindexRepair(_ row: Int64) throws(SQLiteError) {
        guard writer.featureVersion >= FeatureVersion.recovery else { return }
        // Two statements, because RETURNING needs SQLite 3.35.
        let indexed = try connection.statement(
            """
            SELECT origin FROM repair_index
            WHERE (chunk, node) = (SELECT chunk, node FROM repairs WHERE row = ?1) AND row = ?1
            """)
        indexed.bind(1, row)
        while try indexed.step() {
            if indexed.integer(0) == RepairOrigin.finding.rawValue {
                writer.registers[.foundRepairCount] -= 1
            }
        }
        try connection.statement(
            """
            DELETE FROM repair_index
            WHERE (chunk, node) = (SELECT chunk, node FROM repairs WHERE row = ?1) AND row = ?1
            """
        ).bind(1, row).run()
    }
}
