import Core
import S3

/// The format of the provisioning file.
extension ProvisionSpec {
    private typealias Problem = ProvisionProblem

    private static let references = [
        "access_key_file", "access_key_env", "secret_file", "secret_env",
    ]

    /// - Parameter problems: Gets the first mistake of each entry.
    /// - Returns: `nil` if there is any.
    package static func read(
        _ document: DocumentValue, problems: inout [ProvisionProblem]
    ) -> ProvisionSpec? {
        let root = Field(value: document)
        var spec = ProvisionSpec()
        var found: [Problem] = []
        let users = (document["users"]?.items ?? []).compactMap { $0["name"]?.text }
        let iamUsers = document["iam"]?["users"]?.items ?? []
        do throws(Problem) {
            for name in EntitySpec.sectionNames where name != "users" {
                if let list = root[name] { throw list.problem("is misplaced", "put it under iam") }
            }
            try root.expect(["buckets", "users", "keys", "iam"])
            if let iam = root["iam"] {
                spec.entities = try EntitySpec.read(iam, accounts: users, problems: &found)
            }
            for section in ["buckets", "users", "keys"] {
                for entry in try root[section]?.items() ?? [] {
                    do throws(Problem) {
                        switch section {
                        case "buckets": try spec.addBucket(entry, users: users)
                        case "users": try spec.addUser(entry)
                        default: try spec.addKey(entry, users: users, iamUsers: iamUsers)
                        }
                    } catch { found.append(error) }
                }
            }
        } catch { found.append(error) }
        problems += found
        spec.fingerprint = Digest.of(Array(withoutSecrets(document).json.utf8), .sha256)
        return found.isEmpty ? spec : nil
    }

    private static func withoutSecrets(_ document: DocumentValue) -> DocumentValue {
        var document = document
        var keys = document["keys"]?.items ?? []
        for index in keys.indices { keys[index]["secret"] = nil }
        document["keys"] = DocumentValue(.list(keys))
        var providers = document["iam"]?["providers"]?.items ?? []
        for index in providers.indices { providers[index]["console"]?["client_secret"] = nil }
        document["iam"]?["providers"] = DocumentValue(.list(providers))
        return document
    }

    static func user(_ field: Field?, among users: [String]) throws(ProvisionProblem) -> String {
        guard let field else { return UserName.builtIn }
        let name = try field.text()
        if name == UserName.builtIn || users.contains(name) { return name }
        let meant = Suggestion.nearest(
            to: String(name.prefix(UserName.bytesMax)), among: users.filter(UserName.isValid))
        throw field.invalid(
            "listed under users",
            meant.map { "did you mean \($0)?" } ?? "add it there, even if it exists")
    }

    // MARK: Buckets

    private mutating func addBucket(_ entry: Field, users: [String]) throws(Problem) {
        let isBareName = entry.value.text != nil
        if !isBareName {
            try entry.expect([
                "name", "owner", "versioning", "lock", "quota", "anonymous", "policy", "cors",
                "lifecycle", "encryption",
            ])
        }
        var bucket = Bucket(name: try (isBareName ? entry : entry.required("name")).bucketName())
        guard !buckets.contains(where: { $0.name == bucket.name }) else {
            throw entry.problem("the bucket \(bucket.name) is listed twice", "keep one entry")
        }
        bucket.isInFile = true
        bucket.owner = try Self.user(entry["owner"], among: users)
        bucket.versioning = try entry["versioning"]?.choice([
            "true": .enabled, "enabled": .enabled, "on": .enabled, "yes": .enabled,
            "suspended": .suspended, "false": .off, "disabled": .off, "off": .off, "no": .off,
        ])
        if let lock = entry["lock"] {
            if lock.value.text == nil { bucket.retention = try lock.defaultRetention() }
            bucket.hasLock = bucket.retention != nil ? true : try lock.flag()
            if bucket.hasLock == true {
                guard bucket.versioning ?? .enabled == .enabled else {
                    throw lock.problem("needs versioning", "remove versioning, or set it to true")
                }
                bucket.versioning = .enabled
            }
        }
        if let quota = entry["quota"] { try Self.readQuota(quota, into: &bucket) }
        bucket.cors = try entry["cors"]?.cors()
        bucket.lifecycle = try entry["lifecycle"]?.lifecycle()
        bucket.encryption = try entry["encryption"]?.encryption()
        bucket.access.anonymous = try entry["anonymous"]?.anonymousAccess()
        if let policy = entry["policy"] {
            bucket.access.policy = try policy.policy(kind: .bucket(bucket.name))
            _ = try policy.checked("change the policy") {
                try bucket.access.merged(into: nil, bucket: bucket.name)
            }
        }
        buckets.append(bucket)
    }

    private static func readQuota(_ quota: Field, into bucket: inout Bucket) throws(Problem) {
        try quota.expect(["size", "objects"])
        if let size = quota["size"] {
            bucket.quotaBytes = .some(size.value.text == "none" ? nil : UInt64(try size.size()))
        }
        if let count = quota["objects"] {
            bucket.quotaObjects = .some(
                count.value.text == "none" ? nil : UInt64(try count.whole()))
        }
    }

    // MARK: Users

