import Core
import Foundation
import Messages
import SQLite

/// One version of an object, or a delete marker: a row of `heads` or of `versions`.
struct StoredVersion {
    let bucket: UInt64
    let key: Data
    /// The row's place in `versions`; 0 for a row of `heads`.
    let position: Int64
    /// Since when it is noncurrent; 0 while it is current.
    let noncurrentMs: Int64
    let size: Int64
    let modifiedMs: Int64
    let etag: String
    let kind: RangeBodyKind
    let bodyRow: Int64?
    /// Serialized ObjectHead.
    let head: [UInt8]
    /// Serialized Body where it is short; else it is in its row.
    let body: [UInt8]?
    let state: ProtoHeadState

    /// Empty for the null version.
    var id: Data { state.version }
    var isMarker: Bool { kind == .marker }
    var isInHeads: Bool { position == 0 }
    var isCurrent: Bool { noncurrentMs == 0 }
    var isImported: Bool { state.hasOrigin }

    /// The place that it has or would have in `versions`. A migration or a replica may change it.
    var sortPosition: Int64 { Self.position(sequence: sequence) }

    var sequence: UInt64 {
        if isImported { return state.origin.sequence }
        return id.isEmpty ? state.nullSequence : VersionID(nativeBytes: id)?.sequence ?? 0
    }

    var marker: ProtoDeleteMarker {
        var marker = ProtoDeleteMarker()
        (marker.version, marker.modifiedMs) = (id, modifiedMs)
        if isImported { marker.origin = state.origin }
        if state.hasReplication { marker.replication = state.replication }
        return marker
    }

    /// Positive, and ascending from the newest version to the oldest.
    static func position(sequence: UInt64) -> Int64 { max(1, .max - Int64(clamping: sequence)) }

    static func position(of id: Data) -> Int64 {
        position(sequence: VersionID(nativeBytes: id)?.sequence ?? 0)
    }

    func isSame(as expected: ProtoExpectedVersion) -> Bool {
        id == expected.version && etag == expected.etag && modifiedMs == expected.modifiedMs
    }
}

extension StoredVersion {
    /// - Parameters:
    ///   - row: Begins with position, noncurrent, size, modified, etag, kind, body_row, head and
    ///     body. For `heads`, the first two are 0.
    ///   - decodesState: `false` before feature version 3.
    init(row: SQLiteStatement, bucket: UInt64, key: Data, decodesState: Bool) throws(SQLiteError) {
        let head = row.bytes(7)
        self.init(
            bucket: bucket, key: key, position: row.integer(0), noncurrentMs: row.integer(1),
            size: row.integer(2), modifiedMs: row.integer(3), etag: row.text(4),
            kind: RangeBodyKind(rawValue: row.integer(5)) ?? .inline,
            bodyRow: row.isNull(6) ? nil : row.integer(6), head: head,
            body: row.isNull(8) ? nil : row.bytes(8),
            state: decodesState ? try decodeFields(ProtoHeadState.self, head) : ProtoHeadState())
    }
}
