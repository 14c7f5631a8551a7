import Core
import Foundation
import HTTPTransport

/// `GetSecretValue` and `PutSecretValue` (AWS Secrets Manager API Reference), JSON protocol 1.1.
enum AWSSecrets {
    static let permission = "secretsmanager:GetSecretValue"

    static func get(_ endpoint: HTTPEndpoint, arn: String) throws(CloudError) -> OutboundRequest {
        try request(endpoint, "GetSecretValue", ["SecretId": arn])
    }

    /// - Parameter version: The id of the new version. The API requires it; SDKs generate it.
    static func put(
        _ endpoint: HTTPEndpoint, arn: String, text: String, version: UUID
    ) throws(CloudError) -> OutboundRequest {
        try request(
            endpoint, "PutSecretValue",
            ["SecretId": arn, "SecretString": text, "ClientRequestToken": version.uuidString])
    }

    private static func request(
        _ endpoint: HTTPEndpoint, _ action: String, _ fields: [String: String]
    ) throws(CloudError) -> OutboundRequest {
        OutboundRequest(
            "POST", endpoint, "/",
            headers: [
                ("content-type", "application/x-amz-json-1.1"),
                ("x-amz-target", "secretsmanager.\(action)"),
            ], body: try JSONReply.encode(fields), replyBytesMax: CloudLimits.secretBytesMax * 8)
    }

    private struct Value: Decodable {
        let text: String?

        enum CodingKeys: String, CodingKey { case text = "SecretString" }
    }

    static func value(_ reply: OutboundResponse, _ host: String) throws(CloudError) -> [UInt8] {
        guard let text = try JSONReply.decode(Value.self, reply, from: host).text else {
            throw .malformed(host, what: "a binary secret; store it as text")
        }
        return Array(text.utf8)
    }
}

extension AWSClient {
    func secret(
        arn: String, region: String, _ deadline: CloudDeadline
    ) async throws(CloudError) -> [UInt8] {
        let endpoint = shell.endpoints.awsSecrets(region)
        let (reply, _) = try await signed(
            try AWSSecrets.get(endpoint, arn: arn), service: "secretsmanager", region: region,
            permission: "\(AWSSecrets.permission) on \(arn)", deadline)
        return try AWSSecrets.value(reply, endpoint.authority)
    }

    func putSecret(
        _ text: String, arn: String, region: String, _ deadline: CloudDeadline
    ) async throws(CloudError) {
        let request = try AWSSecrets.put(
            shell.endpoints.awsSecrets(region), arn: arn, text: text, version: UUID())
        _ = try await signed(
            request, service: "secretsmanager", region: region,
            permission: "secretsmanager:PutSecretValue on \(arn)", deadline)
    }
}
