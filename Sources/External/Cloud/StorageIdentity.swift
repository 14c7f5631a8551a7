import Core
import HTTPTransport
import S3Base
import Synchronization

/// Addresses and authorizes requests to a cloud's object storage with the identity of this pod, or
/// else of this machine.
package final class StorageIdentity: Sendable {
    package enum Service: Sendable, Equatable {
        /// `nil`: the instance's region.
        case s3(region: String?)
        /// The XML API of Google Cloud Storage.
        case gcs
        /// With the host name of the storage account.
        case azureBlob(String)
    }

    /// Bearer tokens need 2017-11-09 or later.
    private static let azureVersion = "2023-11-03"

    package let service: Service
    private let clients: CloudClients
    private let pod: PodIdentity
    private let instanceRegion = Mutex<String?>(nil)

    package init(_ service: Service, clients: CloudClients, pod: PodIdentity = PodIdentity()) {
        self.pod = pod
        self.service = service
        self.clients = clients
    }

    /// - Parameters:
    ///   - target: Path-style and percent-encoded.
    ///   - limit: For fetching credentials.
    package func request(
        _ method: String, _ target: String, headers: [(String, String)], body: [UInt8],
        within limit: Duration
    ) async throws(CloudError) -> OutboundRequest {
        let shell = clients.shell
        let deadline = shell.round(limit)
        func bearer(_ token: BearerToken, _ endpoint: HTTPEndpoint, _ more: [(String, String)])
            -> OutboundRequest
        {
            let all = headers + more + [("authorization", "Bearer \(token.text)")]
            return OutboundRequest(method, endpoint, target, headers: all, body: body)
                .withContentMD5
        }
        switch service {
        case .s3(let configured):
            let region = try await region(configured ?? pod.awsRegion, deadline)
            let credentials =
                pod.hasAWSRole
                ? try await clients.aws.cachedCredentials { () throws(CloudError) in
                    try await pod.awsCredentials(region: region, shell, deadline)
                } : try await clients.aws.roleCredentials(deadline)
            return AWSSigning.sign(
                OutboundRequest(
                    method, shell.endpoints.s3(region), target, headers: headers, body: body
                ).withContentMD5,
                credentials, region: region, service: "s3", now: shell.clocks.wall)
        case .gcs:
            return bearer(
                try await clients.gcp.token(deadline), shell.endpoints.gcpStorage,
                [("date", HTTPDate.format(shell.clocks.wall))])
        case .azureBlob(let host):
            return bearer(
                try await azureToken(deadline),
                shell.endpoints.azureBlob(host),
                [
                    ("x-ms-version", Self.azureVersion),
                    ("x-ms-date", HTTPDate.format(shell.clocks.wall)),
                ])
        }
    }

    /// The next request fetches new credentials.
    package func forgetCredentials() {
        switch service {
        case .s3: clients.aws.forgetCredentials()
        case .gcs: clients.gcp.tokens.forget(GCPMetadata.tokenPath)
        case .azureBlob: clients.azure.tokens.forget(AzureMetadata.storage)
        }
    }

    private func azureToken(_ deadline: CloudDeadline) async throws(CloudError) -> BearerToken {
        let audience = AzureMetadata.storage
        let shell = clients.shell
        guard pod.hasAzureIdentity else { return try await clients.azure.token(audience, deadline) }
        if let known = clients.azure.tokens.token(audience, now: shell.clocks.wall) { return known }
        let token = try await pod.azureToken(audience, shell, deadline)
        clients.azure.tokens.store(token, for: audience)
        return token
    }

    private func region(
        _ configured: String?, _ deadline: CloudDeadline
    ) async throws(CloudError) -> String {
        if let configured {
            // It becomes part of a host name.
            guard AWSMetadata.isRegion(configured) else {
                throw .notFound("the AWS region '\(ErrorText.sanitized(configured))'")
            }
            return configured
        }
        if let known = instanceRegion.withLock({ $0 }) { return known }
        let region = try await clients.aws.identity(deadline).region
        instanceRegion.withLock { $0 = region }
        return region
    }
}
