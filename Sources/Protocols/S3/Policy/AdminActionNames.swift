/// The `admin:` names that a policy may use: those of ``AdminAction``, and MinIO's.
package enum AdminActionNames {
    /// The actions that a value of `Action` or `NotAction` stands for.
    ///
    /// - Parameter withholds: It is in a `Deny`, or an exception to an `Allow`.
    /// - Returns: `nil` if it matches no known name.
    static func matching(_ text: String, withholds: Bool) -> [AdminAction]? {
        let pattern = Wildcard(text.lowercased())
        var actions = AdminAction.allCases.filter { pattern.matches(lowercased: $0.name) }
        if withholds || !pattern.hasWildcards {
            for (action, names) in counterparts + (withholds ? widerCounterparts : [])
            where names.contains(where: { pattern.matches(lowercased: "admin:" + $0) }) {
                actions.append(action)
            }
        }
        return actions.isEmpty && !minio.contains(where: pattern.matches(lowercased:))
            ? nil : actions
    }

    private static let counterparts: [(AdminAction, [String])] = [
        (.getStatus, ["ServerInfo", "StorageInfo"]), (.listBuckets, ["DataUsageInfo"]),
        (.getEncryption, ["KMSKeyStatus"]), (.listIdentities, ["ListUsers"]),
        (.startScrub, ["Heal"]), (.drainNode, ["Decommission"]), (.disableAccess, ["DisableUser"]),
    ]

    /// These actions cover more than MinIO's do, so MinIO's names only withhold them.
    private static let widerCounterparts: [(AdminAction, [String])] = [
        (
            .administer,
            [
                "ConfigUpdate", "CreateUser", "DeleteUser", "EnableUser", "CreateServiceAccount",
                "UpdateServiceAccount", "RemoveServiceAccount", "AddUserToGroup",
                "RemoveUserFromGroup",
                "CreatePolicy", "DeletePolicy", "AttachUserOrGroupPolicy",
                "UpdatePolicyAssociation", "SetBucketTarget",
            ]
        ),
        (
            .listIdentities,
            [
                "GetUser", "GetGroup", "GetPolicy", "ListGroups", "ListUserPolicies",
                "ListServiceAccounts",
            ]
        ),
        (.listBuckets, ["GetBucketQuota"]),
    ]

    package static let minio = """
        AddUserToGroup AttachUserOrGroupPolicy BandwidthMonitor CancelBatchJob ClusterInfo
        ConfigUpdate ConsoleLog CreatePolicy CreateServiceAccount CreateUser DataUsageInfo
        Decommission DeletePolicy DeleteUser DeltaSharing DeltaSharingCreateShare
        DeltaSharingCreateToken DeltaSharingDeleteShare DeltaSharingDeleteToken DeltaSharingGetShare
        DeltaSharingListShares DeltaSharingListTokens DeltaSharingUpdateShare DescribeBatchJob
        DisableGroup DisableUser DriveInfo DriveList EnableGroup EnableUser ExportBucketMetadata
        ExportIAM ForceUnlock GenerateBatchJob GetBucketQuota GetBucketTarget GetGroup GetPolicy
        GetUser Heal ImportBucketMetadata ImportIAM InspectData InventoryControl KMSCreateKey
        KMSKeyStatus LicenseInfo ListBatchJobs ListGroups ListServiceAccounts ListTemporaryAccounts
        ListTier ListUserPolicies ListUsers NodeInfo NodeList OBDInfo PoolInfo PoolList Profiling
        Prometheus Rebalance RemoveServiceAccount RemoveUserFromGroup ReplicationDiff ServerInfo
        ServerTrace ServerUpdate ServiceCordon ServiceFreeze ServiceRestart ServiceStop
        SetBucketQuota SetBucketTarget SetInfo SetTier SiteReplicationAdd SiteReplicationDisable
        SiteReplicationInfo SiteReplicationOperation SiteReplicationRemove SiteReplicationResync
        StartBatchJob StorageInfo TopLocksInfo UpdatePolicyAssociation UpdateServiceAccount
        """.split(whereSeparator: \.isWhitespace).map { "admin:\($0)" }
}
