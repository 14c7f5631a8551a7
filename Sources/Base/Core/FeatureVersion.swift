/// Feature versions: what all nodes of a cluster must support before any of them uses it.
package enum FeatureVersion {
    /// The newest that this binary supports: that of release 0.6.0.
    package static let current = 7
    /// The oldest version at which a cluster serves: that of release 0.5.0. A leader raises an
    /// older cluster to it at once. The versions below matter only to the catalogue, which replays
    /// each log entry by the rules of its time, and to readers of stored data.
    package static let floor = 6
    /// The variable by which a test makes a new cluster begin below ``current``. It counts only
    /// with `DST_TESTS`.
    package static let testVariable = "DST_TEST_FEATURE_VERSION"

    /// The version of release 0.1.0, in which only coordinators report their version.
    package static let firstRelease = 2
    /// Release 0.2.0: the hold, timelines and backups.
    package static let recovery = 3
    /// Release 0.3.0: more checksum algorithms, policy forms and bucket settings.
    package static let interoperability = 4
    /// Release 0.4.0: page checksums, catalogue replicas on several disks of one machine, erasure
    /// coding of small chunks, and direct reads.
    package static let integrity = 5
    /// Release 0.5.0: the identity of backup targets, the order and read-back of backups, and the
    /// hint to read ahead.
    package static let upkeep = 6
    /// Release 0.5.0: the history of removed versions.
    package static let undo = 6
    /// Release 0.6.0: typed fields beside the texts in stored results and a migration's progress.
    package static let typedCauses = 7
}
