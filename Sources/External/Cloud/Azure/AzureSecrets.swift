import Core
import HTTPTransport
import S3Base

/// `Get Secret` and `Set Secret` (Azure Key Vault REST API, 7.4).
enum AzureSecrets {
    static let permission = "Microsoft.KeyVault/vaults/secrets/getSecret/action"

    /// - Parameter path: `/secrets/NAME` or `/secrets/NAME/VERSION`, checked.
    static func get(_ endpoint: HTTPEndpoint, path: String) -> OutboundRequest {
        OutboundRequest(
            "GET", endpoint, "\(path)?api-version=7.4",
            replyBytesMax: CloudLimits.secretBytesMax * 8)
    }

    /// - Parameter path: `/secrets/NAME`, checked.
    static func set(
        _ endpoint: HTTPEndpoint, path: String, text: String
    ) throws(CloudError) -> OutboundRequest {
        OutboundRequest(
            "PUT", endpoint, "\(path)?api-version=7.4",
            headers: [("content-type", "application/json")],
            body: try JSONReply.encode(["value": text]))
    }

    private struct Value: Decodable { let value: String }

    static func value(_ reply: OutboundResponse, _ host: String) throws(CloudError) -> [UInt8] {
        Array(try JSONReply.decode(Value.self, reply, from: host).value.utf8)
    }
}

extension AzureClient {
    func secret(
        vault: String, path: String, _ deadline: CloudDeadline
    ) async throws(CloudError) -> [UInt8] {
        let endpoint = shell.endpoints.azureVault(vault)
        let (reply, _) = try await authorized(
            AzureSecrets.get(endpoint, path: path), audience: AzureMetadata.vault,
            permission:
                "\(AzureSecrets.permission) on \(vault)\(path) (role Key Vault Secrets User)",
            deadline)
        return try AzureSecrets.value(reply, endpoint.authority)
    }

    func setSecret(
        _ text: String, vault: String, path: String, _ deadline: CloudDeadline
    ) async throws(CloudError) {
        _ = try await authorized(
            try AzureSecrets.set(shell.endpoints.azureVault(vault), path: path, text: text),
            audience: AzureMetadata.vault,
            permission: "Microsoft.KeyVault/vaults/secrets/setSecret/action on \(vault)\(path)",
            deadline)
    }
}
