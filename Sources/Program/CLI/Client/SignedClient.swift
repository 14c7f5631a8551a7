import ArgumentParser
import Core
import Foundation
import HTTPTransport
import S3Base
import S3Client

/// The commands' client for a gateway: sends signed requests, one at a time.
struct SignedClient: Sendable {
    typealias Response = OutboundResponse

    /// `http://host:port` or `https://host:port`, without a slash at the end.
    let endpoint: String
    /// `nil` for plain HTTP.
    let tls: ClientTLS?
    let signer: SigV4Signer
    var s3: S3Client

    init(endpoint: String, tls: ClientTLS?, signer: SigV4Signer) throws {
        guard let components = URLComponents(string: endpoint), let name = components.host,
            !name.isEmpty, (1...65535).contains(components.port ?? 80),
            components.scheme == (tls == nil ? "http" : "https")
        else {
            throw ValidationError(
                "'\(endpoint.printable)' is not a URL; use http://host:port or https://host:port")
        }
        let connection = EndpointConnection(host: name, port: components.port, tls: tls)
        self.endpoint = connection.endpoint
        self.tls = tls
        self.signer = signer
        s3 = S3Client(.key(connection.address, signer), transport: connection)
    }

    /// The same credentials at another gateway.
    func at(_ address: HostPort, tls: ClientTLS?) throws -> SignedClient {
        try SignedClient(
            endpoint: "\(tls == nil ? "http" : "https")://\(address)", tls: tls, signer: signer)
    }

    /// - Parameters:
    ///   - target: Percent-encoded path and perhaps `?query`.
    ///   - receive: Takes the body of a successful response, piece by piece.
    /// - Throws: ``EndpointConnection/Unreachable``.
    func send(
        _ method: String, _ target: String, body: [UInt8] = [],
        receive: HTTPSender.Receiver? = nil
    ) async throws -> Response {
        try await s3.response(
            method, target, body: body, replyBytesMax: EndpointConnection.responseBytesMax,
            receive: receive)
    }

    /// Code and message of an S3 error, or the text as it is.
    static func errorText(_ xml: String) -> String {
        func element(_ name: String) -> String? {
            guard let start = xml.range(of: "<\(name)>"),
                let end = xml.range(of: "</\(name)>", range: start.upperBound..<xml.endIndex)
            else { return nil }
            return String(xml[start.upperBound..<end.lowerBound]).replacing("&quot;", with: "\"")
                .replacing("&lt;", with: "<").replacing("&gt;", with: ">")
                .replacing("&amp;", with: "&")
        }
        guard let code = element("Code") else { return xml.prefix(500).printable }
        return "\(code): \(element("Message") ?? "")".printable
    }
}

extension OutboundResponse {
    var text: String { String(decoding: body, as: UTF8.self) }
}
