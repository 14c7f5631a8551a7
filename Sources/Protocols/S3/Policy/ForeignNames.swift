import Core

/// Names in policies that were written for AWS or MinIO. Knowing them tells a feature that does not
/// exist here, which is accepted, from a misspelling, which is refused.
enum ForeignNames {
    /// Whether the name is `SERVICE:NAME` for a service other than S3, such as `kms:Decrypt`.
    static func isOfAnotherService(_ name: String) -> Bool {
        let parts = name.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        return parts.count == 2 && !parts[1].isEmpty && isAnotherService(parts[0].lowercased())
    }

    /// A prefix that is one edit from `s3` or `aws` is a misspelling. `aps` is a real service.
    private static func isAnotherService(_ prefix: String) -> Bool {
        guard (1...64).contains(prefix.utf8.count),
            prefix.utf8.allSatisfy(PercentCoding.isUnreserved)
        else { return false }
        return prefix == "aps"
            || ["s3", "aws"].allSatisfy {
                Suggestion.distance(Array(prefix.utf8), Array($0.utf8)) > 1
            }
    }

    /// Whether a value of `Action` names an S3 action of AWS or MinIO.
    static func matchesAction(_ pattern: String) -> Bool {
        let wildcard = Wildcard(pattern.lowercased())
        var budget = MatchBudget()
        return lowercaseActions.contains { wildcard.matches($0, budget: &budget) }
    }

    /// Whether the ARN names something other than a bucket or an object.
    static func isResource(_ arn: String) -> Bool {
        let parts = arn.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
        guard parts.count >= 4, parts[0] == "arn" else { return false }
        if isAnotherService(parts[2].lowercased()) { return true }
        let kinds = ["accesspoint/", "access-grants/", "async-request/", "job/", "storage-lens"]
        return parts.count == 6 && parts[2] == "s3" && kinds.contains { parts[5].hasPrefix($0) }
    }

    /// Whether the ARN names a role, a federated user or a CloudFront identity.
    static func isPrincipal(_ arn: String) -> Bool {
        let parts = arn.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 6, parts[0] == "arn", !arn.contains("*") else { return false }
        return ["role/", "federated-user/", "user/CloudFront "].contains { parts[5].hasPrefix($0) }
    }

    /// Whether it is a ``ConditionKey/foreign``.
    static func isConditionKey(_ name: String) -> Bool {
        let name = name.lowercased()
        // The provider in `PROVIDER:CLAIM` may have a path, or be an IPv6 address.
        let host = String(name.prefix { $0 != "/" && $0 != ":" })
        let isClaim =
            name.dropLast().contains(":")
            && (isAnotherService(host) || host.hasPrefix("[") || host.contains("."))
        return isClaim
            || lowercaseKeys.contains {
                $0.hasSuffix("/") ? name.hasPrefix($0) && name != $0 : name == $0
            }
    }

    // MARK: Suggestions

    /// `; did you mean s3:GetObject?`, or empty.
    static func suggestion(forAction name: String) -> String {
        if let action = operations[name.lowercased()] { return "; did you mean \(action.name)?" }
        return suggestion(for: name, among: PolicyAction.allCases.map(\.name) + actions)
    }

    static func suggestion(forConditionKey name: String) -> String {
        let known = ConditionKey.named.map { $0.rawValue + ($0.takesTag ? "/" : "") } + keys
        let stem = name.firstIndex(of: "/").map { "\(name[...$0])KEY" } ?? name
        return suggestion(for: stem, among: known.map { $0.hasSuffix("/") ? $0 + "KEY" : $0 })
    }

    static func suggestion(for name: String, among known: [String]) -> String {
        guard name.utf8.count <= 100,
            let nearest = Suggestion.nearest(
                to: name.lowercased(), among: known.map { $0.lowercased() }),
            let meant = known.first(where: { $0.lowercased() == nearest })
        else { return "" }
        return "; did you mean \(meant)?"
    }

    /// Operations that are mistaken for actions.
    private static let operations: [String: PolicyAction] = [
        "s3:headobject": .getObject, "s3:copyobject": .putObject, "s3:uploadpart": .putObject,
        "s3:createmultipartupload": .putObject, "s3:completemultipartupload": .putObject,
        "s3:listobjects": .listBucket, "s3:listobjectsv2": .listBucket,
        "s3:listobjectversions": .listBucketVersions, "s3:listbuckets": .listAllMyBuckets,
        "s3:listmultipartuploads": .listBucketMultipartUploads,
        "s3:listparts": .listMultipartUploadParts,
    ]

    // MARK: Tables

    private static let actions = words(awsActions + " " + minioActions).map { "s3:" + $0 }
    private static let lowercaseActions = actions.map { Array($0.lowercased().utf8) }
    private static let keys = words(absentKeys)
    private static let lowercaseKeys = keys.map { $0.lowercased() }

    private static func words(_ text: String) -> [String] {
        text.split(whereSeparator: \.isWhitespace).map(String.init)
    }

