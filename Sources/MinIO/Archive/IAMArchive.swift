import Core
import S3

/// The content of the zip file of `mc admin cluster iam export`.
package struct IAMArchive: Sendable {
    /// A user, whose name is its access key, or a service account.
    struct Credential: Sendable {
        var secret: String
        var isEnabled = true
        /// Of a service account.
        var parent: String?
        var name = ""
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
    private static let states = ["enabled": true, "on": true, "disabled": false, "off": false]
    private static let externalClaims = ["ldapUser", "ldapUsername", "roleArn", "iss", "sub"]

    package init(zip bytes: [UInt8]) throws(FormatError) {
        guard bytes.count <= MinIOLimits.archiveBytesMax else {
            throw FormatError("it has more than \(MinIOLimits.archiveBytesMax) bytes")
        }
        let zip = try ZipArchive(bytes)
        // A missing file could have held a Deny, so it is not taken for an empty one.
        func read<Value>(
            _ name: String, isRequired: Bool = true, _ parse: (JSONValue) throws -> Value
        ) throws(FormatError) -> [String: Value] {
            let path = "iam-assets/\(name).json"
            do {
                guard let content = try zip.file(path) else {
                    if isRequired { throw FormatError("the file is missing") }
                    return [:]
                }
                return try JSONValue.read(content).members().reduce(into: [:]) {
                    $0[$1.name] = try parse($1.value)
                }
            } catch { throw FormatError("\(path): \(error)") }
        }
        self.init()
        policies = try read("policies") { try SourcePolicy($0) }
        users = try read("users", Self.credential)
        groups = try read("groups") {
            Group(
                isEnabled: try $0.required("status").choice(Self.states),
                members: try $0.required("members").texts())
        }
        serviceAccounts = try read("svcaccts", Self.serviceAccount)
        userPolicies = try read("user_mappings", Self.policyNames)
        groupPolicies = try read("group_mappings", Self.policyNames)
        externalPolicies = try read("stsuser_mappings", isRequired: false, Self.policyNames)
        guard Set(users.keys).isDisjoint(with: serviceAccounts.keys) else {
            throw FormatError("a user and a service account have the same access key")
        }
    }

    private static func credential(_ value: JSONValue) throws -> Credential {
        Credential(
            secret: try value.required("secretKey").text(),
            isEnabled: try value.required("status").choice(states))
    }

    private static func serviceAccount(_ value: JSONValue) throws -> Credential {
        var account = try credential(value)
        account.parent = try value.required("parent").text()
        account.name = try value["name"]?.text() ?? ""
        let claims = value["claims"]
        account.isExternal = externalClaims.contains { claims?[$0] != nil }
        if let policy = value["sessionPolicy"] {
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

    private static func policyNames(_ value: JSONValue) throws -> [String] {
        Set(try value.required("policy").text().split(separator: ",").map(String.init)).sorted()
    }
}
