import Access
import Audit
import Core
import IAM
import Messages
import MinIO
import S3

/// Authorization of the routes on which a user may manage its own credentials.
extension AdminCall {
    /// The caller, if it is an IAM user of the built-in account.
    func user(in directory: MinIODirectory) -> IAMEntity? {
        guard case .user(UserName.builtIn, let id)? = caller.identity.subject else { return nil }
        return directory.account[id: id]
    }

    /// The parent of the caller's service accounts.
    func ownName(in directory: MinIODirectory) -> String? {
        caller.identity.isRoot
            ? directory.rootName : user(in: directory).map { directory.parentName(ofUser: $0.id) }
    }

    /// - Parameter isOwn: Whether the request is about this user alone.
    /// - Returns: Whether it is allowed as self-service, and not by an admin right.
    @discardableResult
    func authorize(_ service: SelfService, in directory: MinIODirectory, isOwn: (IAMEntity) -> Bool)
        async throws -> Bool
    {
        let right: AdminAction = service.isRead ? .listIdentities : .administer
        let authorizer = try await caller.authorizer()
        guard !AdminRights.decide(right, by: authorizer).decision.isAllowed,
            let user = user(in: directory), isOwn(user)
        else {
            try await caller.require(right, audit: audit)
            return false
        }
        // MinIO's users need some policy, but no Allow. An earlier import may have lost a Deny.
        let decision =
            user.hasMinio && authorizer.requester.identityPolicies?.entries.isEmpty == false
            ? authorizer.explicitDenial(serviceAction: service.action, on: user.arn) ?? .anyUser
            : authorizer.decide(serviceAction: service.action, on: user.arn)
        audit?.decided(service.action, decision)
        guard decision.isAllowed else {
            throw S3Error(.accessDenied, "\(service.action) is \(decision).")
        }
        guard service.isRead || caller.identity.isUnrestrictedKey else {
            throw S3Error(
                .accessDenied,
                "Temporary credentials and keys with a policy or an expiry cannot change keys.")
        }
        return true
    }

    /// Records in the audit log a resource that only the body names, or items related to it.
    func record(_ resource: String, related: String) async throws {
        audit?.names(resource: resource, related: related)
        try await audit?.admit()
    }
}
