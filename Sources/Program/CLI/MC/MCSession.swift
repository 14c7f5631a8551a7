import Cloud
import Core
import Foundation
import HTTPTransport
import S3Base
import S3Client

/// Requests to the server of an alias. An alias has no region, so the session learns it.
final class MCSession {
    /// Scripts sleep for as long as MinIO takes to start, which may be too short for this server.
    private static let connectTimeout = Duration.seconds(2)
    private static let unavailableTimeout = Duration.seconds(30)
    static let retryPause = Duration.milliseconds(200)

    let connection: EndpointConnection
    private let alias: MCAlias
    private var region = "us-east-1"

    init(_ alias: MCAlias, _ options: MCOptions) throws {
        guard let endpoint = HTTPEndpoint(alias.url) else {
            throw CommandFailure("Invalid URL. Use http://host[:port] or https://host[:port].")
        }
        self.alias = alias
        connection = EndpointConnection(
            host: endpoint.host, port: endpoint.port,
            tls: endpoint.isSecure ? try Self.tls(options) : nil)
    }

    convenience init(_ target: MCTarget, _ options: MCOptions) throws {
        try self.init(MCAliases.resolve(target.alias, in: options.directory), options)
    }

    private static func tls(_ options: MCOptions) throws -> ClientTLS {
        let environment = ProcessInfo.processInfo.environment
        var tls = try ClientTLS(caFile: environment["SSL_CERT_FILE"], environment: environment)
        tls.verifiesCertificate = options.verifiesCertificates
        let directory = options.directory + "/certs/CAs"
        guard FileManager.default.fileExists(atPath: directory) else { return tls }
        for name in try FileManager.default.contentsOfDirectory(atPath: directory)
        where !name.hasPrefix(".") && !name.hasSuffix(".key") {
            try tls.trust("\(directory)/\(name)")
        }
        return tls
    }

    static func path(ofBucket name: String) throws -> String {
        guard !name.isEmpty else { throw CommandFailure("Bucket name cannot be empty.") }
        return "/" + PercentCoding.encoded(name)
    }

    /// - Parameter tolerated: Error codes that are returned as a reply.
    @discardableResult
    func send(
        _ method: String, _ target: String, headers: [(String, String)] = [], body: [UInt8] = [],
        tolerating tolerated: Set<String> = []
    ) async throws -> OutboundResponse {
        let request = OutboundRequest(
            method, connection.address, target, headers: headers, body: body,
            replyBytesMax: S3Client.documentBytesMax)
        var reply = try await retrying(request)
        if reply.status == 400, let named = reply.headers["x-amz-bucket-region"],
            named != region, S3Route.isRegion(named)
        {
            region = named
            reply = try await retrying(request)
        }
        if let fault = S3Fault(in: reply, method: method), !tolerated.contains(fault.code) {
            throw CommandFailure("\(fault.message) (\(fault.status) \(fault.code))")
        }
        return reply
    }

    func document(_ target: String) async throws -> XMLElement {
        let bounds = XMLReader.Bounds(bytesMax: S3Client.documentBytesMax, elementsMax: 100_000)
        return try XMLReader.read(try await send("GET", target).body, within: bounds)
    }

    private func retrying(_ request: OutboundRequest) async throws -> OutboundResponse {
        var signer = SigV4Signer(
            accessKey: alias.accessKey, secret: alias.secretKey, region: region)
        signer.sessionToken = alias.sessionToken
        let signed =
            alias.accessKey.isEmpty
            ? request : request.withContentMD5.signed(by: signer, now: SystemClocks().wall)
        let start = ContinuousClock.now
        while true {
            do {
                let reply = try await connection.send(signed, receive: nil)
                if reply.status != 503 || .now > start + Self.unavailableTimeout { return reply }
            } catch {
                if .now > start + Self.connectTimeout { throw error }
            }
            try await Task.sleep(for: Self.retryPause)
        }
    }
}
