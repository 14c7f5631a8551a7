extension Setting {
    /// One sentence for `--help` and docs/reference/configuration.md.
    package var summary: String {
        switch self {
        case .nodeType:
            "coordinator, storage, gateway, or all for the three in one process. Required."
        case .nodeID: "The node name, unique among live nodes. Default: the host name."
        case .listenAddress: "Address and port to listen on."
        case .advertiseAddress:
            "Address and port that other nodes connect to. Default: the listen address, or the "
                + "machine's own address if that is 0.0.0.0."
        case .dataPath: "The data directory. It holds the node's identity and all of its state."
        case .dataPaths:
            "Disks for chunks, separated by commas, or a range such as /mnt/disk{1...4}. With "
                + "NODE_TYPE=all, the catalogue starts on the first unless DATA_PATH is set."
        case .requireMounts:
            "Whether each entry of DATA_PATHS must be on its own mounted file system. false "
                + "allows plain directories, for trials."
        case .replicateCatalogue:
            "Whether a single machine with three or more disks adds two catalogue replicas."
        case .storageBackend: "sqlite: segment files with a SQLite index."
        case .replicationFactor: "Copies of each chunk, each on a different storage node."
        case .erasureCoding:
            "How a new cluster stores large chunks: off (copies), auto, or K+M such as 3+2."
        case .discoveryMethod:
            "How coordinators are found: one or more of static (SEED_NODES), dns "
                + "(DISCOVERY_DNS_NAMES), aws, gcp, azure (instances with the tag or label "
                + "dst-cluster=CLUSTER_NAME) and cloud (detect the provider), separated by commas."
        case .seedNodes: "host:port of the coordinators, separated by commas."
        case .discoveryDNSNames:
            "DNS names of the coordinators, separated by commas: host:port for address records, "
                + "or a name that starts with an underscore (_dst._tcp.example.com) for SRV records."
        case .discoveryDNSServer:
            "host:port of a DNS server to query instead of those in /etc/resolv.conf."
        case .discoveryPort: "Port of the nodes that cloud discovery finds."
        case .discoveryAzureClientID:
            "Client ID of the user-assigned identity to use if the VM has several."
        case .lifecycle:
            "Watch for instance termination notices and drain the node: none, aws, gcp, azure or "
                + "cloud (detect the provider)."
        case .launchHook:
            "Name of the Auto Scaling launch hook that the node completes once it is ready and has "
                + "caught up. Needs LIFECYCLE=aws."
        case .terminationHookTimeout:
            "The heartbeat timeout of the Auto Scaling hook dst-terminating, 30s to 2h. A drain "
                + "may last 100 times as long, and at most 48 hours."
        case .capacity:
            "Disk space the node may use: gigabytes (10^9 bytes), a size such as 500GiB or "
                + "1.5TB, or auto to follow the disk. Required for storage nodes, auto by default "
                + "with NODE_TYPE=all or DATA_PATHS, ignored by other roles. With DATA_PATHS, one "
                + "value applies to each disk, or a list has one for each."
        case .zone:
            "Failure domain; copies are spread across zones. auto: read the zone from the cloud's "
                + "metadata service at startup."
        case .clusterName:
            "The name shown by dstnode status, and the value of the dst-cluster tag in cloud "
                + "discovery."
        case .clusterSecret:
            "64 hex digits, the same on all nodes: the root of trust. During a rotation, two "
                + "separated by a comma: the first is used, both are accepted."
        case .joinToken:
            "Lets a storage node or gateway join without CLUSTER_SECRET. Create one with "
                + "`dstnode token create`."
        case .joinTokenSource:
            "A cloud secret, as for `dstnode secret fetch`, that holds the join token. It is read "
                + "again whenever the node is refused. Storage nodes and gateways."
        case .storageTokenTarget:
            "A cloud secret in which the leader keeps a valid join token for storage nodes. "
                + "Coordinators."
        case .gatewayTokenTarget:
            "A cloud secret in which the leader keeps a valid join token for gateways. "
                + "Coordinators."
        case .joinTokenLifetime:
            "Lifetime of the join tokens in those secrets; they are replaced after half of it. "
                + "Coordinators."
        case .bootstrapExpect:
            "Number of new coordinators needed to form a cluster. It must be odd, and more than "
                + "half of the coordinators that are started."
        case .formCluster:
            "Whether new coordinators may form a cluster: auto, never, or a deadline in the form "
                + "YYYY-MM-DDThh:mm:ssZ."
        case .rootAccessKey: "The root access key, with all rights; 3 to 64 characters. Gateways."
        case .rootSecretKey: "The root key's secret, 8 to 256 characters. Gateways."
        case .encryptionKey:
            "64 hex digits, the same on all gateways: encrypts the key ring. During a rotation, "
                + "several separated by commas, the new one first. Required for gateways "
                + "without KMS_VAULT_RING_KEY."
        case .vaultURL:
            "Vault or OpenBao, as https://host:port, for SSE-KMS and KMS_VAULT_RING_KEY. Gateways. "
                + "Default: none."
        case .vaultRingKey:
            "The transit key that wraps the key ring in place of ENCRYPTION_KEY. Default: none."
        case .vaultOldRingKey:
            "A transit key that only decrypts the key ring, during a move away from it."
        case .vaultToken:
            "A Vault token. It is renewed, and its file is read again when it changes."
        case .vaultRoleID:
            "The role ID for an AppRole login to Vault."
        case .vaultSecretID:
            "The secret ID for an AppRole login. Its file is read again for each login."
        case .vaultKubernetesRole:
            "The role for a Kubernetes login to Vault."
        case .vaultJWTFile:
            "The service account token for a Kubernetes login. Default: the pod's own."
        case .vaultAuthMount:
            "The path of Vault's login method. Default: approle or kubernetes."
        case .vaultMount:
            "The path of Vault's transit engine."
        case .vaultNamespace:
            "The Vault namespace. Default: none."
        case .vaultCAFile:
            "PEM certificates to trust for Vault, besides the system's."
        case .vaultCheckInterval:
            "How often a gateway checks Vault, its token and the key ring's transit key; 1s to 1h."
        case .kmsDefaultKey:
            "The transit key for SSE-KMS where neither the request nor the bucket names one. "
                + "Gateways. Default: none."
        case .kmsCacheTTL:
            "How long a gateway caches a key of SSE-KMS, and so how long a revoked key still "
                + "works; 0s to 1h."
        case .s3Region:
            "Region that clients must sign for. Default: any region is accepted, and buckets "
                + "report us-east-1."
        case .s3Domain: "Domain of virtual-hosted-style requests (bucket.DOMAIN). Default: none."
        case .websiteDomain:
            "Domain of static websites (bucket.DOMAIN); it must differ from S3_DOMAIN. Default: "
                + "none, and no website is served."
        case .defaultBuckets:
            "Buckets that a gateway creates before it is ready, such as uploads,assets:public. "
                + "Anyone can download from a public one. Default: none."
        case .provisionFile:
            "YAML file of buckets, users and keys that a gateway applies before it is ready. "
                + "Default: none."
        case .gatewayMemory:
            "A gateway's memory budget for requests: at least 96MiB, and at most half of the "
                + "node's memory. A large upload or download takes 3 MiB; with erasure coding "
                + "3+2, an upload takes 5.5 MiB and a download up to 10 MiB. Requests over the "
                + "budget wait briefly, then get SlowDown."
        case .metadataRanges:
            "Number of ranges that a new cluster splits its object index into, 1 to 64."
        case .repairDelay:
            "How long a node may be down before it is marked lost and its copies are rebuilt on "
                + "other nodes. A new value applies once all live coordinators have it."
        case .repairRate:
            "Bytes per second that a storage node may copy for repair and rebalancing. It takes "
                + "less while clients are waiting. The disks of a process share it. Storage nodes."
        case .scrubInterval:
            "How often every copy is read and verified; off leaves it to dstnode scrub start. "
                + "Storage nodes."
        case .scrubRate:
            "Bytes per second that the scrub may read. Storage nodes."
        case .fsckInterval:
            "How often the catalogue is compared with the storage nodes, and its replicas with "
                + "each other; off leaves it to dstnode fsck and to reported damage. Coordinators."
        case .inlineLimit:
            "Objects up to this size are stored in the catalogue, on the coordinators; 0 to "
                + "8KiB. Gateways."
        case .garbageGrace: "How long the chunks of deleted objects are kept."
        case .sweepAge:
            "How long unreferenced chunks are kept. An upload of an object or a part that takes "
                + "longer is refused. Set the same value on all coordinators and storage nodes."
        case .staleUploadsExpiry:
            "How long an idle, incomplete multipart upload is kept; off keeps it forever. "
                + "Coordinators."
        case .lifecycleDay:
            "The length of a day in the lifecycle rules of buckets, 1s to 24h. Shorten it only for "
                + "tests: objects then expire early. Coordinators."
        case .lifecycleRate:
            "Versions and uploads that one coordinator deletes per second by lifecycle rules, at "
                + "most. It examines at most five times as many. Coordinators."
        case .upgradeFinalizeAfter:
            "How long all nodes must run a new release before its features become active and the "
                + "previous release can no longer be put back; off waits for dstnode upgrade "
                + "finalize. Coordinators."
        case .backupTarget:
            "Where scheduled backups go: a directory, s3://BUCKET/PREFIX, "
                + "gs://BUCKET/PREFIX or https://ACCOUNT.blob.core.windows.net/CONTAINER/PREFIX. "
                + "Without it, none are scheduled. Gateways."
        case .backupInterval: "Time between scheduled backups."
        case .backupKeep:
            "Number of scheduled backups to keep, 1 to 500. Deleted objects take up space until "
                + "the backups from before their deletion are pruned."
        case .backupWithData:
            "Whether scheduled backups also copy the chunks, so that they survive the loss of "
                + "every disk. The target then needs space for all objects."
        case .backupRate:
            "The most bytes per second that a gateway writes to BACKUP_TARGET, such as 50MiB. "
                + "Default: no limit."
        case .backupS3Endpoint:
            "URL of the S3 service that holds the backups. Without it and the keys, Amazon S3 is "
                + "used with the instance's role."
        case .backupS3Region:
            "Region of the backup bucket. Default: us-east-1 with BACKUP_S3_ENDPOINT, else the "
                + "instance's region."
        case .backupS3AccessKey: "Access key for BACKUP_S3_ENDPOINT."
        case .backupS3SecretKey: "Secret key for BACKUP_S3_ENDPOINT."
        case .backupS3CAFile:
            "PEM certificates to trust for the backup store, besides the system's."
        case .tlsCertFile:
            "PEM file with the certificate chain for HTTPS on the node's port. It is reloaded when it "
                + "changes. Gateways."
        case .tlsKeyFile: "PEM file with the private key of TLS_CERT_FILE. Gateways."
        case .tlsRequired:
            "true refuses S3 and admin requests that did not come over HTTPS. Gateways."
        case .tlsCAFile:
            "PEM file with the certificates of a private CA that dstnode's commands trust."
        case .trustedProxies:
            "Addresses or CIDR ranges, separated by commas, of the proxies whose X-Forwarded-For "
                + "and X-Forwarded-Proto headers are believed. Gateways."
        case .signatureV2:
            "true accepts Signature Version 2 in the Authorization header, which covers neither the "
                + "body nor all parameters. Gateways."
        case .customerKeysOverHTTP:
            "true accepts customer-provided encryption keys (SSE-C) in requests that did not come "
                + "over HTTPS. Gateways."
        case .consoleAddress:
            "A second host:port of a node with all roles, where / redirects to the console. It "
                + "also serves the S3 and admin APIs, which the console calls. Default: none."
        case .console:
            "false turns off the web console at /-/console/, and the sandbox that keeps stored "
                + "pages from running on its origin. Gateways."
        case .metricsToken: "Bearer token that /metrics requires. Default: /metrics is open."
        case .auditLog:
            "Where the audit log goes: stdout, off, the absolute path of a file, or an http:// or "
                + "https:// URL that receives batches. Gateways."
        case .auditReads: "true also audits successful reads and listings."
        case .auditOverflow:
            "What happens when the audit buffer is full: drop discards and counts new records; block "
                + "holds requests back, then answers SlowDown."
        case .auditBuffer: "Memory for audit records that the sink has not taken yet."
        case .auditRotateSize: "Size at which the audit file is rotated."
        case .auditRotateKeep: "Number of rotated audit files to keep."
        case .auditToken: "Bearer token for the HTTP endpoint of AUDIT_LOG."
        case .logLevel: "trace, debug, info, notice, warning (or warn), error or critical."
        case .logFormat:
            "text, json, or auto: text on a terminal and in the journal, JSON otherwise."
        }
    }
}
