import NodeSettings

/// The parts of a MinIO service's command and variables that no setting holds.
package struct MinIOService: Sendable, Equatable {
    /// `MINIO_KMS_SECRET_KEY`.
    package struct StaticKey: Sendable, Equatable {
        package let name: String
        /// 32 bytes.
        package let bytes: Redacted<[UInt8]>
    }

    /// Holds the node's files on a drive that it shares with MinIO's.
    package static let ownDirectoryName = ".dstorage"

    /// This machine's drives as the service names them: absolute, with ranges expanded.
    package var drives: [String] = []
    package var staticKey: StaticKey?
}
