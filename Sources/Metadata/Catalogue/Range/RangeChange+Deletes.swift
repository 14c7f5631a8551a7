import Core
import Foundation
import Messages
import SQLite

/// Deletes by clients and by lifecycle rules.
extension RangeChange {
    func delete(_ command: ProtoDeleteObjects) throws(SQLiteError) -> RangeResult {
        if try isFenced(command.bucket) { return RangeResult(.noSuchBucket) }
        var change = try BucketChange(self, bucket: command.bucket)
        if let refusal = change.clockRefusal { return refusal }
        if command.hasPrecondition {
            for key in command.keys {
                let old = try change.table.head(command.bucket, key)
                let refusal = BucketChange.refusal(
                    command.precondition, old, missing: .preconditionFailed)
                if let refusal { return refusal }
            }
        }
        var result = ProtoRangeResult()
        result.versioning = change.settings.versioning
        for key in command.keys {
            let current = try change.find(key)
            let outcome = try change.delete(key, current: current)
            if current?.isInHeads == true { result.deletedCount += 1 }
            if result.versioning != .never { result.outcomes.append(outcome) }
        }
        try change.finish()
        return RangeResult(result)
    }

    func delete(_ command: ProtoDeleteVersions) throws(SQLiteError) -> RangeResult {
        try each(command.targets, in: command.bucket) { change, target throws(SQLiteError) in
            try change.delete(target, owner: command.owner)
        }
    }

    func expire(_ command: ProtoExpireVersions) throws(SQLiteError) -> RangeResult {
        try each(command.expiries, in: command.bucket) { change, expiry throws(SQLiteError) in
            try change.expire(expiry)
        }
    }

    private func each<Item>(
        _ items: [Item], in bucket: UInt64,
        _ apply: (inout BucketChange, Item) throws(SQLiteError) -> ProtoDeleteOutcome
    ) throws(SQLiteError) -> RangeResult {
        if try isFenced(bucket) { return RangeResult(.noSuchBucket) }
        var change = try BucketChange(self, bucket: bucket)
        if let refusal = change.clockRefusal { return refusal }
        var result = ProtoRangeResult()
        result.versioning = change.settings.versioning
        // An append to the message's field would copy the array each time.
        var outcomes: [ProtoDeleteOutcome] = []
        for item in items { outcomes.append(try apply(&change, item)) }
        result.outcomes = outcomes
        try change.finish()
        return RangeResult(result)
    }
}

extension BucketChange {
    fileprivate mutating func delete(
        _ target: ProtoDeleteTarget, owner: String
    ) throws(SQLiteError) -> ProtoDeleteOutcome {
        let found = try find(target.key, version: target.hasVersion ? target.version : nil)
        if target.hasExpected, try !table.matches(found, target.expected) {
            return ProtoDeleteOutcome(.versionChanged)
        }
        let hasCondition = !target.ifMatch.isEmpty || target.hasIfSize || target.hasIfModifiedS
        if hasCondition {
            if let found {
                guard Self.meets(found, target) else { return .init(.preconditionFailed) }
            } else if !target.hasVersion {
                return ProtoDeleteOutcome(target.ifMatch.isEmpty ? .none : .noSuchKey)
            }
        }
        if found == nil, target.hasVersion || settings.versioning == .never {
            try logUncopied(target)
        }
        guard target.hasVersion else { return try delete(target.key, current: found, owner: owner) }
        var outcome = ProtoDeleteOutcome.with { $0.version = target.version }
        if let found {
            outcome = try delete(
                version: found, bypassing: target.bypassesGovernance,
                as: settings.versioning == .never ? .deleted : .versionDeleted)
        }
        guard outcome.failure == .none else { return outcome }
        if found?.isImported != false {
            try recordLocalChange(target.key, overriding: .version(target.version))
        }
        try keepUncovered(by: target, deleted: found)
        return outcome
    }

    private static func meets(_ version: StoredVersion, _ target: ProtoDeleteTarget) -> Bool {
        !version.isMarker && (target.ifMatch.isEmpty || matches(version, etag: target.ifMatch))
            && (!target.hasIfSize || target.ifSize == version.size)
            && (!target.hasIfModifiedS || target.ifModifiedS == version.modifiedMs / 1000)
    }

