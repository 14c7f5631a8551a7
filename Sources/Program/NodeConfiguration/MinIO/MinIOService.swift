import AdminAPI
import Core
import Foundation
import NodeSettings

/// The parts of a MinIO service's command and variables that no setting holds.
package struct MinIOService: Sendable, Equatable {
    /// `MINIO_KMS_SECRET_KEY`, or the master key of releases before mid-2021.
    package struct StaticKey: Sendable, Equatable {
        package let name: String
        /// 32 bytes.
        package let bytes: Redacted<[UInt8]>

        init?(_ text: String, isHex: Bool = false) {
            let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2 else { return nil }
            let key =
                isHex ? Hex.decode(parts[1]) : Data(base64Encoded: String(parts[1])).map(Array.init)
            guard let key, key.count == 32 else { return nil }
            (name, bytes) = (String(parts[0]), Redacted(key))
        }
    }

    /// Holds the node's files on a drive that it shares with MinIO's.
    package static let ownDirectoryName = ".dstorage"

    /// Whether the node has MinIO's command, root variables or defaults.
    package var isService = false
    /// The drives of an `all` node as its settings name them: absolute, with ranges expanded.
    package var drives: [String] = []
    /// Whether the node's files are in ``ownDirectoryName`` on each drive.
    package var usesOwnDirectories = false
    /// `REQUIRE_MOUNTS` is off only by default, so that the drives may share a file system.
    package var toleratesSharedFileSystem = false
    package var printsBanner = false
    /// `--no-compat`.
    package var hasRandomETags = false
    /// The secrets and missing certificates that are read only at the start.
    package var startupFiles: [String] = []
    /// The event targets of `MINIO_NOTIFY_`, by name; `nil` for one that is switched off.
    package var targets = Redacted([String: TargetChange?]())
    /// MinIO's `certs/CAs`.
    var authorityDirectory: String?
    /// Of each server in the URLs; empty unless they name several.
    var driveCounts: [Int] = []
    var erasure = ErasureRequest()
    /// The newest first.
    var staticKeys: [StaticKey] = []
    /// `--certs-dir`, if it holds neither a certificate nor a key.
    var emptyCertificateDirectory: String?

    package var staticKey: StaticKey? { staticKeys.first }
    /// 0 unless URLs name several servers.
    package var serverCount: Int { driveCounts.count }

    /// The drive of a data directory, which is the directory itself unless it is hidden on one.
    package static func drive(of path: String) -> String {
        path.hasSuffix("/" + ownDirectoryName)
            ? String(path.dropLast(ownDirectoryName.count + 1)) : path
    }
}
