import Core

/// The keys that encrypt the secrets of access keys in the catalogue. They are derived from
/// `CLUSTER_SECRET`, so that a gateway can be given them without that secret.
package enum AccessKeyEncryption {
    /// - Parameter clusterSecrets: `CLUSTER_SECRET`, the current one first, one or two.
    /// - Returns: One key of 32 bytes each.
    package static func keys(of clusterSecrets: [[UInt8]]) -> [[UInt8]] {
        clusterSecrets.map { HMACSHA256.derive(from: $0, info: "dst access keys v1") }
    }
}
