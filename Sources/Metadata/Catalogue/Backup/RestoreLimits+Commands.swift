import Core
import Messages

/// Stateless validation of the commands of a restore. A row or record has the limits of the command
/// that usually writes it. Each check returns the problem, or `nil`.
extension RestoreLimits {
    private static let featureVersion = FeatureVersion.interoperability

    static func violation(by command: ProtoRestoreBucket) -> String? {
        if command.token == 0 { return "the token is missing" }
        switch command.step {
        case .open(let restored): return violation(by: restored)
        case .append(let batch):
            if batch.rows.count > rowsMax { return "too many rows" }
            return batch.rows.lazy.compactMap {
                RangeLimits.key($0.key) ?? RangeLimits.missing($0.missing) ?? violation(by: $0)
            }.first
        case .finish, .discard: return nil
        case nil: return "the step is missing"
        }
    }

    private static func violation(by restored: ProtoRestoredSettings) -> String? {
        // Leaves enough sequence numbers for later versions.
        guard (0..<Int64.max - (1 << 48)).contains(restored.lastSequence),
            min(restored.bytesMax, restored.objectsMax) >= 0
        else { return "the sequence or the quota is out of range" }
        let settings = restored.settings
        if case .UNRECOGNIZED = settings.versioning { return "the versioning state is unknown" }
        guard settings.hasDefaultRetention else { return nil }
        return RangeLimits.versions(
            in: .setObjectLock(.with { $0.defaultRetention = settings.defaultRetention }))
    }

    private static func violation(by row: ProtoRestoredRow) -> String? {
        switch row.kind {
        case .upload(let upload):
            RangeLimits.violation(
                by: .createUpload(.with { $0.upload = upload }), featureVersion: featureVersion)
        case .part:
            RangeLimits.violation(by: .putPart(row.putPart(in: 0)), featureVersion: featureVersion)
        case .version(let version): position(of: version) ?? content(of: version)
        case .change(let change): RangeLimits.version(change.overridden)
        case .deleted(let deleted):
            RangeLimits.key(deleted.key) ?? RangeLimits.version(deleted.version)
        case .replicationHistory(let history):
            history.destinations.count > ChangeLogLimits.consumersMax
                ? "too many former destinations" : nil
        case nil: "the row is empty"
        }
    }

    /// Refuses replication rows before feature version 5, exactly as a binary that cannot decode
    /// them does.
    static func replicationRow(in kind: ProtoRangeCommand.OneOf_Kind) -> String? {
        guard case .restoreBucket(let command) = kind else { return nil }
        for row in command.append.rows {
            switch row.kind {
            case .deleted, .replicationHistory: return "the row is empty"
            default: break
            }
        }
        return nil
    }

    private static func position(of version: ProtoRestoredVersion) -> String? {
        let isCurrentObject = version.hasBody && version.noncurrentMs == 0
        guard min(version.position, version.alias) >= 0, isCurrentObject == (version.position == 0)
        else { return "the version's position is invalid" }
        return RangeLimits.time(version.noncurrentMs) ?? RangeLimits.version(version.head.version)
    }

    private static func content(of version: ProtoRestoredVersion) -> String? {
        let head = version.head
        let metadata =
            RangeLimits.head(head) ?? RangeLimits.access(head.access)
            ?? RangeLimits.additions(to: head) ?? RangeLimits.tags(version.tags.tags)
        guard metadata == nil, version.hasBody else { return metadata }
        guard case .multipart(let body) = version.body.kind else {
            return RangeLimits.body(version.body, size: head.size)
        }
        return body.partCount == 0 ? "a body has no parts" : RangeLimits.id(body.upload, "upload")
    }

    // MARK: The system range

    static func violation(by command: ProtoChangeRestore, version: Int) -> String? {
        guard (1...CatalogueLimits.backupIDBytesMax).contains(command.backup.utf8.count) else {
            return "a backup's ID is empty or too long"
        }
        switch command.step {
        case .begin(let settings):
            return SystemLimits.ownership(settings.defaultObjectOwnership)
                ?? settings.builtInLimits.problem
        case .append(let batch):
            if batch.records.count > recordsMax { return "too many records" }
            return batch.records.lazy.compactMap { violation(by: $0, version: version) }.first
        case .reserve(let bucket): return violation(by: bucket)
        case .publish, .finish, .cancel: return nil
        case nil: return "the step is missing"
        }
    }

    private static func violation(by record: ProtoRestoredRecord, version: Int) -> String? {
        switch record.kind {
        case .user(let user): SystemLimits.user(user.creation) ?? user.limits.problem
        case .deletedUser(let name): SystemLimits.user(.with { $0.name = name })
        case .bucket(let bucket): violation(by: bucket)
        case .entity(let entity):
            SystemLimits.iam(.with { ($0.account, $0.put) = (entity.account, [entity]) })
        case .target(let target):
            SystemLimits.violation(
                by: .putTarget(.with { $0.target = target }), version: featureVersion)
        case .accessKey(let key):
            SystemLimits.violation(by: .createAccessKey(key), version: featureVersion)
        case .deletedAccessKey(let id) where version >= FeatureVersion.integrity,
            .deletedEntity(let id) where version >= FeatureVersion.integrity:
            (1...CatalogueLimits.textBytesMax).contains(id.utf8.count)
                ? nil : "an id is empty or too long"
        case .deletedAccessKey, .deletedEntity, nil: "the record is empty"
        }
    }

    private static func violation(by bucket: ProtoBucket) -> String? {
        if bucket.erasureProfile != 0, ErasureProfile(code: bucket.erasureProfile) == nil {
            return "the erasure profile is unknown"
        }
        if bucket.restore.source.utf8.count > CatalogueLimits.bucketNameBytesMax {
            return "the source's name is too long"
        }
        return RangeLimits.time(bucket.createdMs)
            ?? SystemLimits.violation(by: .createBucket(bucket.creation), version: featureVersion)
    }
}
