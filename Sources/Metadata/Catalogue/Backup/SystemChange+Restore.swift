import Core
import Messages
import SQLite

/// Restores the accounts, targets and bucket names of a complete backup.
extension SystemChange {
    func changeRestore(_ command: ProtoChangeRestore) throws(SQLiteError) -> [UInt8] {
        guard var cluster = try cluster() else {
            return result(.preconditionFailed, "the cluster is not initialized")
        }
        let current = cluster.settings.restore
        switch command.step {
        case .reserve(let bucket): return try reserve(bucket, from: command.backup, isWhole: false)
        case .publish(let id):
            guard var bucket = try StoredBuckets.read(id: id, on: connection) else {
                return result(.noSuchBucket)
            }
            bucket.clearRestore()
            try write(bucket, revision: nextRevision())
            return result(.none)
        case .begin(let settings): return try beginRestore(of: command.backup, settings, cluster)
        case .append(let batch) where current.backup == command.backup && !current.isFinished:
            return try append(batch, cluster)
        case .finish where current.backup == command.backup:
            cluster.settings.restore.isFinished = true
        case .cancel where [command.backup, ""].contains(current.backup):
            cluster.settings.clearRestore()
        default: return result(.preconditionFailed, "the restore of this backup is not in progress")
        }
        return try store(cluster)
    }

    private func beginRestore(
        of backup: String, _ settings: ProtoSettings, _ cluster: ProtoChanges
    ) throws(SQLiteError) -> [UInt8] {
        var cluster = cluster
        let current = cluster.settings.restore
        let isRunning = cluster.settings.hasRestore && !current.isFinished
        let isEmpty = [.bucketCount, .userCount, .iamBytes].allSatisfy { writer.registers[$0] == 0 }
        if current.backup == backup, isRunning || !isEmpty { return result(.none) }
        guard !isRunning else {
            return result(
                .preconditionFailed,
                "the restore of backup \(current.backup) is unfinished. Continue it with --id, or "
                    + "run `dstnode backup cancel-restore`")
        }
        guard isEmpty else {
            return result(
                .preconditionFailed,
                "the cluster has buckets, users or IAM entities. Restore into a new cluster that "
                    + "has neither DEFAULT_BUCKETS nor PROVISION_FILE, or select one bucket with "
                    + "--bucket")
        }
        cluster.settings.restore = .with { $0.backup = backup }
        if settings.blocksPublicAccess { cluster.settings.blocksPublicAccess = true }
        cluster.settings.defaultObjectOwnership = settings.defaultObjectOwnership
        if settings.hasBuiltInLimits { cluster.settings.builtInLimits = settings.builtInLimits }
        _ = try setHold(.with { $0.reason = "restore of backup \(backup)" })
        return try store(cluster)
    }

    /// Each record is written once, so a resumed restore does not bring back a key that an
    /// administrator has deleted meanwhile.
    private func append(
        _ batch: ProtoRestoredRecords, _ cluster: ProtoChanges
    ) throws(SQLiteError) -> [UInt8] {
        var cluster = cluster
        let current = cluster.settings.restore
        guard batch.first <= current.records else {
            return result(.preconditionFailed, "earlier records are missing")
        }
        for record in batch.records.dropFirst(Int(current.records - batch.first)) {
            let outcome = try insert(record, from: current.backup)
            guard try Self.isDone(outcome) else {
                _ = try store(cluster)
                return outcome
            }
            cluster.settings.restore.records += 1
        }
        return try store(cluster)
    }

    private static func isDone(_ result: [UInt8]) throws(SQLiteError) -> Bool {
        try decode(ProtoSystemResult.self, result).failure == .none
    }

    private func insert(
        _ record: ProtoRestoredRecord, from backup: String
    ) throws(SQLiteError) -> [UInt8] {
        switch record.kind {
        case .user(let user):
            let outcome = try createUser(user.creation)
            if try Self.isDone(outcome) { try write(user) }
            return outcome
        case .deletedUser(let name):
            guard writer.registers[.userNameCount] < CatalogueLimits.userNamesMax else {
                return result(.tooMany, "names of deleted users")
            }
            try connection.statement("INSERT OR IGNORE INTO users VALUES (?1, '', 1, x'', ?2)")
                .bind(1, name).bind(2, nextRevision()).run()
            writer.registers[.userNameCount] += Int64(connection.changeCount)
            return result(.none)
        case .bucket(let bucket): return try reserve(bucket, from: backup, isWhole: true)
        case .entity(let entity):
            var change = ProtoChangeIAM()
            (change.account, change.put) = (entity.account, [entity])
            change.timeline = UInt64(writer.registers[.timeline])
            change.ifRevision = UInt64(writer.registers[.revision])
            return try changeIAM(change)
        case .target(var target):
            // Restored paused, so that a test restore does not write to production targets.
            (target.revision, target.isPaused) = (0, true)
            return try SystemChange(writer: writer, time: target.createdMs)
                .perform(.putTarget(.with { $0.target = target }))
        case .accessKey(let command):
            guard try accessKey(command.key.id) == nil else {
                return result(.preconditionFailed, "the access key \(command.key.id) exists")
            }
            return try SystemChange(writer: writer, time: command.key.createdMs)
                .createAccessKey(command)
        case .deletedAccessKey(let id):
            guard try accessKey(id) == nil else {
                return result(
                    .preconditionFailed,
                    "the access key \(id) was deleted before the backup, but exists here. Delete "
                        + "it, and run the restore again")
            }
            try revocations?.add(.accessKey, id)
            return result(.none)
        case .deletedEntity(let id):
            try revocations?.add(.entity, id)
            return result(.none)
        case nil: return result(.invalidCommand, "the record is empty")
        }
    }

    /// Creates the bucket, marked as being restored. No effect if the same restore has created it.
    private func reserve(
        _ source: ProtoBucket, from backup: String, isWhole: Bool
    ) throws(SQLiteError) -> [UInt8] {
        var mark = source.restore
        (mark.backup, mark.isWhole) = (backup, isWhole)
        if let bucket = try StoredBuckets.read(name: source.name, on: connection) {
            if bucket.restore == mark, bucket.owner == source.owner { return result(.none) }
            return result(
                .preconditionFailed,
                bucket.hasRestore
                    ? "bucket \(bucket.name) is being restored from backup "
                        + "\(bucket.restore.backup). Continue with that --id and the same "
                        + "options, or run `dstnode backup cancel-restore`"
                    : "bucket \(bucket.name) exists. Delete it"
                        + (isWhole ? "" : ", or choose another name with --as"))
        }
        let owner = UserName.user(ofOwner: source.owner)
        guard try user(owner) != nil || owner == UserName.builtIn else {
            return result(
                .preconditionFailed,
                "the owner of bucket \(source.name), \(owner), is not a user of this cluster. "
                    + "Create the user" + (isWhole ? "" : ", or choose another with --account"))
        }
        return try createBucket(source.creation) { bucket in
            let revision = bucket.documentsRevision
            bucket = source
            (bucket.restore, bucket.documentsRevision) = (mark, revision)
            (bucket.isConfigured, bucket.hasLifecycle_p) = (false, false)
            if source.migration != .none { bucket.migration = .ended }
        }
    }
}

extension ProtoBucket {
    var creation: ProtoCreateBucket { .with { ($0.id, $0.name, $0.owner) = (id, name, owner) } }
}

extension ProtoUser {
    var creation: ProtoCreateUser {
        .with { ($0.name, $0.email, $0.reusesName) = (name, email, true) }
    }
}
