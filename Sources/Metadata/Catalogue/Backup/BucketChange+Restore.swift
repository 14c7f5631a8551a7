import Core
import Foundation
import Messages
import SQLite

/// Inserts a version from a backup, at the position that it had there.
extension BucketChange {
    func refusal(of version: ProtoRestoredVersion, key: Data) throws(SQLiteError) -> RangeResult? {
        let current = try table.find(bucket, key, version: nil)
        let isCurrent = version.noncurrentMs == 0
        let same = try table.find(bucket, key, version: version.head.version)
        let next = try table.next(bucket, key, after: version.position - 1)
        let isTaken = same != nil || next?.position == version.position
        guard !isTaken, isCurrent == (current == nil),
            version.position == 0 || settings.versioning != .never
        else { return RangeResult(.invalidCommand, "a version does not fit its key's history") }
        return nil
    }

    mutating func insert(_ version: ProtoRestoredVersion, key: Data) throws(SQLiteError) {
        var head = version.head
        head.tagCount = UInt32(version.tags.tags.count)
        if version.position == 0 {
            try insertHead(head, stored: encode(head), key: key, body: version.body)
        } else if version.hasBody {
            let row = try statement(
                """
                INSERT INTO versions (
                    bucket, key, size, modified, etag, checksum, kind, body_row, head, body,
                    position, id, noncurrent
                ) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13)
                """, key)
            row.bind(11, version.position).bind(12, head.version).bind(13, version.noncurrentMs)
            try insertObject(by: row, head, stored: encode(head), body: version.body)
            count(.noncurrent(size: Int64(head.size), count: 1))
        } else {
            try insertMarkerRow(
                head, key: key, position: version.position, noncurrent: version.noncurrentMs)
        }
        if head.tagCount > 0 { try setTags(version.tags, key: key, id: head.version) }
        guard version.alias != 0 else { return }
        try range.imports.create()
        try range.imports.setAlias(bucket, key, id: head.version, position: version.alias)
    }
}
