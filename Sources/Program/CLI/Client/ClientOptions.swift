import ArgumentParser
import Core
import Foundation
import HTTPTransport
import NodeConfiguration
import S3Base

/// The endpoint and credentials of a command. In order of precedence, they come from flags, a dev
/// cluster's `client.env`, the variables of standard S3 clients, or, in a gateway's container, that
/// gateway's own address and root key.
struct ClientOptions: ParsableArguments {
    @Option(help: "URL of a gateway. Default: AWS_ENDPOINT_URL.")
    var endpoint: String?
    @Option(help: "Access key. Default: AWS_ACCESS_KEY_ID.")
    var accessKey: String?
    @Option(help: "File with the secret key. Default: AWS_SECRET_ACCESS_KEY.")
    var secretKeyFile: String?
    @Option(help: "File with the token of temporary credentials. Default: AWS_SESSION_TOKEN.")
    var sessionTokenFile: String?
    @Option(help: "Region to sign for. Default: AWS_REGION, else us-east-1.")
    var region: String?
    @Option(
        help: "Directory of a dev cluster (.dstorage): reads endpoint and keys from its client.env."
    )
    var home: String?
    @Option(name: .customLong("tls-ca-file"), help: "\(ClientTLS.flagHelp)")
    var caFile: String?

    /// Whether a flag or the environment says which gateway to ask.
    func namesGateway(_ environment: [String: String]) -> Bool {
        endpoint != nil || home != nil || !(environment["AWS_ENDPOINT_URL"] ?? "").isEmpty
    }

    /// Whether the URL comes from the user, not from a dev cluster or the local gateway.
    func namesEndpoint(_ environment: [String: String]) -> Bool {
        endpoint != nil || home == nil && namesGateway(environment)
    }

    func client() throws -> SignedClient {
        var environment = SettingText.environment
        let isLocal = !namesGateway(environment)
        let local = try LocalNode.clientEnvironment(environment, prefersTLS: caFile != nil)
        environment.merge(local) { given, _ in given }
        if let home {
            environment.merge(try DevHome(path: home).clientEnvironment()) { $1 }
        }
        var missing: [String] = []
        func needed(_ flag: String?, _ name: String) -> String {
            if let value = flag?.trimmed ?? environment[name], !value.isEmpty { return value }
            missing.append(name)
            return ""
        }
        let url = needed(endpoint, "AWS_ENDPOINT_URL")
        let access = needed(accessKey, "AWS_ACCESS_KEY_ID")
        let secret: String
        if let secretKeyFile {
            secret = try CommandFailure.reading(secretKeyFile.trimmed)
        } else {
            secret = needed(nil, "AWS_SECRET_ACCESS_KEY")
        }
        guard missing.isEmpty else {
            throw ValidationError(
                "\(missing.joined(separator: ", ")) not set; set it, or select a dev cluster with --home"
            )
        }
        var tls = try ClientTLS(for: url, caFile: caFile, environment: environment)
        if isLocal { tls = try tls?.forLocalGateway(environment) }
        var signer = SigV4Signer(
            accessKey: access, secret: secret,
            region: region?.trimmed ?? environment["AWS_REGION"] ?? "us-east-1")
        signer.sessionToken = try sessionToken(of: access)
        return try SignedClient(endpoint: url, tls: tls, signer: signer)
    }

    /// The variable belongs to the temporary key beside it. One that is left over from other
    /// credentials must not make a long-term key fail.
    private func sessionToken(of accessKey: String) throws -> String? {
        let token =
            try sessionTokenFile.map { try CommandFailure.reading($0.trimmed) }
            ?? (accessKey.hasPrefix("ASIA") ? SettingText.environment["AWS_SESSION_TOKEN"] : nil)
        guard token?.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) != false else {
            throw ValidationError("the session token must be one line of ASCII without spaces")
        }
        return token
    }
}
