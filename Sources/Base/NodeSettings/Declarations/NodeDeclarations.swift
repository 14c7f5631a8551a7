import Core

/// A node's identity, addresses and disks, and how it finds and joins its cluster.
package struct NodeDeclarations: Sendable {
    /// The cloud that announces the termination of this machine.
    package enum Lifecycle: String, Sendable, CaseIterable { case none, aws, gcp, azure, cloud }
    package enum DefaultsProfile: String, Sendable, CaseIterable { case standard, minio }

    package let type = Setting(
        "NODE_TYPE", "coordinator, storage, gateway, or all for the three in one process. Required."
    )
    package let defaultsProfile = TypedSetting<DefaultsProfile>(
        "DEFAULTS_PROFILE", .choice(), default: "standard",
        "minio gives a node with all roles MinIO's defaults: requests from any origin, erasure "
            + "coding on several drives or nodes, and drives that share a file system. Gateways "
            + "accept the lenient requests of MinIO's clients.")
    package let id = Setting(
        "NODE_ID", "The node name, unique among live nodes. Default: the host name.")
    package let listenAddress = TypedSetting<HostPort>(
        "LISTEN_ADDRESS", .address(defaultPort: nil), default: "0.0.0.0:9000", shortFlag: "address",
        "Address and port to listen on.")
    package let advertiseAddress = Setting(
        "ADVERTISE_ADDRESS",
        "Address and port that other nodes connect to. Default: the listen address, or the "
            + "machine's own address if that is 0.0.0.0.")
    package let dataPath = Setting(
        "DATA_PATH", default: "/var/lib/dstorage",
        "The data directory. It holds the node's identity and all of its state.")
    package let dataPaths = Setting(
        "DATA_PATHS", traits: [.list, .repeatedFlag],
        "Disks for chunks, separated by commas, or a range such as /mnt/disk{1...4}. With "
            + "NODE_TYPE=all, the catalogue starts on the first unless DATA_PATH is set.")
    package let requireMounts = TypedSetting<Bool>(
        "REQUIRE_MOUNTS", .boolean, default: "true",
        "Whether each entry of DATA_PATHS must be on its own mounted file system. false allows "
            + "plain directories, for trials.")
    package let replicateCatalogue = TypedSetting<Bool>(
        "REPLICATE_CATALOGUE", .boolean, default: "true",
        "Whether a single machine with three or more disks adds two catalogue replicas.")
    package let storageBackend = Setting(
        "STORAGE_BACKEND", default: "sqlite", "sqlite: segment files with a SQLite index.")
    package let replicationFactor = TypedSetting<Int>(
        "REPLICATION_FACTOR", .integer(1...Limits.replicationFactorMax), default: "3",
        shortFlag: "replication", "Copies of each chunk, each on a different storage node.")
    package let erasureCoding = Setting(
        "ERASURE_CODING", default: "off",
        "How a new cluster stores large chunks: off (copies), auto, or K+M such as 3+2.")
    package let discoveryMethod = Setting(
        "DISCOVERY_METHOD", default: "static", traits: [.list], shortFlag: "discovery",
        "How coordinators are found: one or more of static (SEED_NODES), dns "
            + "(DISCOVERY_DNS_NAMES), aws, gcp, azure (instances with the tag or label "
            + "dst-cluster=CLUSTER_NAME) and cloud (detect the provider), separated by commas.")
    package let seedNodes = Setting(
        "SEED_NODES", traits: [.list], shortFlag: "seeds",
        "host:port of the coordinators, separated by commas.")
    package let discoveryDNSNames = Setting(
        "DISCOVERY_DNS_NAMES", traits: [.list],
        "DNS names of the coordinators, separated by commas: host:port for address records, or a "
            + "name that starts with an underscore (_dst._tcp.example.com) for SRV records.")
    package let discoveryDNSServer = TypedSetting<HostPort?>(
        "DISCOVERY_DNS_SERVER", .address(defaultPort: 53),
        "host:port of a DNS server to query instead of those in /etc/resolv.conf.")
    package let discoveryPort = TypedSetting<Int>(
        "DISCOVERY_PORT", .integer(1...65535), default: "9000",
        "Port of the nodes that cloud discovery finds.")
    package let discoveryAzureClientID = TypedSetting<String?>(
        "DISCOVERY_AZURE_CLIENT_ID", .simpleName,
        "Client ID of the user-assigned identity to use if the VM has several.")
    package let lifecycle = TypedSetting<Lifecycle>(
        "LIFECYCLE", .choice(), default: "none",
        "Watch for instance termination notices and drain the node: none, aws, gcp, azure or "
            + "cloud (detect the provider).")
    package let launchHook = TypedSetting<String?>(
        "LAUNCH_HOOK", .simpleName,
        "Name of the Auto Scaling launch hook that the node completes once it is ready and has "
            + "caught up. Needs LIFECYCLE=aws.")
    package let terminationHookTimeout = TypedSetting<Duration>(
        "TERMINATION_HOOK_TIMEOUT", .duration(from: .seconds(30), to: .seconds(7200)),
        default: "14m",
        "The heartbeat timeout of the Auto Scaling hook dst-terminating, 30s to 2h. A drain may "
            + "last 100 times as long, and at most 48 hours.")
    package let capacity = Setting(
        "CAPACITY_GB", traits: [.list], shortFlag: "capacity",
        "Disk space the node may use: gigabytes (10^9 bytes), a size such as 500GiB or 1.5TB, or "
            + "auto to follow the disk. Required for storage nodes, auto by default with "
            + "NODE_TYPE=all or DATA_PATHS, ignored by other roles. With DATA_PATHS, one value "
            + "applies to each disk, or a list has one for each.")
    package let zone = TypedSetting<String>(
        "ZONE", .simpleName, default: "default",
        "Failure domain; copies are spread across zones. auto: read the zone from the cloud's "
            + "metadata service at startup.")
    package let clusterName = TypedSetting<String>(
        "CLUSTER_NAME", .simpleName, default: "dstorage",
        "The name shown by dstnode status, and the value of the dst-cluster tag in cloud "
            + "discovery.")
    package let clusterSecret = Setting(
        "CLUSTER_SECRET", traits: [.secret, .list],
        "64 hex digits, the same on all nodes: the root of trust. During a rotation, two "
            + "separated by a comma: the first is used, both are accepted.")
    package let joinToken = TypedSetting<Redacted<JoinToken>?>(
        "JOIN_TOKEN", .joinToken, traits: [.secret],
        "Lets a storage node or gateway join without CLUSTER_SECRET. Create one with `dstnode "
            + "token create`.")
    package let joinTokenSource = Setting(
        "JOIN_TOKEN_SOURCE", roles: [.storage, .gateway],
        "A cloud secret, as for `dstnode secret fetch`, that holds the join token. It is read "
            + "again whenever the node is refused.")
    package let storageTokenTarget = Setting(
        "STORAGE_TOKEN_TARGET", roles: [.coordinator],
        "A cloud secret in which the leader keeps a valid join token for storage nodes.")
    package let gatewayTokenTarget = Setting(
        "GATEWAY_TOKEN_TARGET", roles: [.coordinator],
        "A cloud secret in which the leader keeps a valid join token for gateways.")
    package let joinTokenLifetime = TypedSetting<Duration>(
        "JOIN_TOKEN_LIFETIME", .duration(from: .seconds(10), to: .days(365)), default: "30d",
        roles: [.coordinator],
        "Lifetime of the join tokens in those secrets; they are replaced after half of it.")
    package let bootstrapExpect = TypedSetting<Int>(
        "BOOTSTRAP_EXPECT", .coordinatorCount, default: "3",
        "Number of new coordinators needed to form a cluster. It must be odd, and more than half "
            + "of the coordinators that are started.")
    package let formCluster = Setting(
        "FORM_CLUSTER", default: "auto",
        "Whether new coordinators may form a cluster: auto, never, or a deadline in the form "
            + "YYYY-MM-DDThh:mm:ssZ.")
}

extension SettingFormat<Int> {
    fileprivate static let coordinatorCount = Self { text, _ in
        if let count = Int(text), (1...7).contains(count), count % 2 == 1 { return .valid(count) }
        return .invalid(
            "'\(text)' is not an odd number from 1 to 7",
            "use 3 (or 5): an even number of coordinators adds no fault tolerance")
    }
}

extension SettingFormat<Redacted<JoinToken>> {
    fileprivate static let joinToken = Self { text, _ in
        if let token = JoinToken(text) { return .valid(Redacted(token)) }
        return .invalid(
            "is not a join token",
            "use the output of `dstnode token create`: dst1.ROLE. and three parts of hex digits")
    }
}
