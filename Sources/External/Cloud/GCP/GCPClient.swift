import Core
import HTTPTransport

/// A node's client for Google Cloud. It caches the token of the instance's service account.
package final class GCPClient: Sendable {
    let shell: CloudShell
    let tokens = TokenCache()

    package init(shell: CloudShell) { self.shell = shell }

    var metadataHost: String { shell.endpoints.gcpMetadata.authority }

    package func identity(_ deadline: CloudDeadline) async throws(CloudError) -> CloudIdentity {
        let project = try await text("project/project-id", deadline)
        guard GCPMetadata.isProject(project) else {
            throw .malformed(metadataHost, what: "no project")
        }
        let zone = GCPMetadata.lastPart(try await text("instance/zone", deadline))
        return CloudIdentity(
            cloud: .gcp, instanceID: try await text("instance/id", deadline),
            instanceName: try await text("instance/name", deadline),
            region: GCPMetadata.region(ofZone: zone), zone: zone,
            address: try await text("instance/network-interfaces/0/ip", deadline),
            account: project,
            group: try await optionalText("instance/attributes/created-by", deadline))
    }

    func text(_ path: String, _ deadline: CloudDeadline) async throws(CloudError) -> String {
        guard let text = try await optionalText(path, deadline) else {
            throw .malformed(metadataHost, what: "no \(path)")
        }
        return text
    }

    /// - Returns: `nil` for a value that is not set (404).
    private func optionalText(
        _ path: String, _ deadline: CloudDeadline
    ) async throws(CloudError) -> String? {
        let reply = try await metadata(path, deadline)
        return reply.status == 404 ? nil : reply.textLine()
    }

    /// Reads one value from the metadata server, and throws unless the status is 2xx or 404.
    func metadata(_ path: String, _ deadline: CloudDeadline) async throws(CloudError)
        -> OutboundResponse
    {
        let reply = try await shell.metadata(
            GCPMetadata.get(shell.endpoints.gcpMetadata, path), deadline)
        return try checked(reply, path)
    }

    func checked(_ reply: OutboundResponse, _ path: String) throws(CloudError) -> OutboundResponse {
        guard GCPMetadata.isGoogle(reply) else { throw .notThisCloud(.gcp) }
        if reply.isSuccess || reply.status == 404 { return reply }
        if reply.status >= 500 || reply.status == 429 {
            throw .unavailable(
                metadataHost, status: reply.status, detail: "", after: reply.retryAfter)
        }
        throw .refused(metadataHost, status: reply.status, detail: path)
    }

    func token(_ deadline: CloudDeadline) async throws(CloudError) -> BearerToken {
        let path = GCPMetadata.tokenPath
        if let token = tokens.token(path, now: shell.clocks.wall) { return token }
        let reply = try await metadata(path, deadline)
        if reply.status == 404 { throw .noIdentity(.gcp, detail: "no default service account") }
        let token = try GCPMetadata.token(reply, metadataHost, now: shell.clocks.wall)
        tokens.store(token, for: path)
        return token
    }

    /// Sends a request with the service account's token. If the token is refused, replaces it and
    /// retries once.
    ///
    /// - Parameter permission: The permission that the request needs, for error messages.
    /// - Returns: The 2xx response, and the number of API calls made.
    func authorized(
        _ request: OutboundRequest, permission: String, _ deadline: CloudDeadline
    ) async throws(CloudError) -> (reply: OutboundResponse, callCount: Int) {
        for attempt in 1...2 {
            let token = try await token(deadline)
            var outgoing = request
            outgoing.headers.append(.init(name: "authorization", value: "Bearer \(token.text)"))
            let reply = try await shell.once(outgoing, deadline)
            if reply.isSuccess { return (reply, attempt) }
            let error = GCPFault.error(
                reply, service: request.endpoint.authority, permission: permission)
            guard case .credentialsRefused = error, attempt == 1 else { throw error }
            tokens.drop(token, of: GCPMetadata.tokenPath)
        }
        preconditionFailure("the second try returns or throws")
    }
}
