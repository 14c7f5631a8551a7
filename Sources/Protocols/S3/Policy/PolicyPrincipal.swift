import Core

/// The sender of a request.
package enum PolicyPrincipal: Equatable, Sendable {
    case anonymous
    /// An account key. With temporary credentials, the key is their parent.
    case user(name: String, accessKeyID: String)
    indirect case iam(IAMPrincipal, accessKeyID: String)

    var account: String? {
        switch self {
        case .anonymous: nil
        case .user(let name, _): name
        case .iam(let principal, _): principal.account
        }
    }

    var iamPrincipal: IAMPrincipal? {
        if case .iam(let principal, _) = self { principal } else { nil }
    }

    /// `aws:PrincipalType`
    var typeName: String {
        switch iamPrincipal?.kind {
        case .role: "AssumedRole"
        case .federated: "FederatedUser"
        case .user, nil: self == .anonymous ? "Anonymous" : "User"
        }
    }
}

/// An IAM user, a session of a role, or a session that a provider's mappings give rights to.
package struct IAMPrincipal: Equatable, Sendable {
    package enum Kind: Sendable { case user, role, federated }

    package let kind: Kind
    /// The account's name.
    package let account: String
    /// Of the user or the role. For a federated session, `PROVIDERID:SUBJECT`.
    package let id: String
    package let name: String
    package let path: String
    package var sessionName: String?
    package var tags: [String: String] = [:]
    /// Of the token that the session began with.
    package var claims: [String: [String]] = [:]
    /// That token's issuer, without the scheme.
    package var providerName: String?
    /// `aws:username` of a user whose name in MinIO is no valid IAM name, or was taken.
    package var minIOName: String?
    /// The user chose the id of the key that signed, which may be a name that a policy allows.
    package var isKeySelfNamed = false

    package init(kind: Kind, account: String, id: String, name: String, path: String = "/") {
        self.kind = kind
        self.account = account
        self.id = id
        self.name = name
        self.path = path
    }

    /// Follows the first four letters in the id of an entity that was imported from MinIO.
    package static let importMarker = "MINIO0"

    package static func isImported(id: String) -> Bool {
        id.utf8.dropFirst(4).starts(with: importMarker.utf8)
    }

    /// As GetCallerIdentity returns it.
    package var arn: String { callerARN(in: AccountID.of(account)) }

    /// `aws:userid`
    package var userID: String { kind == .role ? "\(id):\(sessionName ?? "")" : id }

    /// - Parameter account: The name or the id.
    func callerARN(in account: String) -> String {
        guard kind == .role, let sessionName else { return entityARN(in: account) }
        return "arn:aws:sts::\(account):assumed-role/\(name)/\(sessionName)"
    }

    /// `aws:PrincipalArn`, which for a session of a role is the role's.
    func entityARN(in account: String) -> String {
        switch kind {
        case .user: "arn:aws:iam::\(account):user\(path)\(name)"
        case .role: "arn:aws:iam::\(account):role\(path)\(name)"
        case .federated: "arn:aws:sts::\(account):federated-user/\(name)"
        }
    }

    /// Whether an ARN with this spelling of its account could have been written for an access key.
    /// `arn:aws:iam::NAME:user/X` is also the ARN of the key X, and an account chooses the names of
    /// its IAM users freely, so such an ARN must not give the user anything.
    ///
    /// - Parameter isForeign: The policy belongs to another account.
    func isMistakableForKey(inARNOf spelling: String, isForeign: Bool) -> Bool {
        guard kind == .user else { return false }
        return isForeign && !AccountID.isWellFormed(spelling) || name.hasPrefix("DSTK")
    }
}
