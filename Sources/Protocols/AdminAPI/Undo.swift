package struct UndoRoutes: Sendable {
    /// Fits a selection of 1,000 keys of ordinary length.
    private static let bodyBytesMax: Int = 512 << 10

    package let buckets = AdminRoute<NoBody, UndoBucketList>(
        "GET /undo", .undoChanges, "List the buckets that have a history, deleted ones included",
        query: [.text("since"), .text("after")])
    package let list = AdminRoute<NoBody, RemovedObjectList>(
        "GET /undo/{bucket}", .undoChanges, "List what was removed from a bucket",
        query: [.text("prefix"), .text("since"), .text("id"), .text("after")])
    /// A copy into another bucket can give access to objects, so it needs an administrator.
    package let restore = AdminRoute<UndoRequest, UndoPage>(
        "POST /undo/{bucket}/restore", .undoChanges, "Bring back one page of missing keys",
        bodyBytesMax: bodyBytesMax, rightCovers: { $0.to == nil })
    package let rewind = AdminRoute<UndoRequest, UndoPage>(
        "POST /undo/{bucket}/rewind", .undoChanges,
        "Make one page of keys what they were at an instant", bodyBytesMax: bodyBytesMax,
        rightCovers: { $0.to == nil })
    package let purge = AdminRoute<PurgeRequest, UndoPage>(
        "POST /undo/{bucket}/purge", .purgeHistory, "Destroy one page of removed versions")
    package let setWindow = AdminRoute<UndoWindowChange, UndoBucket>(
        "PUT /undo/{bucket}/window", .purgeHistory, "Set how long a bucket keeps removed versions")
}

/// A bucket and its history of removed versions.
package struct UndoBucket: Codable, Sendable, Equatable {
    package var name: String
    /// 16 hex digits. It tells a deleted bucket from others with its name.
    package var id: String
    package var owner: String
    /// 0: nothing more is kept.
    package var windowMilliseconds: Int64 = 0
    /// Whether the bucket overrides the cluster's window.
    package var hasOwnWindow: Bool = false
    /// The removed versions that are kept, and their size.
    package var versions: UInt64 = 0
    package var bytes: UInt64 = 0
    /// The earliest instant that it can be rewound to; `nil` if its window is off.
    package var completeSinceMilliseconds: Int64?
    /// `nil` unless the bucket is deleted.
    package var deletedMilliseconds: Int64?
    /// The command that finishes an interrupted restore or rewind.
    package var unfinished: String?

    package init(name: String, id: String, owner: String) {
        self.name = name
        self.id = id
        self.owner = owner
    }
}

package struct UndoBucketList: Codable, Sendable, Equatable {
    package var buckets: [UndoBucket]
    /// The parameter `after` for the next page; `nil` on the last.
    package var next: String?

    package init(buckets: [UndoBucket], next: String? = nil) {
        self.buckets = buckets
        self.next = next
    }
}

package struct RemovedObject: Codable, Sendable, Equatable {
    package enum Cause: String, Codable, Sendable, CaseIterable {
        case deleted, overwritten, versionDeleted, expired, replicated, rewound, metadataReplaced
        /// A delete marker hides it, so it is still a version of its bucket.
        case deleteMarker
    }

    package var key: String
    package var versionId: String?
    package var size: UInt64 = 0
    package var modifiedMilliseconds: Int64 = 0
    package var removedMilliseconds: Int64 = 0
    package var cause: Cause
    /// Its key has no current object, so a restore would bring the key back.
    package var isMissing: Bool = false
    /// Its bytes cannot be read.
    package var isLost: Bool = false

    package init(key: String, cause: Cause) {
        self.key = key
        self.cause = cause
    }
}

/// One page of removals, by key, and within a key from the newest to the oldest. A page that is not
/// the last may be empty.
package struct RemovedObjectList: Codable, Sendable, Equatable {
    package var bucket: UndoBucket
    package var objects: [RemovedObject]
    /// Deleted buckets that have had the same name; only on the first page.
    package var earlierBuckets: [UndoBucket]?
    /// The parameter `after` for the next page; `nil` on the last.
    package var next: String?

    package init(bucket: UndoBucket, objects: [RemovedObject], next: String? = nil) {
        self.bucket = bucket
        self.objects = objects
        self.next = next
    }
}

