import Core
import S3
import Testing

/// Policies in the shapes that tools ask for on AWS and MinIO, and exactly what they allow here.
struct ForeignPolicyTests {
    private static let bucket = "arn:aws:s3:::data arn:aws:s3:::data/*"
    private static let key = "arn:aws:kms:eu-west-1:111122223333:key/1"
    private static let all = Set(PolicyAction.allCases)

    /// Lists are separated by spaces, and a leading `!` selects the `Not` form.
    private func statement(
        _ actions: String, on resources: String = "*", effect: String = "Allow",
        for principal: String? = nil, if condition: String = ""
    ) -> String {
        var members = [#""Effect": "\#(effect)""#, #""Condition": {\#(condition)}"#]
        for (name, list) in [("Action", actions), ("Resource", resources)] where !list.isEmpty {
            let values = list.drop { $0 == "!" }.split(separator: " ").map(String.init)
            members.append(#""\#(list.hasPrefix("!") ? "Not" : "")\#(name)": \#(values)"#)
        }
        if let principal { members.append(#""Principal": \#(principal)"#) }
        return "{\(members.joined(separator: ", "))}"
    }

    private func policy(_ statements: [String], _ kind: Policy.Kind) throws -> Policy {
        let list = statements.joined(separator: ", ")
        return try Policy(
            Array(#"{"Version": "2012-10-17", "Statement": [\#(list)]}"#.utf8), kind: kind)
    }

    private func allowed(_ statements: String..., kind: Policy.Kind = .session) throws -> Set<
        PolicyAction
    > {
        let policy = try policy(statements, kind)
        try policy.checkDenies(against: CallerDirectory(users: ["bob"]) { _ in nil })
        var context = PolicyContext(
            principal: .user(name: "bob", accessKeyID: "K"), now: WallTime(milliseconds: 0))
        (context.sourceIP, context.region) = (IPAddress("10.0.0.1"), "us-east-1")
        return Self.all.filter {
            let resource = PolicyResource(bucket: $0.scope == .object ? "data/t/1" : "data")
            guard case .allow = policy.evaluate($0, on: resource, in: context) else { return false }
            return true
        }
    }

    @Test func `backup and monitoring tools`() throws {
        let velero = "ec2:DescribeVolumes ec2:CreateSnapshot ec2:CreateTags"
        let loki = "dynamodb:Query application-autoscaling:PutScalingPolicy iam:PassRole"
        let thanos = "sts:AssumeRole kms:GenerateDataKey kms:Decrypt"
        let veeam = "s3:HeadBucket s3:RestoreObject ec2:RunInstances iam:CreateAccessKey"
        let restic = "s3:RestoreObject"
        let objects = statement("s3:ListBucket s3:GetObject s3:PutObject", on: Self.bucket)
        for others in [velero, loki, thanos, veeam, restic] {
            #expect(
                try allowed(statement(others), objects) == [.listBucket, .getObject, .putObject])
        }
    }

    @Test func `session policies of table formats`() throws {
        let hadoop = try allowed(
            statement("s3:ListBucket* s3express:CreateSession", on: Self.bucket),
            statement("kms:*", on: "arn:aws:kms:*"))
        #expect(hadoop == [.listBucket, .listBucketVersions, .listBucketMultipartUploads])
        let viaS3 = """
            "StringLike": {"kms:ViaService": "s3.*.amazonaws.com",
            "kms:EncryptionContext:aws:s3:arn": "arn:aws:s3:::data/*"}
            """
        let polaris = try allowed(
            statement("s3:GetObject", on: "arn:aws-us-gov:s3:::data/t/*"),
            statement("s3:PutObject", on: "arn:aws:s3:eu-west-1:1:accesspoint/a/object/*"),
            statement("kms:Decrypt kms:DescribeKey", on: Self.key, if: viaS3))
        #expect(polaris == [.getObject])
    }

    @Test func `the canned policies of MinIO`() throws {
        let admin = statement("admin:* kms:*", on: "")
        #expect(try allowed(admin, statement("s3:*", on: "arn:aws:s3:::*")) == Self.all)
        #expect(try allowed(admin, statement("s3:ListenNotification")).isEmpty)
        let readOnly = try allowed(
            statement("s3:GetObject"), statement("admin:CreateUser", effect: "Deny"))
        #expect(readOnly == [.getObject])
        #expect(try allowed(statement("s3:*", on: "arn:aws:s3:::${ldap:username}*")).isEmpty)
        let keepCORS = statement("s3:DeleteBucketCors", effect: "Deny")
        #expect(try allowed(statement("*"), keepCORS) == Self.all.subtracting([.putBucketCORS]))
    }

    @Test func `foreign names match nothing, so their negations match everything`() throws {
        for (actions, resources) in [("iam:* s3:RestoreObject", "*"), ("*", Self.key)] {
            #expect(try allowed(statement(actions, on: resources)).isEmpty)
            let deny = statement(actions, on: resources, effect: "Deny")
            #expect(try allowed(statement("*"), deny) == Self.all)
        }
        for (actions, resources) in [("!iam:* s3:RestoreObject", "*"), ("*", "!" + Self.key)] {
            #expect(try allowed(statement(actions, on: resources)) == Self.all)
            let deny = statement(actions, on: resources, effect: "Deny")
            #expect(try allowed(statement("*"), deny).isEmpty)
        }
    }

    @Test(arguments: [
        #"{"Service": "logging.s3.amazonaws.com"}"#, #"{"Federated": "bob"}"#,
        #"{"AWS": "arn:aws:iam::bob:role/service-role/bob"}"#,
        #"{"AWS": "arn:aws:iam::cloudfront:user/CloudFront Origin Access Identity E1"}"#,
    ])
    func `principals of AWS get nothing`(principal: String) throws {
        #expect(try allowed(statement("s3:*", for: principal), kind: .bucket("data")).isEmpty)
    }

    @Test(arguments: [
        (#""StringEquals": {"aws:PrincipalOrgID": "o-1"}"#, false),
        (#""StringNotEquals": {"aws:SourceVpce": "vpce-1"}"#, true),
        (#""IpAddress": {"aws:VpcSourceIp": "10.0.0.0/8"}"#, false),
        (#""Null": {"aws:MultiFactorAuthAge": true}"#, true),
        (#""NumericGreaterThan": {"aws:MultiFactorAuthAge": 3600}"#, false),
        (#""BoolIfExists": {"aws:MultiFactorAuthPresent": false}"#, true),
        (#""ArnLike": {"AWS:SourceArn": "arn:aws:s3:::logs"}"#, false),
        (#""ForAnyValue:StringLike": {"aws:PrincipalOrgPaths": "o-1/*"}"#, false),
        (#""StringEquals": {"aws:PrincipalTag/team": "a"}"#, false),
        (#""StringEquals": {"s3:DataAccessPointAccount": "1"}"#, false),
        (#""StringEquals": {"aws:RequestedRegion": "us-east-1"}"#, true),
    ])
    func `keys that cannot occur are absent`(condition: String, holds: Bool) throws {
        let allow = statement("s3:GetObject", for: #""*""#, if: condition)
        #expect(try allowed(allow, kind: .bucket("data")) == (holds ? [.getObject] : []))
        #expect(try policy([allow], .bucket("data")).isPublic == holds)
        let deny = statement("*", effect: "Deny", if: condition)
        #expect(try allowed(statement("*"), deny) == (holds ? [] : Self.all))
    }
}
