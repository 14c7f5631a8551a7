import Foundation
import Messages
import SQLite

/// One bucket and its history, as a query sees them. The bucket may be deleted.
struct BucketHistory {
    let connection: SQLiteConnection
    let state: HistoryState
    let history: ProtoHistory
    let settings: ProtoBucketSettings
    private let hasDamage: Bool

    var tables: HistoryTables { HistoryTables(connection: connection) }
    var versions: VersionTable { VersionTable(connection: connection) }
    var isVersioned: Bool { settings.versioning != .never }

    /// - Parameter id: The bucket's, or the one that it had before it was deleted and returned.
    init(_ reader: RangeReader, id: UInt64) throws(SQLiteError) {
        connection = reader.connection
        state = try HistoryState(on: connection)
        history =
            state.exists
            ? try HistoryTables(connection: connection).history(withID: id)
            : .with { ($0.bucket, $0.id) = (id, id) }
        settings =
            try reader.isFenced(history.bucket)
            ? history.deleted.settings : try reader.settings(of: history.bucket)
        hasDamage = try Registers.read(.damagedCount, on: connection) > 0
    }

    var reported: ProtoHistory {
        var reported: ProtoHistory = state.reported(history)
        reported.settings = settings
        return reported
    }

    func isUnreadable(_ removed: RemovedVersion) throws(SQLiteError) -> Bool {
        guard hasDamage else { return removed.body == .lost }
        let found: ProtoDamagedObject? = try DamagedTable(connection: connection)
            .find(removed.address(in: history))
        return removed.body == .lost || found?.damage.isUnreadable == true
    }

    /// The first key from this one on that has a row in the history or in `versions`.
    ///
    /// - Parameter withObjects: Also keys that have only a current object.
    func key(from key: Data, prefix: Data, withObjects: Bool) throws(SQLiteError) -> Data? {
        let start: Data = key.lexicographicallyPrecedes(prefix) ? prefix : key
        var first: Data?
        func seek(_ sql: StaticString, _ id: UInt64) throws(SQLiteError) {
            let row: SQLiteStatement = try connection.statement(sql)
            row.bind(1, RangeSchema.column(id)).bind(2, start)
            defer { row.reset() }
            guard try row.step(), !row.isNull(0), case let found = row.data(0) else { return }
            if first.map(found.lexicographicallyPrecedes) ?? true { first = found }
        }
        if state.exists {
            try seek("SELECT min(key) FROM removed WHERE history = ?1 AND key >= ?2", history.id)
        }
        if isVersioned {
            try seek(
                "SELECT min(key) FROM versions WHERE bucket = ?1 AND key >= ?2", history.bucket)
        }
        if withObjects {
            try seek("SELECT min(key) FROM heads WHERE bucket = ?1 AND key >= ?2", history.bucket)
        }
        return first.flatMap { $0.starts(with: prefix) ? $0 : nil }
    }
}

extension ProtoBodyAddress {
    /// Whether a chunk that this body no longer has is still wanted, because the body has moved
    /// into the history or back.
    func hasMoved(_ chunk: Data, on connection: SQLiteConnection) throws(SQLiteError) -> Bool {
        guard try Registers.read(.hasHistory, on: connection) != 0 else { return false }
        let tables = HistoryTables(connection: connection)
        let history: ProtoHistory =
            removed == 0 ? try tables.history(of: bucket) : try tables.history(withID: bucket)
        if let current = try VersionTable(connection: connection).head(history.bucket, key) {
            let address = ProtoBodyAddress(bucket: history.bucket, key: key, version: current.id)
            if try address.part(containing: chunk, on: connection) != nil { return true }
        }
        var later: (removedAt: Int64, number: Int64)?
        for _ in 0..<CatalogueLimits.versionsPerRepairMax {
            guard let row = try tables.newest(key, of: history.id, before: later) else { break }
            if try row.address(in: history).part(containing: chunk, on: connection) != nil {
                return true
            }
            later = (row.removedAt, row.number)
        }
        return false
    }
}
