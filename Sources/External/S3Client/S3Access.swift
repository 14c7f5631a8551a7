import Cloud
import Core
import HTTPTransport
import S3Base

/// Where the requests of a client go, and the credentials that they carry.
package enum S3Access: Sendable {
    /// Any S3 service.
    case key(HTTPEndpoint, SigV4Signer)
    case identity(StorageIdentity)

    /// For the metadata service, which is on this machine or does not exist.
    private static let identityTimeout = Duration.seconds(4)

    func request(
        _ method: String, _ target: String, headers: [(String, String)], body: [UInt8]
    ) async throws(CloudError) -> OutboundRequest {
        switch self {
        case .key(let endpoint, let signer):
            return OutboundRequest(method, endpoint, target, headers: headers, body: body)
                .withContentMD5.signed(by: signer, now: SystemClocks().wall)
        case .identity(let identity):
            return try await identity.request(
                method, target, headers: headers, body: body, within: Self.identityTimeout)
        }
    }

    /// - Returns: Whether the next request may carry other credentials.
    func renewCredentials() -> Bool {
        guard case .identity(let identity) = self else { return false }
        identity.forgetCredentials()
        return true
    }
}
