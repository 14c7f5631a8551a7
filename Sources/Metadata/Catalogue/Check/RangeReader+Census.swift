import Core
import Foundation
import Messages
import SQLite
import SwiftProtobuf

/// The census and its findings. Before the feature version that creates their tables, there are
/// none.
extension RangeReader {
    var hasCensusTables: Bool {
        get throws(SQLiteError) {
            try Registers.read(.featureVersion, on: connection) >= FeatureVersion.recovery
        }
    }

    func lastCensus() throws(SQLiteError) -> ProtoCensusRecord? { try censusRow(1) }

    private func censusRow<Value: Message>(_ id: Int) throws(SQLiteError) -> Value? {
        let row = try connection.statement("SELECT value FROM census WHERE id = ?1").bind(1, id)
        defer { row.reset() }
        return try row.step() ? try decode(Value.self, row.bytes(0)) : nil
    }

    func census() throws(SQLiteError) -> [UInt8] {
        func read(_ name: Registers.Name) throws(SQLiteError) -> UInt64 {
            UInt64(clamping: try Registers.read(name, on: connection))
        }
        var status = ProtoCensusStatus()
        if try hasCensusTables, let last = try lastCensus() { status.last = last }
        if try hasCensusTables, let saved: ProtoCensusCheckpoint = try censusRow(2) {
            status.checkpoint = saved
        }
        status.damaged = try read(.damagedCount)
        status.unreadable = try read(.unreadableCount)
        status.repairsLeft = try read(.foundRepairCount)
        status.repairsQueued = try read(.foundRepairTotal)
        status.objects = try read(.objectCount)
        status.newestRow = try read(.lastRow)
        let oldest = try connection.statement("SELECT row FROM repairs ORDER BY row LIMIT 1")
        defer { oldest.reset() }
        if try oldest.step() { status.oldestRepair = try oldest.unsigned(0) }
        return Self.bytes { $0.census = status }
    }

    func damaged(_ query: ProtoListDamaged) throws(SQLiteError) -> [UInt8] {
        var list = ProtoDamagedList()
        if try hasCensusTables {
            let limit = min(Self.limit(query.limit), CatalogueLimits.findingsPerCommandMax)
            list.objects = try DamagedTable(connection: connection)
                .list(after: query.after, limit: limit)
            if list.objects.count == limit, let last = list.objects.last {
                list.next = last.address
            }
        }
        return Self.bytes { $0.damaged = list }
    }

    func queued(_ query: ProtoFindQueued) throws(SQLiteError) -> [UInt8] {
        guard query.chunks.count <= CatalogueLimits.entriesPerResponseMax else {
            return Self.failure(.invalidCommand, "at most 1,000 chunks")
        }
        var found = ProtoQueuedChunks()
        for chunk in try hasCensusTables ? query.chunks : [] {
            let row = try connection.statement(
                "SELECT 1 FROM repair_index WHERE chunk = ?1 AND origin = ?2")
            row.bind(1, chunk).bind(2, RepairOrigin.write.rawValue)
            defer { row.reset() }
            if try row.step() { found.chunks.append(chunk) }
        }
        return Self.bytes { $0.queued = found }
    }

    /// Whether a finding concerns this repair, and its body has been deleted or replaced since.
    /// The garbage queue may reference the chunk for long, and it may have no copy to repair from.
    func isOutdated(_ repair: ProtoRepairRow) throws(SQLiteError) -> Bool {
        let row = try connection.statement(
            "SELECT address FROM repair_index WHERE chunk = ?1 AND node = ?2")
        row.bind(1, repair.chunk).bind(2, repair.node)
        defer { row.reset() }
        guard try row.step(), !row.isNull(0) else { return false }
        var address = try decode(ProtoBodyAddress.self, row.bytes(0))
        if try address.part(containing: repair.chunk, on: connection) != nil { return false }
        if try address.hasMoved(repair.chunk, on: connection) { return false }
        if address.upload.isEmpty { return true }
        // The upload may have been completed, as any version of its key.
        let table = VersionTable(connection: connection)
        var next = try table.find(address.bucket, address.key, version: nil)
        for _ in 0..<CatalogueLimits.versionsPerRepairMax {
            guard let version = next else { return true }
            if version.kind == .multipart,
                try table.body(of: version).multipart.upload == address.upload
            {
                (address.upload, address.version) = (Data(), version.id)
                return try address.part(containing: repair.chunk, on: connection) == nil
            }
            next = try table.next(address.bucket, address.key, after: version.position)
        }
        // Undecided: the repair stays until it succeeds or its chunk is collected.
        return false
    }
}
