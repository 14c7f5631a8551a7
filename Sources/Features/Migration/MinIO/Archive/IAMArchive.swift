import Core
import S3

/// The content of the zip file of `mc admin cluster iam export`, or of ``IAMFiles``.
package struct IAMArchive: Sendable {
    /// A user, whose name is its access key, or a service account.
    struct Credential: Sendable {
        var secret: String
        var isEnabled = true
        /// Of a service account.
        var parent: String?
        var name = ""
        var summary = ""
        /// `nil`: it has all rights of its parent.
        var policy: SourcePolicy?
        /// 0: never.
        var expiresMilliseconds: Int64 = 0
        /// The parent signed in through LDAP, OIDC, a certificate or a plugin.
        var isExternal = false
    }

    struct Group: Sendable {
        var isEnabled: Bool
        var members: [String]
    }

    var policies: [String: SourcePolicy] = [:]
    var users: [String: Credential] = [:]
    var groups: [String: Group] = [:]
    var serviceAccounts: [String: Credential] = [:]
    /// The names of policies, by user or group.
    var userPolicies: [String: [String]] = [:]
    var groupPolicies: [String: [String]] = [:]
    var externalPolicies: [String: [String]] = [:]
}

extension IAMArchive {
    private static let states = [
        "enabled": true, "on": true, "": true, "disabled": false, "off": false,
    ]
    private static let externalClaims = ["ldapUser", "ldapUsername", "roleArn", "iss", "sub"]

    package init(zip bytes: [UInt8]) throws(FormatError) {
        guard bytes.count <= MinIOLimits.archiveBytesMax else {
            throw FormatError("it has more than \(MinIOLimits.archiveBytesMax) bytes")
        }
        var reader = ArchiveReader(zip: try ZipArchive(bytes))
        self.init()
        policies = try reader.read("policies") { try SourcePolicy($0) }
        users = try reader.read("users", atMost: MinIOLimits.accessKeysMax, Self.credential)
        groups = try reader.read("groups", Self.group)
        serviceAccounts = try reader.read("svcaccts") {
            try Self.serviceAccount(
                $0, parent: $0.required("parent"), claims: $0["claims"], policy: $0["sessionPolicy"]
            )
        }
        userPolicies = try reader.mappings("user_mappings")
        groupPolicies = try reader.mappings("group_mappings")
        externalPolicies = try reader.mappings("stsuser_mappings", isRequired: false)
        guard Set(users.keys).isDisjoint(with: serviceAccounts.keys) else {
            throw FormatError("a user and a service account have the same access key")
        }
    }

    static func group(_ value: JSONValue) throws -> Group {
        Group(
            isEnabled: try value.required("status").choice(states),
            members: try value.required("members").texts())
    }

    static func credential(_ value: JSONValue) throws -> Credential {
        Credential(
            secret: try value.required("secretKey").text(),
            isEnabled: try value.required("status").choice(states))
    }

    static func serviceAccount(
        _ value: JSONValue, parent: JSONValue, claims: JSONValue?, policy: JSONValue?
    ) throws -> Credential {
        var account = try credential(value)
        account.parent = try parent.text()
        account.name = try value["name"]?.text() ?? ""
        account.summary = try (value["description"] ?? value["comment"])?.text() ?? ""
        account.isExternal = externalClaims.contains { claims?[$0] != nil }
        if let policy {
            // MinIO takes a policy without a version, an id and statements for none.
            let header = try ["Version", "ID"].compactMap { try policy[$0]?.text() }.joined()
            let parsed = try SourcePolicy(policy)
            account.policy = header.isEmpty && policy["Statement"] == nil ? nil : parsed
        } else if try claims?["sa-policy"]?.text() != "inherited-policy" {
            throw value.unexpected("a sessionPolicy")
        }
        if let expiration = value["expiration"], try !expiration.text().hasPrefix("0001-01-01") {
            guard let time = ISODate.parse(try expiration.text()), time.milliseconds >= 0 else {
                throw expiration.unexpected("a time")
            }
            account.expiresMilliseconds = time.milliseconds
        }
        return account
    }
}
