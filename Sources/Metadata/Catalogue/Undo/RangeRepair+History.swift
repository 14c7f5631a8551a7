import Core
import Foundation
import Messages
import SQLite

/// Keeps the rows of the undo history that are intact, and counts them again.
extension RangeRepair {
    private var hasHistory: Bool { writer.registers[.hasHistory] != 0 }

    /// Call it after the objects and the garbage queue have claimed their bodies.
    func claimHistory() throws {
        writer.registers[.hasHistory] = try connection.tableNames().contains("removed") ? 1 : 0
        guard hasHistory else { return }
        var histories: [UInt64: ProtoHistory] = [:]
        for value in try connection.prepare("SELECT value FROM histories").rows({ $0.bytes(0) }) {
            // Without its record, a bucket gets a new one below.
            guard var history = try? decode(ProtoHistory.self, value) else { continue }
            (history.versions, history.bytes, history.oldestUs) = (0, 0, 0)
            (history.chunkBytes, history.catalogueBytes) = (0, 0)
            histories[history.id] = history
        }
        let rows: SQLiteStatement = try connection.prepare(
            "SELECT * FROM removed ORDER BY history, number")
        while try rows.step() {
            let id: UInt64 = RangeSchema.bucket(rows.integer(0))
            guard let removed = try? RemovedVersion(row: rows), try claim(removed) else {
                try change.histories.delete(rows.integer(1), of: id)
                continue
            }
            var history: ProtoHistory = histories[id] ?? .with { ($0.bucket, $0.id) = (id, id) }
            removed.count(1, in: &history)
            if history.oldestUs == 0 { history.oldestUs = removed.removedAt }
            histories[id] = history
        }
        try connection.execute("DELETE FROM histories")
        for history in histories.values { try change.histories.save(history) }
    }

    /// Rows may be missing or made up, so no earlier instant can be trusted.
    func finishHistory() throws {
        guard hasHistory else { return writer.registers[.undoWindow] = 0 }
        for (name, column) in [(Registers.Name.lastRow, "number"), (.historyClock, "removed_at")] {
            let last: Int64 = try connection.integer("SELECT max(\(column)) FROM removed") ?? 0
            writer.registers[name] = max(writer.registers[name], last)
        }
        let now: Int64 = try writer.advanceHistoryClock(by: change.clocks)
        writer.registers[.undoEnabledAt] = now
        var histories: [ProtoHistory] = []
        try change.histories.forEachHistory {
            histories.append($0)
            return true
        }
        for var history in histories {
            history.completeUs = now
            try change.histories.save(history)
        }
    }

    /// The id that a bucket has now. Owner records keep the one from before its deletion.
    func currentID(of bucket: UInt64) throws -> UInt64 {
        hasHistory ? try change.histories.history(withID: bucket).bucket : bucket
    }

    /// - Returns: Whether the row is intact, and nothing else has claimed its body.
    private func claim(_ removed: RemovedVersion) throws -> Bool {
        let version: StoredVersion = removed.version
        guard (try? decode(ProtoTagSet.self, removed.tags)) != nil,
            let head = try? decode(ProtoObjectHead.self, version.head),
            try connection.statement("SELECT 1 FROM garbage WHERE row = ?1").bind(1, removed.number)
                .rows({ _ in true }).isEmpty || removed.body != .held
        else { return false }
        guard removed.holdsObject else { return true }
        guard let body = try? table.body(of: version), RangeChange.kind(of: body) == version.kind,
            (head.etag, head.modifiedMs) == (version.etag, version.modifiedMs),
            head.size == version.size,
            try ReferenceCheck.isComplete(body, size: version.size, on: connection),
            try version.kind != .multipart || isUnclaimed(body),
            try body.chunked.chunks.allSatisfy({
                try ChunkID(bytes: $0.id).map(change.referencedChunks.contains) == false
            })
        else { return false }
        if let row = version.bodyRow {
            try connection.statement("DELETE FROM loose_bodies WHERE row = ?1").bind(1, row).run()
            guard connection.changeCount > 0 else { return false }
        }
        try claim(body)
        return true
    }
}
