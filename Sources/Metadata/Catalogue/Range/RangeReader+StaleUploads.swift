import Core
import Foundation
import Messages
import SQLite

/// Finds multipart uploads that have been abandoned.
extension RangeReader {
    /// Examines the next uploads in the order of their rows. It reads the parts of only those that
    /// began long enough ago.
    func staleUploads(_ query: ProtoListStaleUploads) throws(SQLiteError) -> [UInt8] {
        let limit = Self.limit(query.limit)
        let rows = try connection.statement(
            """
            SELECT bucket, key, upload, value FROM uploads
            WHERE (bucket, key, upload) > (?1, ?2, ?3) ORDER BY bucket, key, upload LIMIT ?4
            """)
        rows.bind(1, RangeSchema.column(query.after.bucket)).bind(2, query.after.key)
            .bind(3, query.after.upload).bind(4, limit)
        defer { rows.reset() }
        var list = ProtoStaleUploadList()
        list.fenceS = UInt32(clamping: try Registers.read(.sweepFence, on: connection))
        var uploadCount = 0
        var partCount = 0
        while partCount < CatalogueLimits.partsPerStaleAnswerMax, try rows.step() {
            list.last = .with {
                $0.bucket = RangeSchema.bucket(rows.integer(0))
                $0.key = rows.data(1)
                $0.upload = rows.data(2)
            }
            uploadCount += 1
            let upload = try decode(ProtoUpload.self, rows.bytes(3))
            guard upload.initiatedMs < query.idleSinceMs,
                try !RestoreTable(connection: connection).isUnfinished(list.last.bucket)
            else { continue }
            if try !hasPart(list.last.upload, since: query.idleSinceMs, &partCount) {
                list.uploads.append(list.last)
            }
        }
        let isEnd = uploadCount < limit && partCount < CatalogueLimits.partsPerStaleAnswerMax
        if isEnd { list.clearLast() }
        return Self.bytes { $0.staleUploads = list }
    }

    /// Reads from the last part backwards. Most clients send parts in order, so one row usually
    /// shows that an upload is still active.
    ///
    /// - Parameter count: Incremented for each part that is examined.
    private func hasPart(
        _ upload: Data, since time: Int64, _ count: inout Int
    ) throws(SQLiteError) -> Bool {
        let parts = try connection.statement(
            "SELECT value FROM parts WHERE upload = ?1 ORDER BY number DESC")
        parts.bind(1, upload)
        defer { parts.reset() }
        while try parts.step() {
            count += 1
            if try decode(ProtoPart.self, parts.bytes(0)).modifiedMs >= time { return true }
        }
        return false
    }
}
