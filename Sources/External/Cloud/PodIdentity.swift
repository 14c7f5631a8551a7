import Core
import Foundation
import HTTPTransport
import S3Base

/// The identity that a platform gives a pod through variables: on EKS by IAM roles for service
/// accounts or by Pod Identity, on AKS by Workload ID. GKE uses the metadata service instead.
package struct PodIdentity: Sendable, Equatable {
    private enum Variable: String, CaseIterable {
        case role = "AWS_ROLE_ARN"
        case webTokenFile = "AWS_WEB_IDENTITY_TOKEN_FILE"
        case agentURL = "AWS_CONTAINER_CREDENTIALS_FULL_URI"
        case agentTokenFile = "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"
        case region = "AWS_REGION"
        case defaultRegion = "AWS_DEFAULT_REGION"
        case azureClient = "AZURE_CLIENT_ID"
        case azureTenant = "AZURE_TENANT_ID"
        case azureTokenFile = "AZURE_FEDERATED_TOKEN_FILE"
        case azureAuthority = "AZURE_AUTHORITY_HOST"
    }

    private struct AzureGrant: Decodable {
        let token: String
        let seconds: UInt32

        enum CodingKeys: String, CodingKey {
            case token = "access_token"
            case seconds = "expires_in"
        }
    }

    private static let tokenBytesMax = 64 << 10
    /// Where a token may travel without TLS: this machine, and the agent of EKS Pod Identity.
    private static let agents = ["127.0.0.0/8", "::1", "169.254.170.23", "fd00:ec2::23"]
        .compactMap { IPRange($0) }

    private var values: [Variable: String] = [:]

    package init(environment: [String: String] = [:]) {
        for variable in Variable.allCases { values[variable] = environment[variable.rawValue] }
    }

    package var hasAWSRole: Bool { usesWebIdentity || values[.agentURL] != nil }
    var hasAzureIdentity: Bool { values[.azureTokenFile] != nil }
    /// Without a role, the variables are those of a client of the cluster.
    var awsRegion: String? { hasAWSRole ? values[.region] ?? values[.defaultRegion] : nil }
    private var usesWebIdentity: Bool { values[.role] != nil && values[.webTokenFile] != nil }

    /// A web identity goes first, as in the SDKs.
    func awsCredentials(
        region: String, _ shell: CloudShell, _ deadline: CloudDeadline
    ) async throws(CloudError) -> AWSCredentials {
        let request =
            usesWebIdentity ? try assumeRole(at: shell.endpoints.sts(region)) : try agentRequest()
        let reply = try await shell.send(request, deadline, limit: CloudLimits.callTime)
        let host = request.endpoint.authority
        guard reply.isSuccess else {
            throw AWSFault.error(reply, service: host, permission: "the trust of its role")
        }
        return usesWebIdentity
            ? try Self.credentials(fromSTS: reply, host) : try AWSMetadata.credentials(reply, host)
    }

    func azureToken(
        _ audience: String, _ shell: CloudShell, _ deadline: CloudDeadline
    ) async throws(CloudError) -> BearerToken {
        let url = values[.azureAuthority] ?? "https://login.microsoftonline.com/"
        let (endpoint, _) = try Self.destination(url, of: .azureAuthority)
        let form = [
            ("grant_type", "client_credentials"), ("client_id", try required(.azureClient)),
            ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
            ("client_assertion", try token(in: .azureTokenFile)), ("scope", audience + ".default"),
        ]
        var request = AWSSigning.query(endpoint, form, replyBytesMax: CloudLimits.metadataBytesMax)
        request.target = "/\(PercentCoding.encoded(try required(.azureTenant)))/oauth2/v2.0/token"
        let reply = try await shell.send(request, deadline, limit: CloudLimits.callTime)
        guard reply.isSuccess else {
            throw .refused(
                endpoint.authority, status: reply.status, detail: AzureFault.detail(reply))
        }
        let grant = try JSONReply.decode(AzureGrant.self, reply, from: endpoint.authority)
        guard
            let token = BearerToken(
                grant.token, lifetime: .seconds(grant.seconds), now: shell.clocks.wall)
        else { throw .malformed(endpoint.authority, what: "no token") }
        return token
    }

    private func assumeRole(at endpoint: HTTPEndpoint) throws(CloudError) -> OutboundRequest {
        let form = [
            ("Action", "AssumeRoleWithWebIdentity"), ("Version", "2011-06-15"),
            ("RoleArn", try required(.role)), ("RoleSessionName", "dstorage"),
            ("WebIdentityToken", try token(in: .webTokenFile)),
        ]
        return AWSSigning.query(endpoint, form, replyBytesMax: CloudLimits.metadataBytesMax)
    }

    private func agentRequest() throws(CloudError) -> OutboundRequest {
        let (endpoint, rest) = try Self.destination(try required(.agentURL), of: .agentURL)
        let headers =
            values[.agentTokenFile] == nil
            ? [] : [("authorization", try token(in: .agentTokenFile))]
        return OutboundRequest(
            "GET", endpoint, rest.hasPrefix("/") ? rest : "/" + rest, headers: headers)
    }

    static func credentials(
        fromSTS reply: OutboundResponse, _ host: String
    ) throws(CloudError) -> AWSCredentials {
        let root = try? XMLReader.read(reply.body)
        guard let grant = root?.child("AssumeRoleWithWebIdentityResult")?.child("Credentials"),
            let key = grant.text(of: "AccessKeyId"), let secret = grant.text(of: "SecretAccessKey"),
            let token = grant.text(of: "SessionToken"),
            let seconds = grant.text(of: "Expiration").flatMap(JSONReply.seconds)
        else { throw .malformed(host, what: "incomplete credentials") }
        return AWSCredentials(
            accessKey: key, secret: secret, token: token,
            expires: WallTime(milliseconds: seconds * 1000))
    }

    private static func destination(
        _ url: String, of variable: Variable
    ) throws(CloudError) -> (HTTPEndpoint, rest: String) {
        if let (endpoint, rest) = HTTPEndpoint.split(url) {
            let address = IPAddress(endpoint.host.filter { $0 != "[" && $0 != "]" })
            let isAgent = address.map { address in agents.contains { $0.contains(address) } }
            if endpoint.isSecure || isAgent ?? (endpoint.host == "localhost") {
                return (endpoint, rest)
            }
        }
        throw .podIdentity("\(variable.rawValue) is neither an https URL nor a local agent")
    }

    private func required(_ variable: Variable) throws(CloudError) -> String {
        guard let value = values[variable] else {
            throw .podIdentity("\(variable.rawValue) is not set")
        }
        return value
    }

    /// Read each time, because the kubelet replaces it.
    private func token(in variable: Variable) throws(CloudError) -> String {
        let file = FileHandle(forReadingAtPath: try required(variable))
        guard let data = try? file?.read(upToCount: Self.tokenBytesMax + 1),
            let token = OutboundResponse(status: 200, body: Array(data)).textLine(
                max: Self.tokenBytesMax)
        else {
            throw .podIdentity("the file in \(variable.rawValue) is unreadable or holds no token")
        }
        return token
    }
}
