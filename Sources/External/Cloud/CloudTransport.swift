import HTTPTransport

/// The interface through which the cloud clients send all HTTP requests. Tests replace it.
package protocol CloudTransport: Sendable {
    /// - Parameter limit: From connecting to the last byte of the reply.
    /// - Returns: The reply, whatever its status. Redirects are replies like others.
    /// - Throws: ``CloudError/unreachable(_:reason:)``, ``CloudError/late(_:)``,
    ///   ``CloudError/tooLong(_:bytesMax:)``, ``CloudError/cancelled``.
    func send(
        _ request: OutboundRequest, within limit: Duration
    ) async throws(CloudError) -> OutboundResponse
}

extension HTTPSender: CloudTransport {
    package func send(
        _ request: OutboundRequest, within limit: Duration
    ) async throws(CloudError) -> OutboundResponse {
        do {
            return try await exchange(request, within: limit)
        } catch {
            switch Self.translated(error, request) {
            case .unreachable(let host, let reason, _): throw .unreachable(host, reason: reason)
            case .late(let name): throw .late(name)
            case .tooLong(let name, let max): throw .tooLong(name, bytesMax: max)
            case .cancelled: throw .cancelled
            }
        }
    }
}
