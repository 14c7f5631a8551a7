import Core
import Foundation
import Messages

/// What one bucket holds, its quota and its settings: a row of `bucket_usage`. Pure.
///
/// Objects and uploads from before feature version 3 are counted in key order, a page at a time.
/// Until then a change to an uncounted one is left out, because the count will find its result.
struct BucketUsage {
    struct Amount {
        var objects: Int64 = 0
        var objectBytes: Int64 = 0
        var uploads: Int64 = 0
        /// Of the parts of open uploads.
        var uploadBytes: Int64 = 0
        /// Rows of `versions`. That table is as old as this one, so all of them are counted.
        var noncurrent: Int64 = 0
        var noncurrentBytes: Int64 = 0
        var markers: Int64 = 0

        /// What the quota limits.
        var bytes: Int64 { objectBytes + noncurrentBytes + uploadBytes }
        var versions: Int64 { objects + noncurrent }
    }

    /// What a command adds under one key; negative for what it removes.
    struct Change {
        let key: Data
        var upload = Data()
        var amount: Amount
    }

    /// What is counted next: first the objects, then the uploads.
    enum Cursor {
        case objects(after: Data)
        case uploads(afterKey: Data, afterUpload: Data)
    }

    let bucket: UInt64
    var amount = Amount()
    var bytesMax: Int64?
    var objectsMax: Int64?
    /// `nil` once everything is counted.
    var cursor: Cursor?
    var settings = ProtoBucketSettings()
    /// Of the newest version or delete marker; see ``VersionID``.
    var lastSequence: Int64 = 0

    /// Only growth is refused, so a bucket that is over its quota can always shrink.
    ///
    /// - Returns: Why the quota forbids the change, for the client; `nil` if it does not.
    func refusal(of change: Change) -> String? {
        let growth = change.amount
        let objects = settings.versioning == .never ? "objects" : "object versions"
        if let bytesMax, growth.bytes > 0, amount.bytes + growth.bytes > bytesMax {
            return "The bucket's quota of \(bytesMax) bytes would be exceeded. "
                + "Delete \(objects), abort multipart uploads, or have the quota raised."
        }
        if let objectsMax, growth.versions > 0, amount.versions + growth.versions > objectsMax {
            return "The bucket's quota of \(objectsMax) objects would be exceeded. "
                + "Delete \(objects), or have the quota raised."
        }
        return nil
    }

    mutating func add(_ change: Change) {
        amount.noncurrent += change.amount.noncurrent
        amount.noncurrentBytes += change.amount.noncurrentBytes
        amount.markers += change.amount.markers
        if isCounted(object: change.key) {
            amount.objects += change.amount.objects
            amount.objectBytes += change.amount.objectBytes
        }
        if isCounted(upload: change.upload, of: change.key) {
            amount.uploads += change.amount.uploads
            amount.uploadBytes += change.amount.uploadBytes
        }
    }

    private func isCounted(object key: Data) -> Bool {
        guard case .objects(let last) = cursor else { return true }
        return !last.lexicographicallyPrecedes(key)
    }

    private func isCounted(upload: Data, of key: Data) -> Bool {
        switch cursor {
        case nil: true
        case .objects: false
        case .uploads(let lastKey, let lastUpload):
            key == lastKey
                ? !lastUpload.lexicographicallyPrecedes(upload)
                : key.lexicographicallyPrecedes(lastKey)
        }
    }

    var proto: ProtoBucketUsage {
        .with {
            $0.bucket = bucket
            $0.objectCount = UInt64(clamping: amount.objects)
            $0.objectBytes = UInt64(clamping: amount.objectBytes)
            $0.uploadCount = UInt64(clamping: amount.uploads)
            $0.uploadBytes = UInt64(clamping: amount.uploadBytes)
            $0.noncurrentCount = UInt64(clamping: amount.noncurrent)
            $0.noncurrentBytes = UInt64(clamping: amount.noncurrentBytes)
            $0.markerCount = UInt64(clamping: amount.markers)
            if settings.versioning != .never { $0.settings = settings }
            if let bytesMax { $0.quota.bytes = UInt64(clamping: bytesMax) }
            if let objectsMax { $0.quota.objects = UInt64(clamping: objectsMax) }
            $0.isCounting = cursor != nil
        }
    }
}

extension BucketUsage.Change {
    /// By how much a new version lets the bucket grow, for the quota.
    ///
    /// - Parameter old: The version that it replaces permanently.
    static func put(_ key: Data, size: Int64, replacing old: StoredVersion?) -> Self {
        let objects: Int64 = old == nil || old?.isMarker == true ? 1 : 0
        return Self(key: key, amount: .init(objects: objects, objectBytes: size - (old?.size ?? 0)))
    }

    /// - Parameter count: 1 or -1, here and below.
    static func current(_ key: Data, size: Int64, count: Int64) -> Self {
        Self(key: key, amount: .init(objects: count, objectBytes: count * size))
    }

    static func noncurrent(size: Int64, count: Int64) -> Self {
        Self(key: Data(), amount: .init(noncurrent: count, noncurrentBytes: count * size))
    }

    static func markers(_ count: Int64) -> Self { Self(key: Data(), amount: .init(markers: count)) }

    static func upload(_ upload: Data, of key: Data, count: Int64 = 0, bytes: Int64 = 0) -> Self {
        Self(key: key, upload: upload, amount: .init(uploads: count, uploadBytes: bytes))
    }
}
