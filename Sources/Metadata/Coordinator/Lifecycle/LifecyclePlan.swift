import Core
import Foundation
import Messages
import S3Base
import S3Lifecycle

/// Evaluates a bucket's lifecycle rules on one page of its versions and multipart uploads, and
/// lists the expirations and aborts that are due. `LifecycleWorker` carries them out. Pure.
struct LifecyclePlan {
    private(set) var expiries: [ProtoExpiry] = []
    private(set) var uploads: [ProtoWalkUpload] = []
    /// Versions that are due but locked. They are left out because the catalogue would refuse them.
    private(set) var lockedCount = 0

    init(_ page: ProtoWalkPage, by rules: LifecycleEvaluator, now: WallTime) {
        uploads = page.uploads.filter {
            let initiated = WallTime(milliseconds: $0.initiatedMs)
            return rules.abort(ofUpload: Array($0.key), initiated: initiated)
                .map { $0.time <= now } ?? false
        }
        for found in page.versions {
            guard let version = LifecycleVersion(found), let due = rules.expiry(of: version),
                due.time <= now
            else { continue }
            // Only noncurrent versions are skipped. Expiring a current version just adds a delete
            // marker, which a lock permits.
            let head = found.head
            if !found.isLatest, head.legalHold == .on || head.retention.untilMs > now.milliseconds {
                lockedCount += 1
            } else {
                expiries.append(ProtoExpiry(found, by: due.rule))
            }
        }
    }

    var count: Int { expiries.count + uploads.count }

    /// The actions that are also due according to another catalogue replica's page.
    func intersection(_ other: LifecyclePlan) -> LifecyclePlan {
        var shared = self
        shared.expiries = expiries.filter(Set(other.expiries).contains)
        shared.uploads = uploads.filter(Set(other.uploads).contains)
        return shared
    }

    /// The part of a bucket that rules with this common prefix can act on.
    static func scope(
        of rules: LifecycleEvaluator, under prefix: [UInt8], in bucket: UInt64
    ) -> ProtoWalkScope {
        .with { scope in
            scope.bucket = bucket
            scope.prefix = Data(prefix)
            scope.withTags = rules.rules.contains { !$0.filter.tags.isEmpty }
            scope.skipsUploads = rules.rules.allSatisfy { $0.abortDays == nil }
            scope.skipsVersions = rules.rules.allSatisfy {
                $0.expiration == nil && $0.noncurrent == nil
            }
            // A delete marker has no tags, so an expiration with a tag filter never applies to one.
            scope.latestOnly = rules.rules.allSatisfy {
                $0.noncurrent == nil && ($0.expiration == nil || !$0.filter.tags.isEmpty)
            }
        }
    }

    /// ``expiries`` in order, in groups that each fit a command.
    var batches: [[ProtoExpiry]] {
        var batches: [[ProtoExpiry]] = []
        var bytes = 0
        for expiry in expiries {
            let size = expiry.serializedBytesMax
            if batches.last?.count ?? .max >= CoordinatorLimits.lifecycleActionsPerCommand
                || bytes + size > CoordinatorLimits.lifecycleCommandBytesMax
            {
                batches.append([])
                bytes = 0
            }
            batches[batches.count - 1].append(expiry)
            bytes += size
        }
        return batches
    }
}

extension LifecycleVersion {
    /// `nil` for a current delete marker that covers other versions: no rule applies to it.
    fileprivate init?(_ found: ProtoWalkVersion) {
        let state: State
        if !found.isLatest {
            state = .noncurrent(
                since: WallTime(milliseconds: found.noncurrentSinceMs),
                newer: Int(found.newerNoncurrent))
        } else if !found.isDeleteMarker {
            state = .current
        } else if found.isOnlyVersion {
            state = .expiredMarker
        } else {
            return nil
        }
        self.init(
            key: Array(found.key), size: Int64(clamping: found.head.size),
            modified: WallTime(milliseconds: found.head.modifiedMs),
            tags: found.tags.tags.map { TagSet.Tag(key: $0.key, value: $0.value) }, state: state)
    }
}

extension ProtoExpiry {
    /// An expiry that is conditional on everything that made the rule apply, so that it has no
    /// effect if the version changes before the command is applied.
    fileprivate init(_ found: ProtoWalkVersion, by rule: LifecycleRule) {
        self.init()
        key = found.key
        expected = .with {
            $0.version = found.version
            $0.etag = found.head.etag
            $0.modifiedMs = found.head.modifiedMs
        }
        tags = rule.filter.tags.map { tag in
            .with {
                $0.key = tag.key
                $0.value = tag.value
            }
        }
        if found.isLatest {
            action = found.isDeleteMarker ? .marker : .current
        } else {
            action = .noncurrent
            noncurrentMs = found.noncurrentSinceMs
            newerMin = UInt32(rule.noncurrent?.newerVersions ?? 0)
        }
    }

    fileprivate var serializedBytesMax: Int {
        tags.reduce(key.count + expected.version.count + expected.etag.utf8.count + 80) {
            $0 + $1.key.utf8.count + $1.value.utf8.count + 12
        }
    }
}
