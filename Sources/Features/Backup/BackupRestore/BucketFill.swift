import AdminAPI
import Catalogue
import ClusterView
import Core
import Foundation
import Messages

/// Sends the rows of one bucket in batches, each after the chunks that it references.
struct BucketFill {
    private struct Batch {
        /// An interruption loses at most this much work, and one body.
        static let contentBytesMax = 256 << 20

        var rows: [ProtoRestoredRow] = []
        var versions: [Data] = []
        var chunks: [ChunkTransfer.Item] = []
        var rowBytes = 0
        var contentBytes: UInt64 = 0

        var isFull: Bool {
            max(rows.count, chunks.count) >= RestoreLimits.rowsMax
                || rowBytes >= RestoreLimits.batchBytes || contentBytes >= Self.contentBytesMax
        }
    }

    /// Content that takes about as long to restore as the rest of a version.
    private static let bytesPerVersion: UInt64 = 64 << 10

    let source: RestoreSource
    let transfer: ChunkTransfer
    let plan: RestorePlan
    let allowsDamage: Bool
    let bucket: ProtoBucket
    let usage: ProtoBucketUsage
    /// Begins the progress line.
    let title: String
    /// Counts this bucket alone.
    var totals: RestoreReport
    var usesKMS = false
    var progress: any RestoreProgress
    var timeLeft = TimeLeft()

    /// - Parameter stored: How many rows an earlier run has sent.
    /// - Returns: The number of all rows.
    mutating func run(_ rows: ExportedRows, skipping stored: UInt64) async throws -> UInt64 {
        var batch = Batch()
        var count = UInt64(0)
        while let row = try rows.next() {
            count += 1
            if case .version = row.kind { totals.versions += 1 }
            if rows.head.customerKey.hasKms { usesKMS = true }
            if count <= stored {
                totals.bytes += row.bodyBytes
                totals.resumedBytes += row.bodyBytes
                if count % 10_000 == 0 { showProgress() }
                continue
            }
            try add(row, of: rows.head, to: &batch)
            if batch.isFull { try await send(exchange(&batch, with: Batch()), endingAt: count) }
        }
        if !batch.rows.isEmpty { try await send(batch, endingAt: count) }
        return count
    }

    private mutating func add(
        _ original: ProtoRestoredRow, of head: ProtoObjectHead, to batch: inout Batch
    ) throws {
        var row = original
        plan.adapt(&row)
        var isReadable = true
        try row.replaceDataKey { wrapped in
            if let key = source.decrypt(wrapped) { return key }
            isReadable = false
            try recordDamage(
                "its data key cannot be decrypted with key \(KeyID.name(wrapped.kek)), which "
                    + "may be missing from ENCRYPTION_KEY", original.key, head.version)
            return wrapped
        }
        let body = row.body.chunked
        var chunk = ProtoChunkToRestore()
        (chunk.key, chunk.upload, chunk.part) = (row.key, row.partOf, row.part.number)
        (chunk.dataKey, chunk.bodyBytes) = (body.key, row.bodyBytes)
        chunk.contentType = head.headers.first { $0.name == "content-type" }?.value ?? ""
        for (position, ref) in body.chunks.enumerated() {
            (chunk.position, chunk.plainBytes) = (UInt32(position), ref.bytes)
            if isReadable {
                batch.chunks.append(.init(row: batch.rows.count, id: ref.id, chunk: chunk))
            } else {
                row.body.chunked.chunks[position].id = Self.absentChunk()
            }
        }
        if body.chunks.isEmpty { totals.bytes += row.bodyBytes }
        batch.rowBytes += try row.serializedData().count
        batch.contentBytes += row.bodyBytes
        batch.rows.append(row)
        batch.versions.append(head.version)
    }

    private mutating func send(_ batch: Batch, endingAt count: UInt64) async throws {
        var rows = batch.rows
        try await transfer.copy(batch.chunks, to: bucket) { item, outcome in
            let id: Data
            switch outcome {
            case .stored(let chunk):
                id = chunk.id
                if !chunk.lacking.isEmpty { rows[item.row].incomplete.append(chunk) }
                totals.bytes += UInt64(item.chunk.plainBytes)
            case .damaged(let reason):
                try recordDamage(reason, item.chunk.key, batch.versions[item.row])
                id = Self.absentChunk()
            }
            rows[item.row].body.chunked.chunks[Int(item.chunk.position)].id = id
            showProgress()
        }
        try await transfer.client.step(
            .append(.with { ($0.first, $0.rows) = (count - UInt64(rows.count), rows) }), in: bucket)
        showProgress()
    }

    private mutating func recordDamage(_ reason: String, _ key: Data, _ version: Data) throws {
        let name =
            "\(bucket.restore.source)/\(String(decoding: key, as: UTF8.self))"
            + (version.isEmpty ? "" : " (version \(VersionID(bytes: version) ?? .null))")
        guard allowsDamage else {
            throw RestoreError(
                "\(name) is damaged in the backup: \(reason). Use an intact copy of the backup, "
                    + "or pass --allow-damaged to restore such objects as unreadable")
        }
        totals.damaged += 1
        source.output.note("damaged: \(name): \(reason)")
    }

    /// A damaged version references a chunk that no node has, so reads fail and fsck names it.
    /// Leaving it out would serve an older version as the current one.
    private static func absentChunk() -> Data {
        var random = Randomness.system
        guard let partition = PartitionID(rawValue: 0) else { preconditionFailure("0 is valid") }
        return Data(
            ChunkID(partition: partition, createdAt: SystemClocks().wall, using: &random).bytes)
    }

    private mutating func showProgress() {
        let uploads = plan.isWhole ? usage.uploadBytes : 0
        let bytes = usage.objectBytes + usage.noncurrentBytes + uploads
        let versions: UInt64 = usage.objectCount + usage.noncurrentCount + usage.markerCount
        // Rows that an earlier run has sent are only counted, which says nothing about the speed.
        if totals.bytes == totals.resumedBytes { timeLeft = TimeLeft() }
        let left: String = timeLeft.text(
            for: bytes - min(bytes, totals.bytes)
                + (versions - min(versions, UInt64(totals.versions))) * Self.bytesPerVersion)
        progress.show(
            "\(title): \(ByteSize.format(Int(clamping: totals.bytes))) of "
                + "\(ByteSize.format(Int(clamping: bytes))), \(totals.versions) of "
                + "\(versions) versions\(left)")
    }
}
