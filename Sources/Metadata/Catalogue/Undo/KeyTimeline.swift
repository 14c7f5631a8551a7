import Foundation
import Messages
import SQLite

/// Tells what one key was at an earlier time, from its versions and its rows in the history. All
/// times are on the range's clock.
struct KeyTimeline {
    /// A version or delete marker, of the bucket or of the history.
    struct Entry {
        let version: StoredVersion
        let committedAt: Int64
        /// `nil` while it is part of the bucket.
        var removed: RemovedVersion?

        /// Two sites' versions can share a position, and all versions of an unversioned key do.
        func isNewer(than other: Entry) -> Bool {
            (version.sortPosition, other.committedAt) < (other.version.sortPosition, committedAt)
        }
    }

    let bucket: BucketHistory
    let key: Data
    /// The current version, which may be a delete marker.
    let current: StoredVersion?

    init(_ bucket: BucketHistory, key: Data) throws(SQLiteError) {
        self.bucket = bucket
        self.key = key
        current = try bucket.versions.find(bucket.history.bucket, key, version: nil)
    }

    var currentObject: StoredVersion? { current?.isMarker == false ? current : nil }

    /// The version or delete marker that was current at an instant.
    func entry(at time: Int64) throws(SQLiteError) -> Entry? {
        let live: Entry? = try newestVersion { $0.committedAt <= time }
        guard bucket.isVersioned else {
            if let live { return live }
            // Only the next removal can be that of the version that was current.
            return try removed(Self.nextRemoval, time).flatMap { $0.committedAt <= time ? $0 : nil }
        }
        let removed: Entry? = try removed(
            """
            SELECT * FROM removed INDEXED BY removed_keys
            WHERE history = ?1 AND key = ?2 AND removed_at > ?3 AND committed_at <= ?3
            ORDER BY position, committed_at DESC LIMIT 1
            """, time)
        return Self.newer(live, removed)
    }

    /// The object that a missing key has lost since a time.
    ///
    /// Deleting all versions of a key makes one after the other current, so in a versioned bucket
    /// this is the newest object that has existed since, not the last one that was visible.
    ///
    /// - Parameter heedsMarkers: A key that a delete marker already hid at that time stays deleted.
    func lastObject(since time: Int64, heedsMarkers: Bool) throws(SQLiteError) -> Entry? {
        guard bucket.isVersioned else {
            guard bucket.state.exists,
                let last = try bucket.tables.newest(key, of: bucket.history.id),
                last.removedAt >= time
            else { return nil }
            return Entry(last)
        }
        let markersBefore: Int64 = heedsMarkers ? time : 0
        var hiddenAt: Int64 = 0
        let live: Entry? = try newestVersion {
            if !$0.version.isMarker || deletionTime(of: $0) < markersBefore { return true }
            hiddenAt = $0.committedAt
            return false
        }
        // Cause 6: a delete marker that an undo has removed hides nothing.
        let removed: Entry? = try removed(
            """
            SELECT * FROM removed INDEXED BY removed_keys
            WHERE history = ?1 AND key = ?2 AND removed_at >= ?3
                AND (kind != 0 OR committed_at < ?4 AND cause != 6)
            ORDER BY position, committed_at DESC LIMIT 1
            """, live?.version.isMarker == false ? max(time, hiddenAt) : time, markersBefore)
        return Self.newer(live, removed).flatMap { $0.version.isMarker ? nil : $0 }
    }

    /// When a delete marker hid its key. One that a restore or a migration has brought into the
    /// bucket did so before it was committed here.
    func deletionTime(of marker: Entry) -> Int64 {
        guard marker.committedAt <= bucket.history.completeUs else { return marker.committedAt }
        let modified: Int64 = HistoryClock.microseconds(marker.version.modifiedMs)
        return min(marker.committedAt, bucket.state.clock.time(ofWall: modified))
    }

    /// Whether the key may have had a version that the history has dropped or never kept.
    func mayPredateHistory() throws(SQLiteError) -> Bool {
        let since: Int64 = bucket.state.completeSince(bucket.history)
        if let first = try removed(Self.nextRemoval, 0), first.committedAt <= since { return true }
        return try newestVersion { $0.committedAt <= since } != nil
    }

    /// The entry that has the bytes of this one now; `nil` if they are lost.
    func holder(of entry: Entry) throws(SQLiteError) -> Entry? {
        var holder: Entry? = entry
        if let stub = entry.removed, stub.body != .held {
            guard stub.body == .moved else { return nil }
            holder =
                try removed(
                    """
                    SELECT * FROM removed INDEXED BY removed_keys
                    WHERE history = ?1 AND key = ?2 AND removed_at >= ?3 AND content = ?4
                        AND state = 0
                    LIMIT 1
                    """, stub.removedAt, stub.content)
            if holder == nil {
                return try newestVersion { $0.version.state.content == stub.content }
            }
        }
        if let removed = holder?.removed, try bucket.isUnreadable(removed) { return nil }
        return holder
    }

    /// The delete markers that are newer than a version, oldest first; `nil` if an object is newer
    /// too, or there are too many.
    func markers(above version: StoredVersion) throws(SQLiteError) -> [Data]? {
        var ids: [Data] = []
        let end: Entry? = try newestVersion {
            guard $0.version.isMarker, ids.count < CatalogueLimits.markersPerUndoStepMax else {
                return true
            }
            ids.append($0.version.id)
            return false
        }
        return end?.version.position == version.position ? ids.reversed() : nil
    }

    /// Walks the versions that the bucket has, from the newest to the oldest.
    func newestVersion(where matches: (Entry) -> Bool) throws(SQLiteError) -> Entry? {
        var next: StoredVersion? = current
        while let version = next {
            let entry = Entry(
                version: version,
                committedAt: bucket.state.commitTime(of: version, in: bucket.history))
            if matches(entry) { return entry }
            guard bucket.isVersioned else { break }
            next = try bucket.versions.next(version.bucket, key, after: version.position)
        }
        return nil
    }

    private static var nextRemoval: StaticString {
        """
        SELECT * FROM removed INDEXED BY removed_keys
        WHERE history = ?1 AND key = ?2 AND removed_at > ?3 ORDER BY removed_at LIMIT 1
        """
    }

    private func removed(_ sql: StaticString, _ third: Int64, _ fourth: Int64? = nil)
        throws(SQLiteError) -> Entry?
    {
        guard bucket.state.exists else { return nil }
        return try bucket.tables.first(sql, bucket.history.id) { row in
            row.bind(2, key).bind(3, third)
            if let fourth { row.bind(4, fourth) }
        }.map(Entry.init)
    }

    private static func newer(_ first: Entry?, _ second: Entry?) -> Entry? {
        guard let first, let second else { return first ?? second }
        return second.isNewer(than: first) ? second : first
    }
}

extension KeyTimeline.Entry {
    fileprivate init(_ removed: RemovedVersion) {
        self.init(version: removed.version, committedAt: removed.committedAt, removed: removed)
    }
}
