import Core
import Foundation
import Messages
import SQLite

/// Changes to the head or the tags of a version. Its body stays as the row has it.
extension RangeChange {
    /// New headers, metadata, tags, owner and ACL, as a copy onto itself sets them.
    func replaceHead(_ command: ProtoReplaceHead) throws(SQLiteError) -> RangeResult {
        if try isFenced(command.bucket) { return RangeResult(.noSuchBucket) }
        var change = try BucketChange(self, bucket: command.bucket)
        // Only such buckets have locks, so this never changes a locked version.
        guard change.settings.versioning == .never else { return RangeResult(.needsNewVersion) }
        guard let old = try change.find(command.key) else { return RangeResult(.noSuchKey) }
        var head = try decode(ProtoObjectHead.self, old.head)
        let isSame = head.etag == command.ifEtag && head.modifiedMs == command.ifModifiedMs
        guard isSame else { return RangeResult(.preconditionFailed) }
        if change.table.hasVersions {
            if command.hasExpected, try !change.table.matches(old, command.expected) {
                return RangeResult(.versionChanged)
            }
            if let kept = try change.keep(old, as: .metadataReplaced, body: .moved) {
                head.content = kept.content
            }
            if historyTime > 0 { head.committedUs = historyTime }
            if command.hasAccess { head.access = command.access } else { head.clearAccess() }
            if command.hasTags {
                try change.setTags(command.tags, key: old.key, id: old.id)
                head.tagCount = UInt32(command.tags.tags.count)
            }
        }
        head.headers = command.headers
        head.userMetadata = command.userMetadata
        head.modifiedMs = command.modifiedMs == 0 ? time : command.modifiedMs
        try change.update(old, as: .copy, head: head, modified: head.modifiedMs)
        try change.finish()
        return .done
    }

    func setAccess(_ command: ProtoSetObjectAccess) throws(SQLiteError) -> RangeResult {
        if try isFenced(command.bucket) { return RangeResult(.noSuchBucket) }
        return try BucketChange(self, bucket: command.bucket).edit(
            command.key, version: command.hasVersion ? command.version : nil,
            expected: command.hasExpected ? command.expected : nil, as: .putAcl
        ) { head in
            let isSame =
                head.etag == command.ifEtag && head.modifiedMs == command.ifModifiedMs
                && head.hasAccess == command.hasIfAccess && head.access == command.ifAccess
            guard command.hasExpected || isSame else { return .preconditionFailed }
            if command.hasAccess { head.access = command.access } else { head.clearAccess() }
            return nil
        }
    }

    func update(_ command: ProtoUpdateVersion) throws(SQLiteError) -> RangeResult {
        if try isFenced(command.bucket) { return RangeResult(.noSuchBucket) }
        let change = try BucketChange(self, bucket: command.bucket)
        if let refusal = change.clockRefusal { return refusal }
        let kind: ProtoChangeKind =
            switch command.change {
            case .retention: .putRetention
            case .legalHold: .putLegalHold
            case .tags, nil: command.tags.tags.isEmpty ? .deleteTags : .putTags
            }
        if kind == .putRetention || kind == .putLegalHold, !change.settings.isLockEnabled {
            return RangeResult(.lockNotEnabled)
        }
        return try change.edit(
            command.key, version: command.hasVersion ? command.version : nil,
            expected: command.hasExpected ? command.expected : nil, as: kind
        ) { head throws(SQLiteError) in
            switch command.change {
            case .tags(let tags):
                try change.setTags(tags, key: command.key, id: head.version)
                head.tagCount = UInt32(tags.tags.count)
            case .retention(let new):
                guard
                    LockRules.allows(
                        new, after: head.retention, at: clocks,
                        bypassing: command.bypassesGovernance)
                else { return .objectLocked }
                if new.mode == .none { head.clearRetention() } else { head.retention = new }
            case .legalHold(let hold): head.legalHold = hold
            case nil: return .invalidCommand
            }
            return nil
        }
    }
}

extension BucketChange {
    /// - Parameter edit: Changes the head, or returns why it may not.
    fileprivate func edit(
        _ key: Data, version: Data?, expected: ProtoExpectedVersion?, as kind: ProtoChangeKind,
        _ edit: (inout ProtoObjectHead) throws(SQLiteError) -> ProtoCatalogueFailure?
    ) throws(SQLiteError) -> RangeResult {
        var result = ProtoRangeResult()
        result.versioning = settings.versioning
        let found = try find(key, version: version)
        guard let found, !found.isMarker else {
            result.failure = .missing(hasVersionID: version != nil, isMarker: found != nil)
            if let found { result.marker = found.marker }
            return RangeResult(result)
        }
        if let expected, try !table.matches(found, expected) { return RangeResult(.versionChanged) }
        var head = try decode(ProtoObjectHead.self, found.head)
        if let failure = try edit(&head) { return RangeResult(failure) }
        try update(found, as: kind, head: head, modified: found.modifiedMs)
        result.version = found.id
        return RangeResult(result)
    }
}

extension ProtoCatalogueFailure {
    /// For a request that found a delete marker, or nothing.
    ///
    /// - Parameter hasVersionID: The request named a version.
    static func missing(hasVersionID: Bool, isMarker: Bool) -> Self {
        !hasVersionID ? .noSuchKey : isMarker ? .isDeleteMarker : .noSuchVersion
    }
}
