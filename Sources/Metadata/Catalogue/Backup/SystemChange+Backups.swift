import Core
import Messages
import SQLite

/// The records of backups. The one that is running holds the cluster's backup lease.
extension SystemChange {
    func beginBackup(_ command: ProtoBeginBackup) throws(SQLiteError) -> [UInt8] {
        let records = try StoredBackups.read(on: connection)
        if let running = records.first(where: { $0.state == .running }) {
            return result(.preconditionFailed, "backup \(running.id) is in progress")
        }
        if records.contains(where: { $0.id == command.record.id }) {
            return result(.invalidCommand, "the backup's ID is taken")
        }
        let previous = records.last(where: \.isScheduled)?.id ?? ""
        if command.record.isScheduled, command.previous != previous {
            return result(.preconditionFailed, "another gateway has taken the scheduled backup")
        }
        var dropped = Array(
            records.filter { $0.state == .failed }.dropLast(CatalogueLimits.failedBackupsMax - 1))
        if records.count - dropped.count >= CatalogueLimits.backupsMax {
            guard let oldest = records.first(where: { $0.pin != .held }) else {
                return result(.tooMany, "pinned backups")
            }
            dropped.append(oldest)
        }
        for record in dropped { try remove(record) }
        try write(
            ProtoBackupRecord.with {
                $0.id = command.record.id
                $0.target = command.record.target
                $0.isScheduled = command.record.isScheduled
                $0.intervalMs = command.record.intervalMs
                $0.startedMs = command.record.startedMs
                $0.pinExpiresMs = command.record.pinExpiresMs
                if command.record.hasData, writer.featureVersion >= FeatureVersion.interoperability
                {
                    $0.data = ProtoBackupData()
                }
                if writer.featureVersion >= FeatureVersion.upkeep {
                    $0.targetID = String(
                        decoding: command.record.targetID.utf8.prefix(
                            CatalogueLimits.backupIDBytesMax), as: UTF8.self)
                }
            })
        return result(.none)
    }

    func changeBackup(_ command: ProtoChangeBackup) throws(SQLiteError) -> [UInt8] {
        guard var record = try StoredBackups.read(command.id, on: connection) else {
            return result(.preconditionFailed, "the cluster has no record of backup \(command.id)")
        }
        switch (command.change, record.state) {
        case (.renewLease, .running):
            record.renewals += 1
            if record.hasData, command.hasData { record.data = command.data }
            try write(record)
            return result(.none, backupRenewals: record.renewals)
        case (.completeBytes(let bytes), .running):
            record.state = .complete
            record.finishedMs = time
            record.bytes = bytes
            if record.hasData, record.pinExpiresMs <= record.startedMs { record.pin = .none }
            try write(record)
        case (.fail(let reason), .running): try fail(record, reason)
        case (.completeBytes, .complete), (.fail, .failed): break
        case (.extendPinMs(let expiry), .complete) where record.pin == .held:
            record.pinExpiresMs = max(record.pinExpiresMs, expiry)
            try write(record)
        case (.releasePin(let state), .complete) where record.pin == .held:
            record.pin = state
            try write(record)
        case (.pruneFailure(let reason), .complete):
            record.pruneFailure = reason
            try write(record)
        case (.readBack(let failure), .complete):
            record.readBack.timeMs = time
            record.readBack.failure = failure
            try write(record)
        case (.delete, .complete), (.delete, .failed): try remove(record)
        case (_, .running): return result(.preconditionFailed, "backup \(record.id) is in progress")
        case (_, .failed):
            return result(.preconditionFailed, "backup \(record.id) failed: \(record.failure)")
        default: return result(.preconditionFailed, "backup \(record.id) has ended")
        }
        return result(.none)
    }

    func endBackupSchedule() throws(SQLiteError) -> [UInt8] {
        for var record in try StoredBackups.read(on: connection) where record.intervalMs != 0 {
            record.intervalMs = 0
            try write(record)
        }
        return result(.none)
    }

