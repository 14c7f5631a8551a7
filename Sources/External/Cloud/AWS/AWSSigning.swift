import Core
import HTTPTransport
import S3Base

/// Signs requests to AWS with the credentials of the instance's role.
enum AWSSigning {
    static func sign(
        _ request: OutboundRequest, _ credentials: AWSCredentials, region: String, service: String,
        now: WallTime
    ) -> OutboundRequest {
        var request = request
        request.headers.append(.init(name: "x-amz-security-token", value: credentials.token))
        let signer = SigV4Signer(
            accessKey: credentials.accessKey, secret: credentials.secret, region: region,
            service: service)
        return request.signed(by: signer, now: now)
    }

    /// `name=value&…` as a form, percent-encoded.
    static func form(_ parameters: [(String, String)]) -> [UInt8] {
        let pairs = parameters.map { "\($0)=\(PercentCoding.encoded($1))" }
        return Array(pairs.joined(separator: "&").utf8)
    }

    /// A request of the query protocol.
    static func query(
        _ endpoint: HTTPEndpoint, _ parameters: [(String, String)], replyBytesMax: Int
    ) -> OutboundRequest {
        OutboundRequest(
            "POST", endpoint, "/",
            headers: [("content-type", "application/x-www-form-urlencoded; charset=utf-8")],
            body: form(parameters), replyBytesMax: replyBytesMax)
    }
}

extension OutboundRequest {
    /// The signature covers the host, all headers and the body.
    package func signed(by signer: SigV4Signer, now: WallTime) -> OutboundRequest {
        let own = headers.map { ($0.name, $0.value) }
        var head = S3RequestHead(
            method: method, target: target, headers: S3Headers([("host", endpoint.authority)] + own)
        )
        signer.sign(&head, payload: Hex.encode(Digest.of(body, .sha256)), now: now)
        var signed = self
        signed.headers = head.headers.filter { $0.name != "host" }
            .map { Header(name: $0.name, value: $0.value) }
        return signed
    }
}