    private mutating func addUser(_ entry: Field) throws(Problem) {
        if let keys = entry["keys"] {
            throw keys.problem("is not a field of a user", "list keys at the top, with user: NAME")
        }
        if let groups = entry["groups"] {
            throw groups.problem("is not a field of an account", "list IAM users under iam.users")
        }
        try entry.expect(["name", "email", "grants", "limits"])
        let name = try entry.required("name")
        var user = User(name: try name.text())
        guard UserName.isValid(user.name) else {
            throw name.invalid("a valid user name", "use \(UserName.rule)")
        }
        user.limits = try entry["limits"]?.accountLimits()
        if user.name == UserName.builtIn, user.limits != nil {
            try entry.expect(["name", "limits"])
        } else if UserName.isReserved(user.name) {
            throw name.problem("the name \(user.name) is reserved", "use another")
        }
        let lowercased = user.name.lowercased()
        guard !users.contains(where: { $0.name.lowercased() == lowercased }) else {
            throw name.problem("the user \(user.name) is listed twice", "keep one entry")
        }
        if let email = entry["email"] {
            user.email = EmailAddress.normalized(try email.text())
            guard user.email != nil else {
                throw email.invalid("an e-mail address", "use local@domain")
            }
            guard !users.contains(where: { $0.email == user.email }) else {
                throw email.invalid("unique", "give each user its own address")
            }
        }
        users.append(user)
        for grant in try entry["grants"]?.items() ?? [] { try addGrant(grant, to: user.name) }
    }

    private mutating func addGrant(_ entry: Field, to user: String) throws(Problem) {
        try entry.expect(["bucket", "access", "prefix"])
        let name = try entry.required("bucket").bucketName()
        let level: BucketPolicySpec.Grant.Level = try entry.required("access").choice([
            "read": .read, "read-write": .readWrite, "none": .revoked,
        ])
        let grant = BucketPolicySpec.Grant(
            user: user, level: level, prefix: try entry["prefix"]?.text())
        let index = index(ofBucket: name)
        guard buckets[index].owner != user || level == .readWrite && grant.prefix == nil else {
            throw entry.problem(
                "\(user) owns \(name), and a grant cannot limit the owner", "restrict its key")
        }
        var access = buckets[index].access
        access.grants.append(grant)
        let own = access.grants.filter { $0.user == user }
        if own.contains(where: { $0.level == .revoked }), own.count > 1 || grant.prefix != nil {
            throw entry.problem(
                "access: none revokes all grants of the user in the bucket",
                "use it without a prefix or another grant")
        }
        _ = try entry.checked("each grant becomes part of the policy of \(name)") {
            try access.merged(into: nil, bucket: name)
        }
        buckets[index].access = access
    }

    // MARK: Keys

    private mutating func addKey(_ entry: Field, users: [String], iamUsers: [DocumentValue])
        throws(Problem)
    {
        try entry.expect(
            [
                "access_key", "secret", "user", "label", "bucket", "prefix", "read_only",
                "allow_retention", "policy", "iam_user",
            ] + Self.references)
        _ = try entry.resolved("access_key")
        let id = try entry.required("access_key")
        var key = Key(id: try id.text(), secret: try Self.secret(of: entry))
        let isPlain = key.id.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || "._-@".contains($0))
        }
        guard isPlain, (3...128).contains(key.id.count) else {
            throw id.problem(
                "is not a valid access key", "use 3 to 128 letters, digits and . _ - @")
        }
        guard !keys.contains(where: { $0.id == key.id }) else {
            throw id.problem("the key \(key.id) is listed twice", "keep one entry")
        }
        if let user = entry["user"], let name = user.value.text, name != UserName.builtIn,
            !users.contains(name), iamUsers.contains(where: { $0["name"]?.text == name })
        {
            throw user.invalid("an account", "for an IAM user, write iam_user")
        }
        key.user = try Self.user(entry["user"], among: users)
        if let field = entry["iam_user"] {
            key.iamUser = try field.text()
            let own = iamUsers.filter { $0["account"]?.text ?? UserName.builtIn == key.user }
            guard own.contains(where: { $0["name"]?.text == key.iamUser }) else {
                throw field.invalid(
                    "listed under iam.users for the account \(key.user)",
                    "add it there, even if it exists, or name its account with user")
            }
        }
        if let label = entry["label"] {
            let text = try label.text()
            guard text.count <= 64, text.utf8.count <= 128, text.printable == text else {
                throw label.invalid("a valid label", "use up to 64 visible characters, 128 bytes")
            }
            key.label = text
        }
        key.policy = try Self.restriction(of: entry)
        keys.append(key)
    }

    private static func secret(of entry: Field) throws(Problem) -> String {
        guard let field = try entry.resolved("secret") else {
            throw entry.problem("has no secret", "add secret, secret_file or secret_env")
        }
        let secret = try field.secret(named: "secret")
        guard (8...128).contains(secret.utf8.count),
            secret.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else {
            throw field.problem(
                "is not a valid secret", "use 8 to 128 printable ASCII characters without spaces")
        }
        return secret
    }

    private static func restriction(of entry: Field) throws(Problem) -> [UInt8]? {
        let prefix = try entry["prefix"]?.text()
        let isReadOnly = try entry["read_only"]?.flag() == true
        let setsRetention = try entry["allow_retention"]?.flag() == true
        guard let bucket = try entry["bucket"]?.bucketName() else {
            guard prefix == nil, !isReadOnly, !setsRetention else {
                throw entry.problem("prefix, read_only and allow_retention need bucket", "add it")
            }
            return try entry["policy"]?.policy(kind: .key)
        }
        if let policy = entry["policy"] {
            throw policy.problem("conflicts with bucket", "keep one of them")
        }
        if isReadOnly, setsRetention {
            throw entry.problem("allow_retention conflicts with read_only", "keep one of them")
        }
        return try entry.checked("change or remove the prefix") {
            try Policy.keyDocument(
                bucket: bucket, prefix: prefix, readOnly: isReadOnly, setsRetention: setsRetention)
        }
    }
}
