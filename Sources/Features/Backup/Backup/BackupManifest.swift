import Core
import Foundation

/// What a backup holds. It is stored as readable JSON within a ``ManifestFile``.
///
/// A reader ignores fields that it does not know, so a later release can add some without a new
/// format.
package struct BackupManifest: Codable, Equatable, Sendable {
    /// The newest format that this binary reads, and the one that it writes.
    package static let format = 1

    /// The encrypted SQLite snapshot of one range.
    package struct File: Codable, Equatable, Sendable {
        /// 0 is the system range.
        package var range: UInt32
        package var appliedIndex: UInt64
        /// Size of the snapshot before encryption.
        package var bytes: Int
        /// In hex. Makes the file's key unique.
        package var salt: String
        /// Of the encrypted file.
        package var crc32c: UInt32

        package var name: String { Self.name(of: RangeID(rawValue: range)) }
        package var encryptedBytes: Int { Self.encryptedBytes(of: bytes) }

        static let suffix = ".db.enc"

        static func name(of range: RangeID) -> String { "\(range)\(suffix)" }

        static func encryptedBytes(of bytes: Int) -> Int {
            let blocks = (bytes + BackupLimits.blockBytes - 1) / BackupLimits.blockBytes
            return bytes + blocks * BlockCipher.tagBytes
        }
    }

    package var id: BackupID
    package var cluster: ClusterID
    package var clusterName: String
    /// When the backup began. It contains every write that was acknowledged before.
    package var createdMilliseconds: Int64
    package var isScheduled: Bool
    package var featureVersion: Int
    /// Of the gateway's binary.
    package var version: String
    package var incarnation: UInt64
    package var timeline: UInt64
    /// Identifies the key that the backup is encrypted with: one of the key ring, or a value of
    /// `ENCRYPTION_KEY`.
    package var keyID: String
    /// The cluster's wrapped key ring. It also has the keys of all earlier backups.
    package var keyRing: Data?
    /// The data ranges, then the system range.
    package var files: [File] = []
    /// `nil` if the backup holds only the catalogue.
    package var data: BackupData?

    package init(
        id: BackupID, cluster: ClusterID, clusterName: String, createdMilliseconds: Int64,
        isScheduled: Bool, featureVersion: Int, version: String, incarnation: UInt64,
        timeline: UInt64, key: BackupKey
    ) {
        self.id = id
        self.cluster = cluster
        self.clusterName = clusterName
        self.createdMilliseconds = createdMilliseconds
        self.isScheduled = isScheduled
        self.featureVersion = featureVersion
        self.version = version
        self.incarnation = incarnation
        self.timeline = timeline
        keyID = key.id
    }

    /// Size of all snapshots before encryption.
    package var bytes: Int { files.reduce(0) { $0 + $1.bytes } }

    var isWellFormed: Bool {
        let ranges = Set(files.map(\.range))
        return ranges.count == files.count && ranges.contains(RangeID.system.rawValue)
            && (0..<1 << 47).contains(createdMilliseconds) && data?.isWellFormed != false
            && files.allSatisfy {
                (1...BackupLimits.snapshotBytesMax).contains($0.bytes) && Hex.decode($0.salt) != nil
            }
    }
}
