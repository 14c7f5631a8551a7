extension ProtoMigration {
    /// Whether passes run.
    package var isCopying: Bool { phase == .copying || phase == .lastPass }
    /// Whether it has begun and not ended.
    package var isActive: Bool { isCopying || phase == .closing || phase == .cancelling }

    /// Keys and folders that clients have read, and that the source hides from its listing.
    package func hidden(in bucket: String) -> [ProtoVersionName] {
        hiddenNames.filter { $0.bucket == bucket }.map(\.versionName)
    }
}

extension ProtoHiddenName {
    package var versionName: ProtoVersionName { .with { ($0.key, $0.version) = (name, version) } }
}

/// Bounds of a migration's records in the system range.
package enum MigrationRecordLimits {
    package static let bucketsMax = 10_000
    package static let failuresMax = 10_000
    /// Of all hidden names together, with 16 bytes for each.
    package static let hiddenBytesMax = 96 << 10
    /// Of each kind, in one command or one page.
    package static let rowsMax = 100
    package static let reasonBytesMax = 1_024
    /// An encoded bucket or failure, or the progress.
    package static let rowBytesMax = 4 << 10
    /// The encoded migration, and the settings of one bucket.
    package static let recordBytesMax = 256 << 10
}

extension ProtoBucketSettings {
    /// Whether the range has a record of every change since the bucket's migration began. Of
    /// another site's changes, only deletions are recorded.
    package var hasCompleteChangeRecord: Bool {
        migration != 0
            ? !pastMigration.needsAdoption : pastMigration.changesLeft > 0 && !isReplicated
    }
}
