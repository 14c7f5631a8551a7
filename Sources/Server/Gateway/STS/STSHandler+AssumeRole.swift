import Access
import Audit
import HTTPServer
import IAM
import S3

/// AssumeRole: sessions of a role, for a caller that signs its request.
extension STSHandler {
    /// The existing account that a `RoleArn` is in; `nil` for a dummy, as MinIO's clients send.
    ///
    /// - Parameter own: The account of an ARN without one.
    func locate(roleARN text: String, own: String) -> (account: String, arn: EntityARN)? {
        guard let arn = EntityARN(text),
            let account = arn.account.isEmpty ? own : access.account(nameOrID: arn.account)
        else { return nil }
        return (account, arn)
    }

    /// - Returns: `nil` if the caller gets its own rights instead.
    func role(
        named text: String, for identity: Authenticator.Identity, _ authorizer: Authorizer,
        _ audit: RequestAudit?
    ) async throws(S3Error) -> IAMEntity? {
        let location = locate(roleARN: text, own: identity.user)
        if let location, location.arn.kind == .role,
            let role = try await access.directory()[account: location.account].entity(
                at: location.arn)
        {
            return role
        }
        // Account keys could name any ARN before there were roles.
        guard identity.subject != nil else { return nil }
        guard location == nil else {
            audit?.names(entity: text)
            throw RoleRequest.untrusted
        }
        let action = "sts:AssumeRole"
        guard let denial = authorizer.explicitDenial(serviceAction: action, on: text) else {
            return nil
        }
        audit?.decided(action, denial)
        throw denial.error(forAction: action)
    }

    func assume(
        _ role: IAMEntity, _ request: STSRequest, as identity: Authenticator.Identity,
        _ authorizer: Authorizer, _ exchange: Exchange, _ audit: RequestAudit?
    ) async throws(S3Error) -> [UInt8] {
        audit?.names(entity: role.arn)
        let session = try RoleRequest(role: role, request: request, tags: request.tags).authorize(
            now: clocks.wall, isChained: identity.session?.role != nil, audit: audit
        ) { action, trust, keys in
            authorizer.decide(
                assumingRole: role.arn, of: role.account, trust: trust, keys: keys, action: action)
        }
        try await admit(sessionPolicy: request.policy)
        let principal = try await access.rights(of: .session(session)).principal
        audit?.issuesCredentials()
        try await audit?.admit()
        let credentials = try authenticator.issue(session, from: identity)
        audit?.issued(accessKey: credentials.accessKey)
        return request.response(
            issuing: credentials, arn: principal.arn, userID: principal.userID,
            requestID: exchange.id)
    }
}
