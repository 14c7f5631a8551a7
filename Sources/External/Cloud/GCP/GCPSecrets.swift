import Core
import HTTPTransport
import S3Base

/// Reading, adding and destroying versions of a secret (Secret Manager API, v1).
enum GCPSecrets {
    static let permission = "secretmanager.versions.access"

    /// - Parameter name: `projects/P/secrets/S/versions/V`, checked.
    static func access(_ endpoint: HTTPEndpoint, name: String) -> OutboundRequest {
        OutboundRequest(
            "GET", endpoint, "/v1/\(name):access", replyBytesMax: CloudLimits.secretBytesMax * 4)
    }

    private struct Document: Codable {
        struct Payload: Codable {
            let data: String
            let dataCrc32c: String?
        }

        let payload: Payload
    }

    static func value(_ reply: OutboundResponse, _ host: String) throws(CloudError) -> [UInt8] {
        let payload = try JSONReply.decode(Document.self, reply, from: host).payload
        guard let bytes = Base64.decode(payload.data) else {
            throw .malformed(host, what: "invalid base64")
        }
        if let text = payload.dataCrc32c, let expected = UInt32(text) {
            guard CRC32C.of(bytes) == expected else {
                throw .malformed(host, what: "checksum mismatch")
            }
        }
        return bytes
    }

    /// `projects/P/secrets/S` of a version's name.
    static func secret(of name: String) -> String {
        name.split(separator: "/").prefix(4).joined(separator: "/")
    }

    static func add(
        _ endpoint: HTTPEndpoint, secret: String, _ bytes: [UInt8]
    ) throws(CloudError) -> OutboundRequest {
        let payload = Document.Payload(
            data: Base64.encode(bytes), dataCrc32c: "\(CRC32C.of(bytes))")
        return post(
            endpoint, "\(secret):addVersion", try JSONReply.encode(Document(payload: payload)))
    }

    static func list(_ endpoint: HTTPEndpoint, secret: String) -> OutboundRequest {
        OutboundRequest(
            "GET", endpoint, "/v1/\(secret)/versions?pageSize=100&filter=state%3AENABLED")
    }

    static func destroy(_ endpoint: HTTPEndpoint, secret: String, version: Int) -> OutboundRequest {
        post(endpoint, "\(secret)/versions/\(version):destroy", Array("{}".utf8))
    }

    private static func post(_ endpoint: HTTPEndpoint, _ path: String, _ body: [UInt8])
        -> OutboundRequest
    {
        OutboundRequest(
            "POST", endpoint, "/v1/\(path)", headers: [("content-type", "application/json")],
            body: body)
    }

    private struct VersionList: Decodable {
        struct Version: Decodable { let name: String }

        let versions: [Version]?
    }

    /// The numbers of the listed versions that are not among the newest.
    static func obsoleteVersions(_ reply: OutboundResponse, _ host: String) throws(CloudError)
        -> [Int]
    {
        let versions = try JSONReply.decode(VersionList.self, reply, from: host).versions ?? []
        let numbers = versions.compactMap { Int(GCPMetadata.lastPart($0.name)) }.sorted()
        return Array(
            numbers.dropLast(CloudLimits.secretVersionsKept)
                .prefix(CloudLimits.secretVersionsDestroyedMax))
    }
}

extension GCPClient {
    func secret(name: String, _ deadline: CloudDeadline) async throws(CloudError) -> [UInt8] {
        let endpoint = shell.endpoints.gcpSecrets
        do throws(CloudError) {
            let (reply, _) = try await authorized(
                GCPSecrets.access(endpoint, name: name),
                permission: "\(GCPSecrets.permission) on \(name)", deadline)
            return try GCPSecrets.value(reply, endpoint.authority)
        } catch {
            // The version is disabled or destroyed.
            if case .refused(_, 400, let detail) = error, detail.hasPrefix("FAILED_PRECONDITION") {
                throw .notFound(detail)
            }
            throw error
        }
    }

    func addVersion(_ text: String, name: String, _ deadline: CloudDeadline)
        async throws(CloudError)
    {
        let secret = GCPSecrets.secret(of: name)
        _ = try await authorized(
            try GCPSecrets.add(shell.endpoints.gcpSecrets, secret: secret, Array(text.utf8)),
            permission: "secretmanager.versions.add on \(secret)", deadline)
    }

    func pruneVersions(name: String, _ deadline: CloudDeadline) async throws(CloudError) {
        let endpoint = shell.endpoints.gcpSecrets
        let secret = GCPSecrets.secret(of: name)
        let (reply, _) = try await authorized(
            GCPSecrets.list(endpoint, secret: secret),
            permission: "secretmanager.versions.list on \(secret)", deadline)
        for version in try GCPSecrets.obsoleteVersions(reply, endpoint.authority) {
            _ = try await authorized(
                GCPSecrets.destroy(endpoint, secret: secret, version: version),
                permission: "secretmanager.versions.destroy on \(secret)", deadline)
        }
    }
}
