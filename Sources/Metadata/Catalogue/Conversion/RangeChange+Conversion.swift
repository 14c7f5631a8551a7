import Core
import Foundation
import Messages
import SQLite

/// Replaces a chunk with the same bytes in another layout. Only the body's list of chunks changes,
/// so object lock, quotas and conditions on the head do not apply.
extension RangeChange {
    func swapChunk(_ command: ProtoSwapChunk) throws(SQLiteError) -> RangeResult {
        let address = command.address
        let position = Int(command.position)
        guard let (row, stored) = try findBody(address), position < stored.chunked.chunks.count
        else { return RangeResult(.preconditionFailed, "the version was deleted or replaced") }
        var chunk = stored.chunked.chunks[position]
        // A refusal would make the proposer discard a chunk that is referenced.
        if chunk.id == command.newChunk { return .done }
        guard chunk.id == command.oldChunk || Mutation.isOnForTest(.conversionUnconditional) else {
            return RangeResult(.preconditionFailed, "the chunk was replaced")
        }
        chunk.id = command.newChunk
        let added = ProtoBody.with { $0.chunked.chunks = [chunk] }
        if let failure = sweepFenceRefusal(added) { return failure }
        guard let id = ChunkID(bytes: chunk.id), try !referencedChunks.contains(id) else {
            return RangeResult(.invalidCommand, "the new chunk is already referenced")
        }

        var body = stored
        body.chunked.chunks[position] = chunk
        try write(body, to: row)
        try referencedChunks.add(added)
        countPinned(bytes: Int64(chunk.bytes))
        try queueGarbage(chunks: Array(command.oldChunk))
        try queueRepairs(
            command.lacking.map { node in .with { ($0.chunk, $0.node) = (chunk.id, node) } })
        // No later finding could clear a damage record that refers to the replaced chunk.
        if try DamagedTable(connection: connection).find(address)?.witness == command.oldChunk {
            try removeDamage(of: address)
        }
        // The policy may have changed while the chunk was written.
        try queueConversion(of: [chunk], address.bucket, address.key)
        writer.registers[.convertedChunks] += 1
        writer.registers[.convertedBytes] &+= Int64(chunk.bytes)
        return .done
    }

    private enum BodyRow {
        case version(StoredVersion)
        case part(upload: Data, number: Int64)
    }

    /// A part is found through its version: the parts of a deleted object stay in their table
    /// until the garbage queue has deleted their chunks.
    private func findBody(
        _ address: ProtoBodyAddress
    ) throws(SQLiteError) -> (BodyRow, ProtoBody)? {
        let table = VersionTable(connection: connection)
        guard let version = try table.find(address.bucket, address.key, version: address.version)
        else { return nil }
        let body = try table.body(of: version)
        guard version.kind == .multipart else { return (.version(version), body) }
        let upload = body.multipart.upload
        let number = Int64(address.part)
        let row = try connection.statement(
            "SELECT body FROM parts WHERE upload = ?1 AND number = ?2")
        row.bind(1, upload).bind(2, number)
        defer { row.reset() }
        guard try row.step() else { return nil }
        return (.part(upload: upload, number: number), try decode(ProtoBody.self, row.bytes(0)))
    }

    /// The body keeps its length, so it stays in the same row.
    private func write(_ body: ProtoBody, to row: BodyRow) throws(SQLiteError) {
        switch row {
        case .part(let upload, let number):
            try connection.statement("UPDATE parts SET body = ?1 WHERE upload = ?2 AND number = ?3")
                .bind(1, encode(body)).bind(2, upload).bind(3, number).run()
        case .version(let version):
            if let number = version.bodyRow {
                try connection.statement("UPDATE bodies SET body = ?1 WHERE row = ?2")
                    .bind(1, encode(body)).bind(2, number).run()
                return
            }
            let sql: StaticString =
                version.isInHeads
                ? "UPDATE heads SET body = ?1 WHERE bucket = ?2 AND key = ?3 AND version = ?4"
                : "UPDATE versions SET body = ?1 WHERE bucket = ?2 AND key = ?3 AND position = ?4"
            try connection.statement(sql).bind(1, encode(body))
                .bind(2, RangeSchema.column(version.bucket)).bind(3, version.key)
                .bind(4, version.position).run()
        }
    }
}
