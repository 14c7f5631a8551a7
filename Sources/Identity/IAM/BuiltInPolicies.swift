import Messages
import S3

/// The managed policies that every account can attach, as `arn:aws:iam::aws:policy/NAME`.
package enum BuiltInPolicies {
    package static let all: [IAMEntity] = [
        policy("readonly", "List and read all buckets of the account.", ["s3:Get*", "s3:List*"]),
        policy("readwrite", "Every S3 action.", ["s3:*"]),
        policy(
            "writeonly", "Upload objects, without listing or reading them.",
            [
                "s3:PutObject", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts",
                "s3:GetBucketLocation",
            ]),
        policy("AmazonS3ReadOnlyAccess", "The same as readonly.", ["s3:Get*", "s3:List*"]),
        policy("AmazonS3FullAccess", "The same as readwrite.", ["s3:*"]),
        policy("IAMReadOnlyAccess", "Read the account's IAM entities.", ["iam:Get*", "iam:List*"]),
        policy("IAMFullAccess", "Manage the account's IAM entities.", ["iam:*"]),
        policy("viewer", "See the state of the cluster, but no objects.", viewing.map(\.name)),
        policy(
            "operator", "Maintain the cluster, without access to objects or credentials.",
            (viewing + operating).map(\.name)),
        policy(
            "administrator", "Administer the cluster, and do everything in the built-in account.",
            ["admin:*", "iam:*", "s3:*", "sts:*"]),
    ]

    private static let viewing: [AdminAction] = [
        .getStatus, .getSettings, .getEncryption, .getAccountLimits, .listIdentities, .listBuckets,
        .listBackups, .listJoinTokens, .prometheus,
    ]

    private static let operating: [AdminAction] = [
        .explainPolicy, .runFsck, .startScrub, .startBackup, .drainNode, .removeNode, .setHold,
        .releaseHold, .finalizeUpgrade, .setRedundancy, .controlConversion, .setBucketQuota,
        .setAccountLimits, .revokeJoinToken, .controlDelivery, .serviceRestart,
    ]

    /// The built-in policies that grant admin rights on the cluster.
    static let clusterNames: Set<String> = ["viewer", "operator", "administrator"]

    static let byID = Dictionary(uniqueKeysWithValues: all.map { ($0.id, $0) })
    static let byARN = Dictionary(uniqueKeysWithValues: all.map { ($0.arn, $0) })

    package static func named(_ name: String) -> IAMEntity? { byID[id(of: name)] }

    /// Stored in the entities that attach the policy.
    private static func id(of name: String) -> String { "ANPABUILTIN0" + name.uppercased() }

    private static func policy(_ name: String, _ summary: String, _ actions: [String]) -> IAMEntity
    {
        let list = actions.map { "\"\($0)\"" }.joined(separator: ", ")
        let document = """
            {"Version": "2012-10-17", "Statement": [
              {"Effect": "Allow", "Action": [\(list)], "Resource": "*"}]}
            """
        return .with {
            ($0.id, $0.kind, $0.name, $0.path) = (id(of: name), .policy, name, "/")
            $0.summary = summary
            $0.versions = [.with { ($0.number, $0.document) = (1, document) }]
            ($0.defaultVersion, $0.lastVersion) = (1, 1)
        }
    }
}