    /// A delete that names no version.
    fileprivate mutating func delete(
        _ key: Data, current: StoredVersion?, owner: String = "", isExpiry: Bool = false
    ) throws(SQLiteError) -> ProtoDeleteOutcome {
        guard settings.versioning != .never else {
            // The source may have enabled versioning since its settings were copied.
            try recordLocalChange(key, overriding: .all)
            guard let current else { return ProtoDeleteOutcome() }
            return try delete(
                version: current, bypassing: false, as: isExpiry ? .expired : .deleted)
        }
        let old = try replaced(under: current)
        let removable = old.flatMap { LockRules.removable($0, at: range.clocks, bypassing: false) }
        if old != nil, removable == nil { return ProtoDeleteOutcome(.objectLocked) }
        var outcome = ProtoDeleteOutcome()
        outcome.version = try insertMarker(
            key, over: current, replacing: removable, owner: owner,
            as: isExpiry ? .expireMarker : .deleteMarker)
        (outcome.isMarker, outcome.isRemoved) = (true, old != nil)
        outcome.removedBytes = UInt64(clamping: old?.size ?? 0)
        return outcome
    }

    private mutating func delete(
        version: StoredVersion, bypassing: Bool, as cause: ProtoRemovalCause
    ) throws(SQLiteError) -> ProtoDeleteOutcome {
        guard let removable = LockRules.removable(version, at: range.clocks, bypassing: bypassing)
        else { return ProtoDeleteOutcome(.objectLocked) }
        try logRemoval(cause == .expired ? .expire : .delete, of: version)
        try remove(removable, as: cause)
        return .with {
            ($0.version, $0.isMarker, $0.isRemoved) = (version.id, version.isMarker, true)
            $0.removedBytes = UInt64(clamping: version.size)
        }
    }

    fileprivate mutating func expire(
        _ expiry: ProtoExpiry
    ) throws(SQLiteError) -> ProtoDeleteOutcome {
        if isMigrating { return ProtoDeleteOutcome(.versionChanged) }
        let isCurrent = expiry.action == .current
        guard let found = try find(expiry.key, version: isCurrent ? nil : expiry.expected.version),
            try stillQualifies(found, expiry) || Mutation.isOnForTest(.expiryUnconditional)
        else { return ProtoDeleteOutcome(.versionChanged) }
        if try awaitsReplication(found) { return ProtoDeleteOutcome(.versionChanged) }
        if isCurrent { return try delete(expiry.key, current: found, isExpiry: true) }
        let outcome = try delete(version: found, bypassing: false, as: .expired)
        if outcome.isRemoved, found.isImported {
            try recordLocalChange(found.key, overriding: .version(found.id))
        }
        return outcome
    }

    private func stillQualifies(
        _ version: StoredVersion, _ expiry: ProtoExpiry
    ) throws(SQLiteError) -> Bool {
        guard version.isSame(as: expiry.expected) else { return false }
        if !expiry.tags.isEmpty || expiry.expected.hasTags {
            let tags = try table.tags(of: version)
            guard expiry.tags.allSatisfy(tags.tags.contains),
                !expiry.expected.hasTags || tags == expiry.expected.tags
            else { return false }
        }
        switch expiry.action {
        case .current: return version.isInHeads
        case .noncurrent:
            guard !version.isCurrent, version.noncurrentMs == expiry.noncurrentMs else {
                return false
            }
            let kept = Int(expiry.newerMin)
            if kept == 0 { return true }
            return try table.noncurrentCount(before: version, limit: kept) == kept
        case .marker:
            guard version.isMarker, version.isCurrent else { return false }
            return try table.next(bucket, version.key, after: version.position) == nil
        case .unknown, .UNRECOGNIZED: return false
        }
    }
}

extension ProtoDeleteOutcome {
    fileprivate init(_ failure: ProtoCatalogueFailure) {
        self.init()
        self.failure = failure
    }
}
