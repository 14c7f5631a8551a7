import Core

/// Why a backup cannot be written or read. The description names the cause and the remedy.
package enum BackupError: Error, Equatable, Sendable {
    /// A location, an ID or an S3 setting is not valid.
    case invalid(String)
    /// The location holds no complete backup, or not the one that was asked for.
    case notFound(String)
    /// The location holds backups of several clusters, and no ID was given.
    case ambiguous(location: String)
    /// The dates of the backups contradict the clock or the catalogue, and no ID was given.
    case unordered(location: String, candidates: [String])
    /// A file is missing or shorter than the manifest says.
    case truncated(file: String, detail: String)
    /// A checksum or an authentication tag does not match.
    case altered(file: String, detail: String)
    /// None of the given keys encrypted the backup.
    case wrongKey(keyID: String)
    case newerFormat(found: Int)
    case newerFeatureVersion(found: Int, writtenBy: String)
    case unreachable(location: String, reason: String)
    /// The disk or the bucket has no free space.
    case full(location: String)
    /// The file system or the S3 service refused an operation.
    case refused(location: String, reason: String)
    /// The target is a bucket of the cluster that is being backed up.
    case sameCluster(location: String)
    /// The cluster did not deliver the backup.
    case source(String)
    /// The cluster no longer records the backup as running.
    case leaseEnded
    /// The files are complete, but the cluster did not confirm that it recorded them.
    case unrecorded(location: String, reason: String)
    /// A backup without a readable manifest may need any pack.
    case dataInUse(backup: String, location: String)

    /// Whether the backup itself is faulty, and not the way to it.
    package var isDamage: Bool {
        switch self {
        case .truncated, .altered: true
        default: false
        }
    }
}

extension BackupError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .invalid(let text), .notFound(let text), .source(let text): text
        case .ambiguous(let location):
            "\(location) holds backups of several clusters; select one by its ID, from "
                + "`dstnode backup list \(location)`"
        case .unordered(let location, let candidates):
            "cannot tell which backup in \(location) is the newest, because a clock was wrong or "
                + "the catalogue was rolled back. The candidates are "
                + candidates.joined(separator: ", ")
                + "; select one with --id, or give its directory as the location"
        case .truncated(let file, let detail):
            "the backup is truncated: \(file) \(detail); use another backup or copy it again"
        case .altered(let file, let detail):
            "the backup is corrupt or was altered: \(file) \(detail); use another backup"
        case .wrongKey(let keyID):
            "wrong key: the backup was encrypted with another ENCRYPTION_KEY (key ID \(keyID)), "
                + "or belongs to another cluster; add the key that its gateways had to "
                + "ENCRYPTION_KEY. After a rotation, pass --key-ring instead, with the file "
                + "key-ring from a storage node's data directory or from `dstnode encryption "
                + "export`"
        case .newerFormat(let found):
            "the backup has format \(found), which is newer than this binary reads "
                + "(\(BackupManifest.format)); use a newer version of dstnode"
        case .newerFeatureVersion(let found, let version):
            "the backup has feature version \(found), which is newer than this binary supports "
                + "(\(FeatureVersion.current)); use dstnode \(version) or a newer version"
        case .unreachable(let location, let reason):
            "\(location) is unreachable: \(reason)"
        case .full(let location):
            "\(location) is full: no space left; free up space or use another location"
        case .refused(let location, let reason): "cannot use \(location): \(reason)"
        case .sameCluster(let location):
            "\(location) is a bucket of this same cluster, so the backup would be lost together "
                + "with the catalogue; use a directory or another S3 service"
        case .dataInUse(let backup, let location):
            "backup \(backup) has no readable manifest, and may need any of the data in "
                + "\(location); wait until it is complete, or remove it with "
                + "`dstnode backup delete \(backup) --from \(location)`"
        case .leaseEnded: "the backup was cancelled, or its lease expired"
        case .unrecorded(let location, let reason):
            "the backup at \(location) is complete, but the cluster may not have recorded it "
                + "(\(reason)), so its chunks may not be pinned; create another backup"
        }
    }
}
