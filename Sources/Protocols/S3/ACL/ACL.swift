/// The access control list of a bucket or an object.
package struct ACL: Equatable, Sendable {
    package enum Permission: String, CaseIterable, Sendable {
        case read = "READ"
        case write = "WRITE"
        case readACP = "READ_ACP"
        case writeACP = "WRITE_ACP"
        case fullControl = "FULL_CONTROL"
    }

    package enum Grantee: Hashable, Sendable, CustomStringConvertible {
        case user(String)
        /// Everyone, with or without a key.
        case allUsers
        /// Every user of the cluster.
        case authenticatedUsers
        /// S3's access logging. Stored and returned, but no request is made as it.
        case logDelivery

        static let groups: [Grantee] = [.allUsers, .authenticatedUsers, .logDelivery]

        /// `nil` for a user.
        var uri: String? {
            switch self {
            case .user: nil
            case .allUsers: "http://acs.amazonaws.com/groups/global/AllUsers"
            case .authenticatedUsers: "http://acs.amazonaws.com/groups/global/AuthenticatedUsers"
            case .logDelivery: "http://acs.amazonaws.com/groups/s3/LogDelivery"
            }
        }

        var isPublic: Bool { self == .allUsers || self == .authenticatedUsers }

        /// - Parameter user: `nil` for an anonymous client.
        func includes(_ user: String?) -> Bool {
            switch self {
            case .user(let name): name == user
            case .allUsers: true
            case .authenticatedUsers: user != nil
            case .logDelivery: false
            }
        }

        package var description: String {
            switch self {
            case .user(let name): name
            case .allUsers: "AllUsers"
            case .authenticatedUsers: "AuthenticatedUsers"
            case .logDelivery: "LogDelivery"
            }
        }
    }

    package struct Grant: Hashable, Sendable, CustomStringConvertible {
        package let grantee: Grantee
        package let permission: Permission

        package init(grantee: Grantee, permission: Permission) {
            self.grantee = grantee
            self.permission = permission
        }

        package var description: String { "\(permission.rawValue) to \(grantee)" }
    }

    /// S3's limit.
    package static let grantsMax = 100

    package let owner: String
    package let grants: [Grant]

    package init(owner: String, grants: [Grant]) {
        self.owner = owner
        self.grants = grants
    }

    /// What a bucket or an object has unless a request says otherwise.
    package init(privateTo owner: String) {
        self.init(owner: owner, grants: [Grant(grantee: .user(owner), permission: .fullControl)])
    }

    /// S3's meaning: any grant to `AllUsers` or `AuthenticatedUsers`.
    package var isPublic: Bool { grants.contains { $0.grantee.isPublic } }

    /// The first grant that gives the permission. What an owner may do without a grant is not
    /// decided here.
    ///
    /// - Parameter user: `nil` for an anonymous client.
    package func grant(of permission: Permission, to user: String?, ignoringPublic: Bool) -> Grant?
    {
        grants.first {
            ($0.permission == permission || $0.permission == .fullControl)
                && $0.grantee.includes(user) && !(ignoringPublic && $0.grantee.isPublic)
        }
    }

    /// Whether the user is the owner or a grantee by name.
    func names(_ user: String) -> Bool {
        user == owner || grants.contains { $0.grantee == .user(user) }
    }

    func grantsNothing(beyond user: String) -> Bool {
        grants.allSatisfy { $0.grantee == .user(user) }
    }

    /// Whether the user has `FULL_CONTROL` and no other grantee has anything.
    func isExclusive(to user: String) -> Bool {
        grantsNothing(beyond: user) && grants.contains { $0.permission == .fullControl }
    }
}
