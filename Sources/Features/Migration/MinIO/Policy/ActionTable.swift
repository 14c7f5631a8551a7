import S3

/// The actions that MinIO knows, with the condition keys that it accepts for each. Validation and
/// translation both ask here, so that neither knows an action that the other ignores.
enum ActionTable {
    /// What a value of `Action` stands for.
    struct Meaning {
        /// MinIO's actions that it matches.
        var names: [String] = []
        /// The S3 actions that it names in a policy of `dstnode iam`.
        var named: Set<PolicyAction> = []
        /// Those of ``serviceActions`` that it matches, in any case.
        var services: [String] = []
        /// Why a policy cannot have it.
        var problem: String?
        /// Why a `Deny` cannot have it.
        var denyProblem: String?

        func takes(_ key: String) -> Bool {
            let stem: String = String(key.prefix { $0 != "/" })
            return !specificKeys.contains(stem) || names.contains { s3[$0]?.contains(stem) == true }
        }
    }

    static let existingTag: String = "s3:ExistingObjectTag"
    static let signIn: String = "sts:AssumeRoleWithWebIdentity"
    /// The actions outside S3 and administration that requests here are checked for.
    static let serviceActions: [String] = [
        "kms:Decrypt", "kms:GenerateDataKey", "sts:AssumeRole", "sts:TagSession", signIn,
    ]

    static func meaning(of entry: String) -> Meaning {
        let (exact, folded) = (Pattern(entry), Pattern(entry.lowercased()))
        var meaning: Meaning = Meaning(names: all.filter(exact.matches))
        meaning.named = Set(PolicyAction.matching(entry))
        meaning.services = serviceActions.filter { folded.matches($0.lowercased()) }
        let similar: [String] = spellings.filter { folded.matches($0.lowercased()) }
        let statement: String =
            #"{"Effect":"Deny","Action":\#(JSONText.string(entry)),"Resource":"*"}"#
        // MinIO's names are case-sensitive.
        if entry != "*" && !["s3:", "admin:", "kms:", "sts:"].contains(where: entry.hasPrefix)
            || !similar.isEmpty && !similar.contains(where: exact.matches)
            || (try? Policy(Array(Statement.document([statement]).utf8), kind: .identity)) == nil
        {
            meaning.problem = "the action \(entry) is unknown"
        }
        if ["kms:", "sts:"].contains(where: entry.hasPrefix), meaning.names.isEmpty,
            meaning.services.isEmpty
        {
            meaning.denyProblem = "no request here needs \(entry), so its Deny would have no effect"
        }
        return meaning
    }

    private static let all: [String] = Array(s3.keys) + AdminActionNames.minio + kms + sts
    private static let spellings: [String] =
        PolicyAction.allCases.map { $0.name.replacing("CORS", with: "Cors") }
        + SelfService.allCases.map { "admin:" + $0.rawValue }

    private static let version: [String] = ["s3:versionid"]
    private static let requestTags: [String] = ["s3:RequestObjectTag", "s3:RequestObjectTagKeys"]
    private static let encryption: [String] = ["", "-customer-algorithm", "-aws-kms-key-id"].map {
        "s3:x-amz-server-side-encryption" + $0
    }
    private static let retention: [String] = [
        "s3:object-lock-mode", "s3:object-lock-retain-until-date",
    ]
    private static let days: [String] = ["s3:object-lock-remaining-retention-days"]
    private static let hold: [String] = ["s3:object-lock-legal-hold"]
    private static let upload: [String] = ["copy-source", "metadata-directive", "storage-class"].map
    {
        "s3:x-amz-" + $0
    }

    /// Every action takes the other keys.
    private static let specificKeys: Set<String> = Set(s3.values.joined())

    private static let rows: [(actions: String, keys: [[String]])] = [
        (
            """
            AbortMultipartUpload CreateBucket DeleteBucket DeleteBucketCors DeleteBucketPolicy
            ForceDeleteBucket GetBucketCors GetBucketLocation GetBucketNotification
            GetBucketObjectLockConfiguration GetBucketPolicy GetBucketPolicyStatus GetBucketTagging
            GetBucketVersioning GetEncryptionConfiguration GetLifecycleConfiguration
            GetObjectLegalHold GetReplicationConfiguration HeadBucket ListAllMyBuckets
            ListBucketMultipartUploads ListMultipartUploadParts ListenBucketNotification
            ListenNotification PutBucketCors PutBucketNotification PutBucketObjectLockConfiguration
            PutBucketPolicy PutBucketVersioning PutEncryptionConfiguration PutLifecycleConfiguration
            PutObjectFanOut PutReplicationConfiguration ResetBucketReplicationState RestoreObject
            """, []
        ),
        ("ListBucket ListBucketVersions", [["s3:prefix", "s3:delimiter", "s3:max-keys"]]),
        ("PutBucketTagging", [requestTags]),
        ("DeleteObject DeleteObjectVersion", [version]),
        ("GetObject", [version, encryption, [existingTag]]),
        ("GetObjectAttributes", [[existingTag]]),
        (
            """
            DeleteObjectTagging DeleteObjectVersionTagging GetObjectTagging GetObjectVersion
            GetObjectVersionAttributes GetObjectVersionForReplication GetObjectVersionTagging
            ReplicateDelete ReplicateObject ReplicateTags
            """, [version, [existingTag]]
        ),
        ("PutObjectTagging PutObjectVersionTagging", [version, requestTags, [existingTag]]),
        ("PutObject", [version, encryption, upload, retention, hold, requestTags]),
        ("GetObjectRetention", [version, encryption]),
        ("PutObjectRetention", [version, encryption, retention, days]),
        ("PutObjectLegalHold", [version, encryption, hold]),
        ("BypassGovernanceRetention", [version, retention, days, hold, requestTags]),
    ]

    private static let s3: [String: Set<String>] = Dictionary(
        uniqueKeysWithValues: rows.flatMap { row in
            names("s3:", row.actions).map { ($0, Set(row.keys.joined())) }
        })

    /// These are for MinIO's KMS API, which does not exist here.
    private static let kms: [String] = names(
        "kms:",
        """
        API AssignPolicy AuditLog CreateKey DeleteIdentity DeleteKey DeletePolicy DescribeIdentity
        DescribePolicy DescribeSelfIdentity ErrorLog GetPolicy ImportKey KeyStatus ListIdentities
        ListKeys ListPolicies Metrics SetPolicy Status Version
        """)

    private static let sts: [String] = names(
        "sts:",
        """
        AssumeRole AssumeRoleWithCertificate AssumeRoleWithClientGrants AssumeRoleWithCustomToken
        AssumeRoleWithLDAPIdentity AssumeRoleWithWebIdentity
        """)

    private static func names(_ prefix: String, _ words: String) -> [String] {
        words.split(whereSeparator: \.isWhitespace).map { prefix + $0 }
    }
}
