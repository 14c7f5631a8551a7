extension ProtoMigration {
    /// Whether passes run.
    package var isCopying: Bool { phase == .copying || phase == .lastPass }
    /// Whether it has begun and not ended.
    package var isActive: Bool { isCopying || phase == .closing || phase == .cancelling }
}

/// Bounds of a migration's records in the system range.
package enum MigrationRecordLimits {
    package static let bucketsMax = 10_000
    package static let failuresMax = 10_000
    /// Of each kind, in one command or one page.
    package static let rowsMax = 100
    package static let reasonBytesMax = 1_024
    /// An encoded bucket or failure, or the progress.
    package static let rowBytesMax = 4 << 10
    /// The encoded migration, and the settings of one bucket.
    package static let recordBytesMax = 256 << 10
}