    /// Service Authorization Reference, "Actions defined by Amazon S3", without those of feature
    /// version 3. A name stays here when it becomes a ``PolicyAction``.
    private static let awsActions = """
        AllowVendedLogDeliveryForResource AssociateAccessGrantsIdentityCenter CreateAccessGrant
        CreateAccessGrantsInstance CreateAccessGrantsLocation CreateAccessPoint
        CreateAccessPointForObjectLambda CreateBucketMetadataTableConfiguration CreateJob
        CreateMultiRegionAccessPoint CreateStorageLensGroup DeleteAccessGrant
        DeleteAccessGrantsInstance DeleteAccessGrantsInstanceResourcePolicy
        DeleteAccessGrantsLocation DeleteAccessPoint DeleteAccessPointForObjectLambda
        DeleteAccessPointPolicy DeleteAccessPointPolicyForObjectLambda
        DeleteBucketMetadataTableConfiguration DeleteJobTagging DeleteMultiRegionAccessPoint
        DeleteObjectAnnotation DeleteObjectVersionAnnotation DeleteStorageLensConfiguration
        DeleteStorageLensConfigurationTagging DeleteStorageLensGroup DescribeJob
        DescribeMultiRegionAccessPointOperation DissociateAccessGrantsIdentityCenter GetAccessGrant
        GetAccessGrantsInstance GetAccessGrantsInstanceForPrefix
        GetAccessGrantsInstanceResourcePolicy GetAccessGrantsLocation GetAccessPoint
        GetAccessPointConfigurationForObjectLambda GetAccessPointForObjectLambda
        GetAccessPointPolicy GetAccessPointPolicyForObjectLambda GetAccessPointPolicyStatus
        GetAccessPointPolicyStatusForObjectLambda GetAccountPublicAccessBlock
        GetAnalyticsConfiguration GetBucketAbac GetBucketMetadataTableConfiguration GetDataAccess
        GetIntelligentTieringConfiguration GetInventoryConfiguration GetJobTagging
        GetMetricsConfiguration GetMultiRegionAccessPoint GetMultiRegionAccessPointPolicy
        GetMultiRegionAccessPointPolicyStatus GetMultiRegionAccessPointRoutes GetObjectAnnotation
        GetObjectTorrent GetObjectVersionAnnotation GetObjectVersionAnnotationForReplication
        GetObjectVersionForReplication GetObjectVersionTorrent GetStorageLensConfiguration
        GetStorageLensConfigurationTagging GetStorageLensDashboard GetStorageLensGroup
        InitiateReplication ListAccessGrants ListAccessGrantsInstances ListAccessGrantsLocations
        ListAccessPoints ListAccessPointsForObjectLambda ListBucketByTags ListCallerAccessGrants
        ListJobs ListMultiRegionAccessPoints ListObjectVersionAnnotations
        ListStorageLensConfigurations ListStorageLensGroups ListTagsForResource
        ObjectOwnerOverrideToBucketOwner PauseReplication PutAccelerateConfiguration
        PutAccessGrantsInstanceResourcePolicy PutAccessPointConfigurationForObjectLambda
        PutAccessPointPolicy PutAccessPointPolicyForObjectLambda PutAccessPointPublicAccessBlock
        PutAccountPublicAccessBlock PutAnalyticsConfiguration PutBucketAbac PutBucketLogging
        PutBucketNotification PutBucketRequestPayment PutIntelligentTieringConfiguration
        PutInventoryConfiguration PutJobTagging PutMetricsConfiguration
        PutMultiRegionAccessPointPolicy PutObjectAnnotation PutObjectVersionAnnotation
        PutStorageLensConfiguration PutStorageLensConfigurationTagging ReplicateDelete
        ReplicateObject ReplicateObjectAnnotation ReplicateTags RestoreObject
        SubmitMultiRegionAccessPointRoutes TagResource UntagResource UpdateAccessGrantsLocation
        UpdateBucketMetadataAnnotationTableConfiguration
        UpdateBucketMetadataInventoryTableConfiguration
        UpdateBucketMetadataJournalTableConfiguration UpdateJobPriority UpdateJobStatus
        UpdateObjectEncryption UpdateStorageLensGroup
        """

    private static let minioActions = """
        DeleteBucketCors ForceDeleteBucket GetBucketQOS HeadBucket ListenBucketNotification
        ListenNotification PutBucketQOS PutObjectFanOut ResetBucketReplicationState
        """

    /// A tag's key follows a slash.
    private static let absentKeys = """
        aws:AssumedRoot aws:CalledVia aws:CalledViaAWSMCP aws:CalledViaFirst aws:CalledViaLast
        aws:ChatbotSourceArn aws:Ec2InstanceSourcePrivateIPv4 aws:Ec2InstanceSourceVpc
        aws:FederatedProvider aws:groups aws:IsMcpServiceAction aws:MultiFactorAuthAge
        aws:MultiFactorAuthPresent aws:PrincipalOrgID aws:PrincipalOrgPaths aws:PrincipalServiceName
        aws:PrincipalServiceNamesList aws:PrincipalTag/ aws:ResourceOrgID aws:ResourceOrgPaths
        aws:ResourceTag/ aws:SourceAccount aws:SourceArn aws:SourceIdentity aws:SourceOrgID
        aws:SourceOrgPaths aws:SourceOwner aws:SourceVpc aws:SourceVpcArn aws:SourceVpce
        aws:ViaAWSMCPService aws:VpceAccount aws:VpceOrgID aws:VpceOrgPaths aws:VpcSourceIp
        s3:AccessGrantScope s3:AccessGrantsInstanceArn s3:AccessGrantsLocationScope
        s3:AccessPointNetworkOrigin s3:AccessPointTag/ s3:annotation-prefix s3:BucketTag/
        s3:DataAccessPointAccount s3:DataAccessPointArn s3:deliverySourceArn s3:destinationRegion
        s3:ExistingJobOperation s3:ExistingJobPriority s3:InventoryAccessibleOptionalFields
        s3:isReplicationPauseRequest s3:JobSuspendedCause s3:logType s3:max-annotation-results
        s3:object-lock-event-hold s3:object-lock-event-hold-duration-days s3:RequestJobOperation
        s3:RequestJobPriority s3:resourceArnBeingAuthorized s3:x-amz-annotation-directive
        s3:x-amz-object-if-match
        """
}
