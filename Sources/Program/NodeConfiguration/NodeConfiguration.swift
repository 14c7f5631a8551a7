import Core
import Foundation
import NodeSettings
import Provisioning
import Vault

/// The settings of one node. They are read once, validated as a whole, and passed on as a value.
package struct NodeConfiguration: Sendable, Equatable {
    /// When a blank coordinator may take part in forming a new cluster.
    package enum Formation: Sendable, Equatable {
        case auto, never
        case until(WallTime)
    }

    /// The typed settings. The other properties need more than a format to be read.
    package var settings: NodeSettings
    /// For `NODE_TYPE=all` this is the gateway, until ``configuration(of:)`` selects a role.
    package var role: NodeRole
    /// `NODE_TYPE=all`: this process runs all three roles.
    package var isAllInOne: Bool
    /// The node name (`NODE_ID`), for operators. The identity is the UUID in the data directory.
    package var nodeName: String
    package var advertiseAddress: HostPort
    package var dataPath: String
    package var disks: DiskSettings
    /// With `DATA_PATHS`, the process's `NODE_ID`, which all its nodes report. Otherwise empty.
    package var machine = ""
    /// The secrets that an `all` node has read from its own files or has generated, with when
    /// they were written.
    package var storedSecrets: [Setting: Date] = [:]
    /// Stored secrets that are to be discarded, because no cluster has accepted them.
    package var provisionalSecrets: Set<Setting> = []
    /// The entry of `DATA_PATHS` whose file system holds ``dataPath``, once known. May be empty.
    package var disk = ""
    /// `nil` unless it is set.
    package var erasureCoding: ErasureSetting?
    package var seeds: [HostPort]
    /// Storage nodes: bytes the node may fill. 0 for other roles.
    /// `nil`: it follows the disk.
    package var capacityBytes: Int?
    /// One or two of 32 bytes; the first is used, both are accepted.
    package var clusterSecrets: [Redacted<[UInt8]>]
    package var formation: Formation
    /// Gateways; `nil` where none is given.
    package var rootKey: RootKey?
    /// Key-encryption keys of 32 bytes. The first encrypts, and all decrypt. Empty unless the node
    /// is a gateway.
    package var encryptionKeys: [Redacted<[UInt8]>]
    /// `nil` without `KMS_VAULT_URL`.
    package var vault: VaultSettings?
    package var backup: BackupSettings
    package var http: HTTPSettings
    package var auditDestination: AuditDestination
    /// `DEFAULT_BUCKETS` and `PROVISION_FILE`.
    package var provisioning: Redacted<ProvisionSpec>
    package var discovery: Discovery
    package var tokenStore: TokenStoreSettings
    package var minio = MinIOService()
    /// Mistakes that do not stop an existing node, for `dstnode status`.
    package var problems: [String] = []
    /// What `dstnode status` shows without counting it as a problem.
    package var notes: [String] = []

    package var listenAddress: HostPort { settings[.node.listenAddress] }
    package var clusterName: String { settings[.node.clusterName] }
    package var joinToken: Redacted<JoinToken>? { settings[.node.joinToken] }
    package var replicationFactor: Int { settings[.node.replicationFactor] }
    package var bootstrapExpect: Int { settings[.node.bootstrapExpect] }
    package var zone: String {
        get { settings[.node.zone] }
        set { settings[.node.zone] = newValue }
    }

    /// A source of coordinators' addresses, as listed in `DISCOVERY_METHOD`.
    package enum DiscoveryMethod: String, Sendable, CaseIterable {
        case `static`, dns, aws, gcp, azure, cloud

        /// Finds machines by the cluster's name.
        package var isCloud: Bool { self != .static && self != .dns }
    }

    /// How coordinators are found.
    package struct Discovery: Sendable, Equatable {
        /// In order, each once; not empty.
        package var methods: [DiscoveryMethod]
        /// As written: `host:port`, or a name that starts with an underscore.
        package var dnsNames: [String]
        package var dnsServer: HostPort?
        package var port: Int
        package var azureClientID: String?
    }

    /// Whether the node has a key to encrypt the key ring with.
    package var canWrapKeyRing: Bool { !encryptionKeys.isEmpty || vault?.ringKey != nil }

    /// `ZONE=auto`: the zone has yet to be read from the cloud's metadata service.
    package var isZoneAutomatic: Bool { zone == Self.automaticZone }
    package static let automaticZone = "auto"

    package struct RootKey: Sendable, Equatable {
        package let accessKey: String
        package let secretKey: Redacted<String>

        package init(accessKey: String, secretKey: Redacted<String>) {
            self.accessKey = accessKey
            self.secretKey = secretKey
        }
    }
}
