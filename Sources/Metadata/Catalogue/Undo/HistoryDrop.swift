import Core
import Foundation
import Messages
import SQLite

/// Drops rows from one bucket's history, and hands their chunks to the garbage queue.
///
/// The chunks enter the queue under the number that their removal reserved. So the grace period
/// and backup pins treat them as if they had been queued then, and a history never delays their
/// deletion beyond the moment at which it gives them up.
struct HistoryDrop {
    private let range: RangeChange
    private let graceMicroseconds: Int64?
    private(set) var history: ProtoHistory
    private(set) var rowCount: Int = 0
    /// The chunks of one command's removals share a row of the queue.
    private var batch: (last: RemovedVersion, chunks: [UInt8])?

    /// - Parameter graceMilliseconds: `nil` leaves it to the garbage worker to time the grace.
    init(_ range: RangeChange, _ history: ProtoHistory, graceMilliseconds: Int64? = nil) {
        self.range = range
        self.history = history
        graceMicroseconds = graceMilliseconds.map(HistoryClock.microseconds)
    }

    var isFull: Bool { rowCount >= CatalogueLimits.historyRowsPerCommandMax }

    func isPastGrace(_ removed: RemovedVersion) -> Bool {
        graceMicroseconds.map { removed.removedAt + $0 <= range.historyTime } ?? false
    }

    mutating func drop(_ removed: RemovedVersion, isEviction: Bool = false) throws(SQLiteError) {
        if removed.holdsObject { try queueChunks(of: removed) }
        try range.replace(removed, by: nil, in: &history)
        history.completeUs = max(history.completeUs, removed.removedAt)
        rowCount += 1
        if isEviction { history.evictedUs = removed.removedAt }
    }

    /// Keeps the row, so that a rewind reports the loss instead of deleting the key.
    mutating func discardBody(of removed: RemovedVersion) throws(SQLiteError) {
        try queueChunks(of: removed)
        var stub: RemovedVersion = removed
        stub.body = .lost
        try range.replace(removed, by: stub, in: &history)
    }

    /// - Parameter forgetsBucket: Drops the record of a deleted bucket, if it has no rows left.
    mutating func finish(forgetsBucket: Bool = false) throws(SQLiteError) {
        try flush()
        history.oldestUs = try range.histories.oldest(of: history.id)?.removedAt ?? 0
        if forgetsBucket, history.hasDeleted, history.oldestUs == 0 {
            try range.histories.removeHistory(of: history.bucket)
        } else if rowCount > 0 || history.oldestUs > 0 {
            try range.histories.save(history)
        }
    }

    private mutating func queueChunks(of removed: RemovedVersion) throws(SQLiteError) {
        guard removed.version.kind != .inline else { return }
        if removed.number >= range.writer.registers[.firstPinnedRow] {
            range.countPinned(bytes: removed.version.size)
        }
        let body: ProtoBody = try VersionTable(connection: range.connection)
            .body(of: removed.version)
        if case .multipart(let multipart) = body.kind {
            return try queue(as: removed) { $0.bindNull(3).bind(4, multipart.upload) }
        }
        let chunks: [UInt8] = body.chunked.chunks.flatMap(\.id)
        let bytesMax: Int = CatalogueLimits.chunksPerGarbageRowMax * ChunkID.byteCount
        if let batch,
            batch.last.removedAt != removed.removedAt
                || batch.chunks.count + chunks.count > bytesMax
        {
            try flush()
        }
        batch = (removed, (batch?.chunks ?? []) + chunks)
    }

    private mutating func flush() throws(SQLiteError) {
        guard let (last, chunks) = batch.take(), !chunks.isEmpty else { return }
        try queue(as: last) { $0.bind(3, chunks).bindNull(4) }
    }

    private func queue(as removed: RemovedVersion, bind: (SQLiteStatement) -> Void)
        throws(SQLiteError)
    {
        let row: SQLiteStatement = try range.connection.statement(
            "INSERT INTO garbage (row, queued, chunks, upload) VALUES (?1, ?2, ?3, ?4)")
        let queued: Int64 = isPastGrace(removed) ? -range.ledgerTime : range.ledgerTime
        bind(row.bind(1, removed.number).bind(2, queued))
        try row.run()
        range.writer.registers[.garbageCount] += 1
    }
}
