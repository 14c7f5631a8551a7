import Messages
import S3

/// An object's ACL is stored in its head.
extension ACL {
    /// Omits a grant of a kind that this release does not know, so that it allows nothing.
    package init(_ access: ProtoObjectAccess) {
        self.init(owner: access.owner, grants: access.grants.compactMap(Grant.init))
    }
}

extension ProtoObjectAccess {
    package init(_ acl: ACL) {
        self.init()
        owner = acl.owner
        grants = acl.grants.map(ProtoGrant.init)
    }
}

extension ACL.Grant {
    fileprivate init?(_ stored: ProtoGrant) {
        let grantee: ACL.Grantee? =
            switch stored.kind {
            case .user: .user(stored.user)
            case .allUsers: .allUsers
            case .authenticatedUsers: .authenticatedUsers
            case .logDelivery: .logDelivery
            case .UNRECOGNIZED: nil
            }
        let permission = ACL.Permission.allCases.first { ProtoPermission($0) == stored.permission }
        guard let grantee, let permission else { return nil }
        self.init(grantee: grantee, permission: permission)
    }
}

extension ProtoGrant {
    fileprivate init(_ grant: ACL.Grant) {
        self.init()
        permission = ProtoPermission(grant.permission)
        switch grant.grantee {
        case .user(let name): (kind, user) = (.user, name)
        case .allUsers: kind = .allUsers
        case .authenticatedUsers: kind = .authenticatedUsers
        case .logDelivery: kind = .logDelivery
        }
    }
}

extension ProtoPermission {
    fileprivate init(_ permission: ACL.Permission) {
        self =
            switch permission {
            case .read: .read
            case .write: .write
            case .readACP: .readAcp
            case .writeACP: .writeAcp
            case .fullControl: .fullControl
            }
    }
}
