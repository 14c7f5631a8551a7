import Core
import Foundation
import Messages
import SQLite

/// A new object, from a PUT or a completed upload.
extension BucketChange {
    /// A write that has passed every check.
    struct Write {
        let key: Data
        let current: StoredVersion?
        let replaced: LockRules.Removable?
    }

    enum Admission {
        case refused(RangeResult)
        case admitted(Write)
    }

    /// Writes nothing.
    ///
    /// - Parameter freedBytes: Of the parts of the upload that the write completes.
    func admit(
        _ head: ProtoObjectHead, key: Data, if precondition: ProtoPrecondition,
        freedBytes: Int64 = 0
    ) throws(SQLiteError) -> Admission {
        if let refusal = clockRefusal ?? lockRefusal(of: head) { return .refused(refusal) }
        let current = try find(key)
        let object = current?.isMarker == true ? nil : current
        if table.hasVersions {
            if precondition.hasExpected, try !table.matches(current, precondition.expected) {
                return .refused(RangeResult(.versionChanged))
            }
            if !precondition.ifNoneMatch.isEmpty, precondition.ifNoneMatch == object?.etag {
                return .refused(RangeResult(.preconditionFailed))
            }
        }
        if let refusal = Self.refusal(precondition, object, missing: .noSuchKey) {
            return .refused(refusal)
        }
        let old = try replaced(under: current)
        let removable = old.flatMap { LockRules.removable($0, at: range.clocks, bypassing: false) }
        if old != nil, removable == nil { return .refused(RangeResult(.objectLocked)) }
        let growth = Int64(head.size) - freedBytes
        if let refusal = quotaRefusal(key, growth: growth, replacing: old) {
            return .refused(refusal)
        }
        return .admitted(Write(key: key, current: current, replaced: removable))
    }

    /// Writes the new current version, and finishes the change.
    mutating func commit(
        _ write: Write, as kind: ProtoChangeKind, head: ProtoObjectHead, tags: ProtoTagSet,
        body: ProtoBody
    ) throws(SQLiteError) -> RangeResult {
        var head = head
        var result = ProtoRangeResult()
        if table.hasVersions {
            assignVersionID(&head)
            (result.versioning, result.isLockEnabled) = (
                settings.versioning, settings.isLockEnabled
            )
            (result.version, result.nullSequence) = (head.version, head.nullSequence)
            if head.retention.mode == .none, settings.hasDefaultRetention {
                result.defaultRetention = LockRules.retention(
                    by: settings.defaultRetention, at: range.clocks)
            }
            head.complete(with: result, tags: tags)
        }
        if head.modifiedMs == 0 { head.modifiedMs = range.time }
        try log(kind, key: write.key, head: &head, tags: tags)
        try supersede(write.current, replacing: write.replaced)
        if Mutation.isOnForTest(.overwriteLeaksChunks) { garbage = [] }
        if Mutation.isOnForTest(.overwriteQueuesNewChunks), write.replaced != nil {
            garbage = body.chunked.chunks.flatMap { Array($0.id) }
        }
        let stored = encode(head)
        try insertHead(head, stored: stored, key: write.key, body: body)
        if table.hasVersions, !tags.tags.isEmpty {
            try setTags(tags, key: write.key, id: head.version)
        }
        try recordLocalWrite(write.key)
        try finish()
        return RangeResult(result, head: stored)
    }

    func quotaRefusal(_ key: Data, growth: Int64, replacing old: StoredVersion?) -> RangeResult? {
        usage?.refusal(of: .put(key, size: growth, replacing: old))
            .map { RangeResult(.quotaExceeded, $0) }
    }

    /// Refuses a retention or a legal hold that the bucket would not enforce.
    func lockRefusal(of head: ProtoObjectHead) -> RangeResult? {
        let asksForLock = head.retention.mode != .none || head.legalHold == .on
        return table.hasVersions && asksForLock && !settings.isLockEnabled
            ? RangeResult(.lockNotEnabled) : nil
    }

    /// - Parameter missing: The failure that `If-Match` gives for a key that does not exist.
    static func refusal(
        _ precondition: ProtoPrecondition, _ old: StoredVersion?, missing: ProtoCatalogueFailure
    ) -> RangeResult? {
        if precondition.ifNoneMatchAny, old != nil, !Mutation.isOnForTest(.skipIfNoneMatch) {
            return RangeResult(.preconditionFailed)
        }
        if precondition.ifMatch.isEmpty { return nil }
        guard let old else { return RangeResult(missing) }
        return matches(old, etag: precondition.ifMatch) ? nil : RangeResult(.preconditionFailed)
    }

    static func matches(_ version: StoredVersion, etag: String) -> Bool {
        etag == "*" || etag == version.etag || Mutation.isOnForTest(.skipIfMatch)
    }
}

extension ProtoObjectHead {
    /// Adds what apply decides to the head of a command. It depends only on the command and its
    /// remembered result, so a repeated command gets the same head.
    mutating func complete(with result: ProtoRangeResult, tags: ProtoTagSet) {
        version = result.version
        nullSequence = result.nullSequence
        tagCount = UInt32(tags.tags.count)
        if result.hasDefaultRetention { retention = result.defaultRetention }
        // Clients may send "OFF" to any bucket.
        if !result.isLockEnabled { legalHold = .none }
    }
}
