import Core
import NodeSettings

/// Checks that concern more than the form of one value.
extension NodeConfiguration {
    static func checkBackend(_ reader: inout SettingReader) {
        guard let text = reader.text(.node.storageBackend) else { return }
        switch text.lowercased() {
        case "sqlite": break
        case "sled":
            reader.warn(
                .node.storageBackend, "'sled' is an alias of sqlite",
                "use sqlite")
        default:
            reader.refuse(.node.storageBackend, "'\(text)' is not a valid value", "use sqlite")
        }
    }

    /// Checks the settings that the role requires, and those that conflict.
    func check(_ role: NodeRole, _ reader: inout SettingReader) {
        checkTrust(isAllInOne ? .coordinator : role, &reader)
        checkDiscovery(isAllInOne ? .coordinator : role, &reader)
        checkDirectoryLayout(&reader)
        if settings[.node.launchHook] != nil, settings[.node.lifecycle] != .aws {
            reader.refuse(.node.launchHook, "needs LIFECYCLE=aws", "set that, or remove the hook")
        }
        if role == .storage {
            reader.reportMissing(
                .node.capacity, "is not set, but a storage node needs it",
                "set it to the gigabytes that this node may use, or to auto")
        }
        if role == .gateway, reader.values[.keys.vaultRingKey] == nil {
            reader.reportMissing(
                .keys.encryptionKey, "is not set, but a gateway needs it",
                "use 64 hex digits, the same on all gateways; `openssl rand -hex 32` generates them"
            )
        }
        if role == .gateway {
            let hasRootKey =
                (reader.values[.keys.rootAccessKey] ?? reader.values[.keys.rootSecretKey]) != nil
            if !hasRootKey, isStandalone {
                reader.reportMissing(
                    .keys.rootAccessKey, "is not set, so no client could use this node",
                    "set ROOT_ACCESS_KEY and ROOT_SECRET_KEY")
            } else if !hasRootKey {
                reader.warn(
                    .keys.rootAccessKey,
                    "is not set, so this gateway has no root key: only IAM users and roles with "
                        + "admin rights can use its admin API",
                    "unless the cluster has such an administrator, set ROOT_ACCESS_KEY and "
                        + "ROOT_SECRET_KEY")
            }
        }
        if replicationFactor == 1, !isStandalone {
            reader.warn(
                .node.replicationFactor, "with one copy, a failed disk loses data",
                "use 3 unless the data can be recreated")
        }
        checkErasureCoding(&reader)
        checkTimes(&reader)
    }

    private func checkTimes(_ reader: inout SettingReader) {
        if settings[.data.garbageGrace] < .seconds(60) {
            reader.warn(
                .data.garbageGrace,
                "a download longer than this breaks when its object is overwritten",
                "use 1m or more unless this is a test")
        }
        if settings[.data.sweepAge] < .seconds(3600) {
            reader.warn(
                .data.sweepAge,
                "an upload that takes longer than this is refused when it completes",
                "use 1h or more unless this is a test")
        }
        if let expiry = settings[.data.staleUploadsExpiry], expiry < .seconds(86400) {
            reader.warn(
                .data.staleUploadsExpiry,
                "a multipart upload that pauses for longer than this is aborted",
                "use 1d or more unless this is a test")
        }
        if settings[.data.lifecycleDay] < .seconds(86400) {
            reader.warn(
                .data.lifecycleDay, "lifecycle rules delete objects earlier than they say",
                "use 24h unless this is a test")
        }
    }

    private func checkTrust(_ role: NodeRole, _ reader: inout SettingReader) {
        let hasToken = reader.text(.node.joinToken) != nil
        if joinToken != nil, role == .coordinator {
            reader.refuse(
                .node.joinToken, "a coordinator cannot join with a token",
                "remove it and set CLUSTER_SECRET or CLUSTER_SECRET_FILE")
        }
        if reader.values[.node.joinTokenSource] != nil, role != .coordinator {
            if hasToken || !clusterSecrets.isEmpty {
                reader.refuse(
                    .node.joinTokenSource,
                    "conflicts with \(hasToken ? "JOIN_TOKEN" : "CLUSTER_SECRET")",
                    "remove one of the two")
            }
            return
        }
        if hasToken, role != .coordinator {
            if !clusterSecrets.isEmpty {
                reader.refuse(
                    .node.joinToken, "conflicts with CLUSTER_SECRET",
                    "remove one of the two; a node with a token needs no secret")
            }
            if let joinToken, joinToken.value.role != role {
                reader.refuse(
                    .node.joinToken, "is for \(joinToken.value.role.rawValue) nodes",
                    "create one with `dstnode token create --role \(role.rawValue)`")
            }
            return
        }
        let other =
            role == .coordinator ? "" : ", or set JOIN_TOKEN (`dstnode token create` prints one)"
        reader.reportMissing(
            .node.clusterSecret, "is not set, but a \(role.rawValue) node needs it",
            "use 64 hex digits, the same on all nodes; `openssl rand -hex 32` generates them\(other)"
        )
    }
}
