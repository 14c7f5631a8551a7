import Core
import Foundation
import Messages

/// The limits of versions, locks and tags, which apply since feature version 3.
extension RangeLimits {
    static func versions(in kind: ProtoRangeCommand.OneOf_Kind) -> String? {
        switch kind {
        case .putObject(let command): additions(to: command.head) ?? tags(command.tags.tags)
        case .completeUpload(let command): additions(to: command.head) ?? tags(command.tags.tags)
        case .createUpload(let command):
            additions(to: command.upload.head) ?? tags(command.upload.tags.tags)
        case .replaceHead(let command): tags(command.tags.tags)
        case .setObjectAccess(let command): version(command.version)
        case .setVersioning(let command):
            [.enabled, .suspended].contains(command.versioning)
                ? nil : "versioning is enabled or suspended"
        case .setObjectLock(let command):
            command.hasDefaultRetention ? defaultRetention(command.defaultRetention) : nil
        case .deleteVersions(let command):
            count(command.targets.count) ?? user(command.owner)
                ?? command.targets.lazy.compactMap { key($0.key) ?? version($0.version) }.first
        case .updateVersion(let command):
            key(command.key) ?? version(command.version) ?? change(command.change)
        case .expireVersions(let command):
            count(command.expiries.count) ?? command.expiries.lazy.compactMap(expiry).first
        default: nil
        }
    }

    static func additions(to head: ProtoObjectHead) -> String? {
        let check = head.customerKey
        guard check.salt.count + check.digest.count <= CatalogueLimits.textBytesMax else {
            return "the check value of the customer's key is too long"
        }
        return retention(head.retention) ?? legalHold(head.legalHold)
    }

    private static func change(_ change: ProtoUpdateVersion.OneOf_Change?) -> String? {
        switch change {
        case .tags(let new): tags(new.tags)
        case .retention(let new): retention(new)
        case .legalHold(let new): legalHold(new)
        case nil: "the command changes nothing"
        }
    }

    private static func expiry(_ expiry: ProtoExpiry) -> String? {
        guard [.current, .noncurrent, .marker].contains(expiry.action) else {
            return "the lifecycle action is unknown"
        }
        guard expiry.newerMin <= CatalogueLimits.keptVersionsMax else {
            return "a rule keeps at most \(CatalogueLimits.keptVersionsMax) noncurrent versions"
        }
        return key(expiry.key) ?? version(expiry.expected.version)
    }

    static func version(_ id: Data) -> String? {
        VersionID(bytes: id) == nil ? "a version id is invalid" : nil
    }

    static func tags(_ tags: [ProtoTag]) -> String? {
        guard tags.count <= CatalogueLimits.tagsPerObjectMax else {
            return "an object has at most \(CatalogueLimits.tagsPerObjectMax) tags"
        }
        let fit = tags.allSatisfy {
            $0.key.utf8.count + $0.value.utf8.count <= CatalogueLimits.tagBytesMax
        }
        return fit ? nil : "a tag is too long"
    }

    private static func retention(_ retention: ProtoRetention) -> String? {
        switch retention.mode {
        case .none: retention.untilMs == 0 ? nil : "a retention needs a mode"
        case .governance, .compliance: time(retention.untilMs)
        case .UNRECOGNIZED: "the mode of the retention is unknown"
        }
    }

    private static func legalHold(_ hold: ProtoLegalHold) -> String? {
        if case .UNRECOGNIZED = hold { "the status of the legal hold is unknown" } else { nil }
    }

    private static func defaultRetention(_ rule: ProtoDefaultRetention) -> String? {
        let isValid =
            [.governance, .compliance].contains(rule.mode) && (rule.days == 0) != (rule.years == 0)
            && rule.days <= CatalogueLimits.retentionYearsMax * 365
            && rule.years <= CatalogueLimits.retentionYearsMax
        return isValid ? nil : "a default retention has a mode, and days or years within the limit"
    }
}
