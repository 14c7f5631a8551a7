/// A grant as a request names it.
package struct RequestedGrant: Equatable, Sendable {
    /// The raw value is the name of the XML element and, in any case, of the header's type.
    enum Kind: String, CaseIterable {
        case id = "ID"
        case email = "EmailAddress"
        case uri = "URI"
    }

    let kind: Kind
    let name: String
    let permission: ACL.Permission
}

/// The users that a grant may name.
package struct UserDirectory: Sendable {
    let exists: @Sendable (String) -> Bool
    let userWithEmail: @Sendable (String) -> String?

    package init(
        exists: @escaping @Sendable (String) -> Bool,
        userWithEmail: @escaping @Sendable (String) -> String?
    ) {
        self.exists = exists
        self.userWithEmail = userWithEmail
    }

    /// Adds the users that an ACL names. Clients edit an ACL by sending it back with a change,
    /// which must not fail because another grantee has been deleted.
    func including(usersOf acl: ACL) -> UserDirectory {
        UserDirectory(exists: { exists($0) || acl.names($0) }, userWithEmail: userWithEmail)
    }

    /// - Throws: `InvalidArgument`, `UnresolvableGrantByEmailAddress`.
    func resolve(_ grants: [RequestedGrant]) throws(S3Error) -> [ACL.Grant] {
        try grants.map { grant throws(S3Error) in
            ACL.Grant(grantee: try grantee(of: grant), permission: grant.permission)
        }
    }

    private func grantee(of grant: RequestedGrant) throws(S3Error) -> ACL.Grantee {
        switch grant.kind {
        case .id:
            guard exists(grant.name) else {
                throw .invalidArgument(
                    "CanonicalUser/ID", grant.name, "Invalid id: no user has this name.")
            }
            return .user(grant.name)
        case .email:
            guard let user = userWithEmail(grant.name) else {
                throw S3Error(
                    .unresolvableGrantByEmailAddress, details: [("EmailAddress", grant.name)])
            }
            return .user(user)
        case .uri:
            guard let group = ACL.Grantee.groups.first(where: { $0.uri == grant.name }) else {
                throw .invalidArgument("Group/URI", grant.name, "Invalid group uri")
            }
            return group
        }
    }
}
