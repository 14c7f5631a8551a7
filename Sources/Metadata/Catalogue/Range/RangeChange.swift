import Core
import Foundation
import Messages
import SQLite

/// Applies one command to a data range: its objects, and the garbage and repair queues. Everything
/// is checked before anything is written. Extensions in other files add the commands of each
/// feature.
struct RangeChange {
    let writer: StoreWriter
    let clocks: CommandClocks
    /// ``time``, or later if the command was postdated. Garbage is queued at this time, so that a
    /// clock that is behind does not shorten the grace period.
    let ledgerTime: Int64
    /// Bits of the command's id, for the ids of new versions.
    let random: UInt64
    var requester: ProtoRequester?
    /// The command's time in the undo history; 0 in a range that has never kept one.
    var historyTime: Int64 = 0
    /// The command is part of a restore or a rewind, as which its removals are recorded.
    var isUndo: Bool = false

    var asUndo: Self {
        var change: Self = self
        change.isUndo = true
        return change
    }

    /// The proposer's clock.
    var time: Int64 { clocks.proposer }
    var connection: SQLiteConnection { writer.connection }
    var referencedChunks: ReferencedChunks { ReferencedChunks(connection: connection) }

    // MARK: Objects

    func put(_ command: ProtoPutObject) throws(SQLiteError) -> RangeResult {
        if try isFenced(command.bucket), !Mutation.isOnForTest(.putIgnoresFence) {
            return RangeResult(.noSuchBucket)
        }
        if let failure = sweepFenceRefusal(command.body) { return failure }
        var change = try BucketChange(self, bucket: command.bucket)
        switch try change.admit(command.head, key: command.key, if: command.precondition) {
        case .refused(let result): return result
        case .admitted(let write):
            try referencedChunks.add(command.body)
            let cause = requester?.cause
            let result = try change.commit(
                write, as: cause == .post ? .post : cause == .copy ? .copy : .put,
                head: command.head, tags: command.tags, body: command.body)
            try queueRepairs(command.missing)
            try queueConversion(of: command.body.chunked.chunks, command.bucket, command.key)
            return result
        }
    }

    static func kind(of body: ProtoBody) -> RangeBodyKind {
        switch body.kind {
        case .chunked: .chunked
        case .multipart: .multipart
        case .inline, nil: .inline
        }
    }

    // MARK: Queues

    func queueGarbage(chunks: [UInt8]) throws(SQLiteError) {
        let rowBytes = CatalogueLimits.chunksPerGarbageRowMax * ChunkID.byteCount
        var start = 0
        while start < chunks.count {
            let end = min(chunks.count, start + rowBytes)
            try connection.statement(
                "INSERT INTO garbage (row, queued, chunks) VALUES (?1, ?2, ?3)"
            ).bind(1, writer.registers.next(.lastRow)).bind(2, ledgerTime)
                .bind(3, Array(chunks[start..<end])).run()
            writer.registers[.garbageCount] += 1
            start = end
        }
    }

    /// Queues all parts of an upload that is no longer referenced.
    func queueGarbage(upload: Data) throws(SQLiteError) {
        try countPinned(partsOf: upload, 0...Int64(Limits.partCountMax))
        try connection.statement("INSERT INTO garbage (row, queued, upload) VALUES (?1, ?2, ?3)")
            .bind(1, writer.registers.next(.lastRow)).bind(2, ledgerTime).bind(3, upload).run()
        writer.registers[.garbageCount] += 1
    }

    func queueRepairs(_ missing: [ProtoMissingCopy]) throws(SQLiteError) {
        for copy in missing {
            try indexRepair(try insertRepair(of: copy.chunk, on: copy.node), ofWrite: copy)
        }
    }

    /// - Returns: The number of the new row.
    func insertRepair(of chunk: Data, on node: Data) throws(SQLiteError) -> Int64 {
        let row = writer.registers.next(.lastRow)
        try connection.statement("INSERT INTO repairs (row, chunk, node) VALUES (?1, ?2, ?3)")
            .bind(1, row).bind(2, chunk).bind(3, node).run()
        writer.registers[.repairCount] += 1
        return row
    }
}
