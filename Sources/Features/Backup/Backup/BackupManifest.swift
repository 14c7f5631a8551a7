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
        /// In hex. Makes the file's key unique. Empty with ``layers``.
        package var salt: String
        /// Of the encrypted file; with ``layers``, of the snapshot.
        package var crc32c: UInt32
        /// `nil` if the snapshot is one file in the backup's directory. Since feature version 5.
        package var layers: Layers?

        package var name: String { Self.name(of: RangeID(rawValue: range)) }
        package var encryptedBytes: Int { Self.encryptedBytes(of: bytes) }

        static let suffix = ".db.enc"

        static func name(of range: RangeID) -> String { "\(range)\(suffix)" }

        static func encryptedBytes(of bytes: Int) -> Int {
            let blocks = (bytes + BackupLimits.blockBytes - 1) / BackupLimits.blockBytes
            return bytes + blocks * BlockCipher.tagBytes
        }
    }

    /// A snapshot that an incremental backup shares with earlier ones.
    package struct Layers: Codable, Equatable, Sendable {
        /// A whole snapshot, then the pages that each later backup has found changed.
        package var chain: [Part]
        /// Of the snapshot's pages, for the next backup to compare with.
        var digests: Part
        /// The coordinator whose replica it is. Another one may have its rows in other pages.
        var source: String
    }

    /// An encrypted file, with the fields of ``File``.
    package struct Part: Codable, Equatable, Sendable {
        /// The one that wrote it.
        var backup: BackupID
        package var bytes: Int
        var salt: String
        var crc32c: UInt32

        var encryptedBytes: Int { File.encryptedBytes(of: bytes) }

        var isWellFormed: Bool {
            (1...BackupLimits.snapshotBytesMax).contains(bytes) && Hex.decode(salt) != nil
        }

        init(_ file: File, of backup: BackupID) {
            (self.backup, bytes, salt, crc32c) = (backup, file.bytes, file.salt, file.crc32c)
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

    package var isIncremental: Bool { files.contains { $0.layers != nil } }

    var isWellFormed: Bool {
        let ranges = Set(files.map(\.range))
        return ranges.count == files.count && ranges.contains(RangeID.system.rawValue)
            && (0..<1 << 47).contains(createdMilliseconds) && data?.isWellFormed != false
            && files.allSatisfy { file in
                Part(file, of: id).isWellFormed
                    && file.layers.map {
                        !$0.chain.isEmpty && ($0.chain + [$0.digests]).allSatisfy(\.isWellFormed)
                    } != false
            }
    }
}
