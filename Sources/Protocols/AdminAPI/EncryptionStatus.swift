import Foundation

package struct EncryptionRoutes: Sendable {
    package let show = AdminRoute<NoBody, EncryptionStatus>(
        "GET /encryption", .getEncryption, "Show the ids of the encryption keys", .withWrongKey)
    package let adopt = AdminRoute<NoBody, EncryptionStatus>(
        "POST /encryption/adopt", .administer, "Make the gateway's first key the only one",
        .withWrongKey)
    package let exportRing = AdminRoute<NoBody, ExportedKeyRing>(
        "GET /encryption/ring", .administer, "Export the encrypted key ring", .duringOutage)
}

/// The encryption keys of the cluster and of the gateway that answers. A key's id is the first 16
/// hex digits of its SHA-256.
package struct EncryptionStatus: Codable, Sendable, Equatable {
    package struct Ring: Codable, Sendable, Equatable {
        /// How many key-encryption keys it holds.
        package var keys: Int
        /// Rotations no longer generate a new key.
        package var isFull: Bool
        /// The key that encrypts new data keys.
        package var activeKey: String?
        /// Only the gateway's first value decrypts the ring, and the newest key is active.
        package var isRotationComplete: Bool
        package var rotatedMilliseconds: Int64?
        /// The gateway's values that it no longer needs.
        package var removableKeys: [String]
        /// Values that decrypt an earlier ring, which no gateway could merge.
        package var missingKeys: [String]

        package init(
            keys: Int, isFull: Bool, activeKey: String?, isRotationComplete: Bool,
            rotatedMilliseconds: Int64?, removableKeys: [String], missingKeys: [String]
        ) {
            self.keys = keys
            self.isFull = isFull
            self.activeKey = activeKey
            self.isRotationComplete = isRotationComplete
            self.rotatedMilliseconds = rotatedMilliseconds
            self.removableKeys = removableKeys
            self.missingKeys = missingKeys
        }
    }

    /// One of the cluster's keys that Vault decrypts.
    package struct TransitKey: Codable, Sendable, Equatable {
        package var id: String
        package var name: String
        package var version: Int

        package init(id: String, name: String, version: Int) {
            self.id = id
            self.name = name
            self.version = version
        }
    }

    package struct VaultServer: Codable, Sendable, Equatable {
        package var url: String
        package var problem: String?

        package init(url: String, problem: String?) {
            self.url = url
            self.problem = problem
        }
    }

    /// The values that decrypt the key ring, the newest first. Every gateway needs one of them.
    package var clusterKeys: [String]
    /// The gateway's `ENCRYPTION_KEY`, in the order of the setting, and its values from Vault.
    package var gatewayKeys: [String]
    /// The oldest of the gateway's values that is in use; `nil` if it serves no requests.
    package var activeKey: String?
    /// Why the gateway serves no requests.
    package var problem: String?
    /// `nil` until the cluster has a key ring.
    package var ring: Ring?
    /// The newest first; `nil` if there is none.
    package var transitKeys: [TransitKey]?
    /// `nil` without `KMS_VAULT_URL`.
    package var vault: VaultServer?

    package init(
        clusterKeys: [String], gatewayKeys: [String], activeKey: String?, problem: String?
    ) {
        self.clusterKeys = clusterKeys
        self.gatewayKeys = gatewayKeys
        self.activeKey = activeKey
        self.problem = problem
    }
}

/// The wrapped key ring, which is of no use without its `ENCRYPTION_KEY` or transit key.
package struct ExportedKeyRing: Codable, Sendable, Equatable {
    /// The content of a key ring file; base64 in JSON.
    package var file: Data

    package init(_ file: [UInt8]) { self.file = Data(file) }
}
