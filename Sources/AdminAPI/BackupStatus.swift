/// Backups of the catalogue, as part of ``ClusterReport``.
package struct BackupStatus: Codable, Sendable, Equatable {
    /// One line for `dstnode status`.
    package var summary: String { "" }
}