/// One page of a restore or a rewind. Repeating a request is harmless.
package struct UndoRequest: Codable, Sendable, Hashable {
    /// RFC 3339, or an age such as `10m`: a rewind's instant, or since when a restore's keys were
    /// removed.
    package var time: String
    package var prefix: String?
    /// Up to 1,000 keys, instead of all with the prefix.
    package var keys: [String]?
    /// Chooses among the buckets that have or had the name.
    package var id: String?
    /// The bucket that gets copies, and is created if need be; `nil`: in place.
    package var to: String?
    /// Goes on although the history does not reach back to `time`.
    package var acceptIncomplete: Bool?
    /// Reports what would change, and changes nothing.
    package var dryRun: Bool?
    /// ``UndoPage/start`` or ``UndoPage/next`` of an earlier response. It fixes the bucket and the
    /// instant.
    package var cursor: String?

    package init(time: String) { self.time = time }
}

package struct PurgeRequest: Codable, Sendable, Equatable {
    package var prefix: String?
    /// The rest as in ``UndoRequest``.
    package var id: String?
    package var dryRun: Bool?
    package var cursor: String?

    package init() {}
}

/// What one request has changed, or would change. A client adds the pages up.
package struct UndoPage: Codable, Sendable, Equatable {
    package struct Change: Codable, Sendable, Equatable {
        package enum Action: String, Codable, Sendable, CaseIterable {
            case restore, replace, delete, purge
        }

        package var key: String
        package var action: Action

        package init(key: String, action: Action) {
            self.key = key
            self.action = action
        }
    }

    package struct Failure: Codable, Sendable, Equatable {
        package var key: String
        package var reason: String

        package init(key: String, reason: String) {
            self.key = key
            self.reason = reason
        }
    }

    package static let examplesMax: Int = 20

    package var bucket: UndoBucket
    /// The request's time in RFC 3339; `nil` for a purge.
    package var time: String?
    /// Missing keys that come back, and objects that an earlier version replaces.
    package var restored: UInt64 = 0
    package var replaced: UInt64 = 0
    /// Objects that did not exist at the instant.
    package var deleted: UInt64 = 0
    package var purged: UInt64 = 0
    /// Of the restored, replacing or purged versions, and the part of that which is copied.
    package var bytes: UInt64 = 0
    package var copiedBytes: UInt64 = 0
    /// Objects that stay as they are, because an incomplete history does not tell what they were.
    package var undecided: UInt64 = 0
    package var failed: UInt64 = 0
    /// The first few of each.
    package var changes: [Change] = []
    package var failures: [Failure] = []
    /// What an operator should know before confirming.
    package var notes: [String] = []
    /// The history does not reach back to a restore's time, so keys may stay missing.
    package var isIncomplete: Bool = false
    /// The cursor of the first page, with which a client carries out what a dry run has shown.
    package var start: String?
    /// The cursor of the next page; `nil` on the last. It is the request's own while large objects
    /// are still being copied.
    package var next: String?

    package init(bucket: UndoBucket) { self.bucket = bucket }

    /// Adds the page that follows.
    package mutating func add(_ page: UndoPage) {
        (bucket, time, start, next) = (page.bucket, page.time, page.start, page.next)
        restored += page.restored
        replaced += page.replaced
        deleted += page.deleted
        purged += page.purged
        bytes += page.bytes
        copiedBytes += page.copiedBytes
        undecided += page.undecided
        failed += page.failed
        changes = Array((changes + page.changes).prefix(Self.examplesMax))
        failures = Array((failures + page.failures).prefix(Self.examplesMax))
        notes += page.notes.filter { !notes.contains($0) }
        isIncomplete = isIncomplete || page.isIncomplete
    }
}

package struct UndoWindowChange: Codable, Sendable, Equatable {
    /// A duration, `off`, or `default` for the cluster's `UNDO_WINDOW`.
    package var window: String
    /// Allows a shorter window for a bucket that has removed objects, which may be destroyed.
    package var confirmed: Bool?

    package init(window: String, confirmed: Bool) {
        (self.window, self.confirmed) = (window, confirmed)
    }
}

/// The history of all buckets, for `dstnode status`.
package struct UndoStatus: Codable, Sendable, Equatable {
    /// The cluster's window; 0: off.
    package var windowMilliseconds: Int64
    /// The removed versions that are kept, and their size, counted once.
    package var versions: UInt64 = 0
    package var bytes: UInt64 = 0
    /// Every bucket that keeps a history can be rewound to any instant since; `nil` if none keeps
    /// one.
    package var completeSinceMilliseconds: Int64?
    /// Whether a lack of space has dropped versions that are still within the cluster's window.
    package var isShortened: Bool = false

    package init(windowMilliseconds: Int64) { self.windowMilliseconds = windowMilliseconds }
}
