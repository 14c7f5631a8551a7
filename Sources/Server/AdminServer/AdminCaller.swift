import Access
import Audit
import ObjectStore
import S3

/// The authenticated sender of an admin request.
package struct AdminCaller: Sendable {
    let identity: Authenticator.Identity
    /// The secret that signed a request to MinIO's admin API; otherwise empty.
    let secret: String
    /// The sender's identity in fair queues.
    let client: QueueClient
    /// Loads the caller's current rights. Throws if its credentials have been revoked.
    let authorizer: @Sendable () async throws -> Authorizer

    package init(
        _ identity: Authenticator.Identity, secret: String, client: QueueClient,
        authorizer: @escaping @Sendable () async throws -> Authorizer
    ) {
        self.identity = identity
        self.secret = secret
        self.client = client
        self.authorizer = authorizer
    }

    /// - Throws: `AccessDenied` unless the caller has the right now.
    package func require(_ needed: AdminAction, audit: RequestAudit? = nil) async throws {
        if identity.isRoot { return }
        let (action, decision) = AdminRights.decide(needed, by: try await authorizer())
        audit?.decided(action.name, decision)
        guard !decision.isAllowed else { return }
        let rule = "This request needs an administrator, who is allowed every admin action. "
        let remedy =
            " MinIO's policies, such as consoleAdmin, grant no admin rights here: attach viewer, "
            + "operator or administrator."
        let text = (needed == .administer ? rule : "") + "\(action.name) is \(decision)."
        throw S3Error(.accessDenied, text + (secret.isEmpty ? "" : remedy))
    }
}
