import Messages
import SQLite

/// Versioning and object lock of a bucket. The bucket need not exist in the system range yet.
extension RangeChange {
    func setVersioning(_ command: ProtoSetVersioning) throws(SQLiteError) -> RangeResult {
        if command.versioning != .enabled, try hasReplication(command.bucket) {
            return RangeResult(
                .invalidBucketState,
                "A replication configuration is present on this bucket, so the versioning state "
                    + "cannot be changed.")
        }
        return try changeSettings(of: command.bucket) { settings in
            if settings.isLockEnabled, command.versioning != .enabled {
                return "versioning cannot be suspended in a bucket with object lock"
            }
            settings.versioning = command.versioning
            return nil
        }
    }

    func setObjectLock(_ command: ProtoSetObjectLock) throws(SQLiteError) -> RangeResult {
        try changeSettings(of: command.bucket) { settings in
            guard command.enablesVersioning || settings.versioning == .enabled else {
                return "object lock needs a bucket whose versioning is enabled"
            }
            (settings.versioning, settings.isLockEnabled) = (.enabled, true)
            settings.clearDefaultRetention()
            if command.hasDefaultRetention { settings.defaultRetention = command.defaultRetention }
            return nil
        }
    }

    /// - Parameter change: Returns why the bucket's state forbids the change, if it does.
    private func changeSettings(
        of bucket: UInt64, _ change: (inout ProtoBucketSettings) -> String?
    ) throws(SQLiteError) -> RangeResult {
        guard let table = usageTable, try !isFenced(bucket) else {
            return RangeResult(.noSuchBucket)
        }
        var usage = try table.usage(of: bucket)
        if let reason = change(&usage.settings) { return RangeResult(.invalidBucketState, reason) }
        try table.save(usage)
        return .done
    }
}
