import Core
import HTTPTransport
import Synchronization

/// A node's client for Azure. It caches the tokens of the VM's managed identity.
package final class AzureClient: Sendable {
    let shell: CloudShell
    private let clientID: String?
    let tokens = TokenCache()
    /// Listing instances takes two lists: machines, then network interfaces. If the second fails,
    /// the first is kept here for the next round, so that intermittent failures do not prevent a
    /// result.
    let pendingMachines = Mutex<PendingMachines?>(nil)

    struct PendingMachines: Sendable {
        let machines: [AzureMachines.Machine]
        let isPartial: Bool
        let until: MonotonicTime
    }

    /// - Parameter clientID: Which of several user-assigned identities; `nil`: the only one.
    package init(shell: CloudShell, clientID: String?) {
        self.shell = shell
        self.clientID = clientID
    }

    var metadataHost: String { shell.endpoints.azureMetadata.authority }

    package func identity(_ deadline: CloudDeadline) async throws(CloudError) -> CloudIdentity {
        let reply = try await metadata(AzureMetadata.instanceTarget, deadline)
        return try AzureMetadata.identity(reply, metadataHost)
    }

    /// Reads one value from the metadata service, and throws unless the status is 2xx.
    func metadata(
        _ target: String, _ deadline: CloudDeadline
    ) async throws(CloudError) -> OutboundResponse {
        let reply = try await shell.metadata(
            AzureMetadata.get(shell.endpoints.azureMetadata, target), deadline, retryStatuses: [410]
        )
        if reply.isSuccess { return reply }
        throw AzureFault.metadata(reply, metadataHost)
    }

    func token(
        _ audience: String, _ deadline: CloudDeadline
    ) async throws(CloudError) -> BearerToken {
        if let token = tokens.token(audience, now: shell.clocks.wall) { return token }
        let request = AzureMetadata.token(
            shell.endpoints.azureMetadata, audience: audience, clientID: clientID)
        // 404 and 410 mean that the service is being updated ("How to use managed identities …",
        // section "Retry guidance").
        let reply = try await shell.metadata(request, deadline, retryStatuses: [404, 410])
        guard reply.isSuccess else {
            if reply.status == 400 || reply.status == 403 {
                throw .noIdentity(.azure, detail: AzureFault.detail(reply))
            }
            throw AzureFault.metadata(reply, metadataHost)
        }
        let token = try AzureMetadata.bearer(reply, metadataHost, now: shell.clocks.wall)
        tokens.store(token, for: audience)
        return token
    }

    /// Sends a request with a token of the VM's identity. If the token is refused, replaces it and
    /// retries once.
    ///
    /// - Parameter permission: The permission that the request needs, for error messages.
    /// - Returns: The 2xx response, and the number of API calls made.
    func authorized(
        _ request: OutboundRequest, audience: String, permission: String, _ deadline: CloudDeadline
    ) async throws(CloudError) -> (reply: OutboundResponse, callCount: Int) {
        for attempt in 1...2 {
            let token = try await token(audience, deadline)
            var outgoing = request
            outgoing.headers.append(.init(name: "authorization", value: "Bearer \(token.text)"))
            let reply = try await shell.once(outgoing, deadline)
            if reply.isSuccess { return (reply, attempt) }
            let error = AzureFault.error(
                reply, service: request.endpoint.authority, permission: permission)
            guard case .credentialsRefused = error, attempt == 1 else { throw error }
            tokens.drop(token, of: audience)
        }
        preconditionFailure("the second try returns or throws")
    }
}
