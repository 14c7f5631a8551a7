import Core
import Foundation
import Messages

/// The limits of import commands, and their stateless validation. Each check returns the problem,
/// or `nil`.
enum ImportLimits {
    static let overridesPerQueryMax = 500
    /// Changes that are still recorded after a migration was interrupted.
    static let laterChangesMax: UInt32 = 1_000_000
    static var rowsPerEndMax: Int { ProcessOverrides.limit(5_000, tight: 2) }

    static func migration(_ id: UInt64) -> String? { id == 0 ? "a migration's id is not 0" : nil }

    static func violation(by command: ProtoImportVersion) -> String? {
        let head = command.head
        let name = RangeLimits.key(command.key) ?? RangeLimits.version(head.version)
        if let violation = migration(command.migration) ?? name { return violation }
        switch command.action {
        case .remove: return nil
        case .marker, .update, .move: return metadata(of: command)
        case .put: return metadata(of: command) ?? body(of: command)
        case .unknown, .UNRECOGNIZED: return "the import action is unknown"
        }
    }

    static func violation(by command: ProtoAdoptVersions) -> String? {
        if command.versions.count > overridesPerQueryMax { return "too many versions" }
        return migration(command.migration)
            ?? command.versions.lazy.compactMap {
                RangeLimits.key($0.key) ?? RangeLimits.version($0.version)
            }.first
    }

    /// Release 0.3.0 takes such a row for an empty one.
    static func restoredChange(in kind: ProtoRangeCommand.OneOf_Kind) -> String? {
        guard case .restoreBucket(let command) = kind else { return nil }
        for row in command.append.rows {
            if case .change = row.kind { return "the row is empty" }
        }
        return nil
    }

    static func violation(by command: ProtoStoreReplica) -> String? {
        let sent = command.version
        let name = RangeLimits.key(sent.key) ?? RangeLimits.version(sent.head.version)
        if let violation = name ?? attributes(of: sent) { return violation }
        guard command.sequence < VersionID.replicaSequenceEnd,
            sent.head.replication.destinations.isEmpty
        else { return "the sequence or the state of a replica is invalid" }
        switch sent.action {
        case .marker, .update, .remove: return nil
        case .put: return body(of: sent)
        case .move, .unknown, .UNRECOGNIZED: return "the action does not apply to a replica"
        }
    }

    private static func metadata(of command: ProtoImportVersion) -> String? {
        guard (1..<VersionID.importedSequenceEnd).contains(command.head.origin.sequence) else {
            return "the sequence of an imported version is out of range"
        }
        return attributes(of: command)
    }

    private static func attributes(of command: ProtoImportVersion) -> String? {
        let head = command.head
        return RangeLimits.head(head) ?? RangeLimits.access(head.access)
            ?? RangeLimits.additions(to: head) ?? RangeLimits.tags(command.tags.tags)
    }

    private static func body(of command: ProtoImportVersion) -> String? {
        if let violation = RangeLimits.missing(command.missing) { return violation }
        guard case .multipart(let body) = command.body.kind else {
            return RangeLimits.body(command.body, size: command.head.size)
        }
        guard [0, command.parts.count].contains(Int(command.head.partCount)) else {
            return "the head has another number of parts"
        }
        return RangeLimits.id(body.upload, "upload") ?? RangeLimits.completed(command.parts)
    }

    /// Release 0.2.0 refuses these ids, so all replicas do until feature version 4.
    static func foreignVersion(in kind: ProtoRangeCommand.OneOf_Kind) -> String? {
        let ids: [Data] =
            switch kind {
            case .setObjectAccess(let command): [command.version]
            case .updateVersion(let command): [command.version]
            case .deleteVersions(let command): command.targets.map(\.version)
            case .expireVersions(let command): command.expiries.map(\.expected.version)
            case .recordFindings(let command): command.findings.map(\.address.version)
            default: []
            }
        return ids.allSatisfy { VersionID(nativeBytes: $0) != nil }
            ? nil : "a version id is invalid"
    }
}