    /// Ends the lease when a new timeline begins. A restored catalogue was copied while its own
    /// backup held the lease, so that backup is complete and keeps its pin.
    func endRunningBackup(because cause: ProtoHoldCause) throws(SQLiteError) {
        for var record in try StoredBackups.read(on: connection) where record.state == .running {
            if cause == .restore {
                record.state = .complete
                record.finishedMs = record.startedMs
                try write(record)
            } else {
                try fail(record, "the catalogue was rolled back or recovered")
            }
        }
    }

    /// `backup create` reports its failure to the operator who ran it, and leaves no record. Only a
    /// gateway's backups have a target ID, from feature version 6 on.
    private func fail(_ record: ProtoBackupRecord, _ reason: String) throws(SQLiteError) {
        guard record.isScheduled || !record.targetID.isEmpty else { return try remove(record) }
        var record = record
        record.state = .failed
        record.failure = reason
        record.finishedMs = time
        record.pin = .none
        try write(record)
    }

    private func write(_ record: ProtoBackupRecord) throws(SQLiteError) {
        // Encoding fails only for text that is not UTF-8, which decoding has refused.
        try connection.statement(
            """
            INSERT INTO backups (id, value) VALUES (?1, ?2)
            ON CONFLICT (id) DO UPDATE SET value = excluded.value
            """
        ).bind(1, record.id).bind(2, (try? record.serializedBytes()) ?? [UInt8]()).run()
    }

    private func remove(_ record: ProtoBackupRecord) throws(SQLiteError) {
        try connection.statement("DELETE FROM backups WHERE id = ?1").bind(1, record.id).run()
    }
}

/// Reads the table of backup records, which exists from ``FeatureVersion/recovery`` on.
enum StoredBackups {
    /// In the order in which they began.
    static func read(on connection: SQLiteConnection) throws(SQLiteError) -> [ProtoBackupRecord] {
        let rows = try connection.statement("SELECT value FROM backups ORDER BY row")
        defer { rows.reset() }
        var records: [ProtoBackupRecord] = []
        while try rows.step() { records.append(try decode(ProtoBackupRecord.self, rows.bytes(0))) }
        return records
    }

    static func read(
        _ id: String, on connection: SQLiteConnection
    ) throws(SQLiteError) -> ProtoBackupRecord? {
        let row = try connection.statement("SELECT value FROM backups WHERE id = ?1")
        row.bind(1, id)
        defer { row.reset() }
        return try row.step() ? try decode(ProtoBackupRecord.self, row.bytes(0)) : nil
    }
}

extension SystemLimits {
    static func backup(_ record: ProtoBackupRecord) -> String? {
        guard (1...CatalogueLimits.backupIDBytesMax).contains(record.id.utf8.count) else {
            return "a backup's ID is empty or too long"
        }
        return backupText(record.target)
            ?? backupTimes(record.startedMs, record.intervalMs, record.pinExpiresMs)
    }

    static func backup(_ command: ProtoChangeBackup) -> String? {
        if command.id.utf8.count > CatalogueLimits.backupIDBytesMax { return "the ID is too long" }
        switch command.change {
        case .renewLease, .delete: return nil
        case .completeBytes(let bytes): return bytes <= Int64.max ? nil : "the size is too large"
        case .fail(let reason), .pruneFailure(let reason), .readBack(let reason):
            return backupText(reason)
        case .extendPinMs(let expiry): return backupTimes(expiry)
        case .releasePin(let state):
            return state == .expired || state == .lowSpace ? nil : "the pin's state is not valid"
        case nil: return "the change is missing"
        }
    }

    private static func backupText(_ text: String) -> String? {
        text.utf8.count <= CatalogueLimits.backupTextBytesMax ? nil : "a text is too long"
    }

    private static func backupTimes(_ times: Int64...) -> String? {
        times.allSatisfy((0...CatalogueLimits.timeMillisecondsMax).contains)
            ? nil : "a time is out of range"
    }
}
