import HTTPTransport

/// HTTP requests to one provider, limited in time and size. Redirects are not followed.
struct ProviderClient: Sendable {
    /// Key fetches do not queue behind sign-ins.
    private static let sockets = HTTPSender(
        .outbound(
            connectionsPerHost: 2 * OIDCLimits.redemptionsMax,
            connectTimeout: OIDCLimits.requestTime, idleTimeout: .seconds(60)))

    let issuer: Issuer
    /// `nil` if the issuer's CA certificates cannot be read.
    let transport: (any S3Transport)?

    static func transport(for issuer: Issuer) -> (any S3Transport)? {
        let pem = issuer.caCertificates
        guard let tls = try? pem.isEmpty ? ClientTLS() : ClientTLS(trusting: pem) else {
            return nil
        }
        return TimedTransport(limit: OIDCLimits.requestTime, tls: tls, http: sockets)
    }

    func metadata() async throws(OIDCError) -> ProviderMetadata {
        var discovery: DiscoveryDocument?
        var keysURL = issuer.keysURL
        if keysURL.isEmpty || issuer.offersSignIn {
            let document: DiscoveryDocument = try decode(
                "discovery document", try await send(to: issuer.discoveryURL))
            try document.check(for: issuer)
            discovery = document
            if keysURL.isEmpty { keysURL = document.keysURL }
        }
        let set: KeySet = try decode("key set", try await send(to: keysURL))
        guard set.keys.count <= OIDCLimits.keysMax else {
            throw issuer.unavailable(
                "it has \(set.keys.count) signing keys, and the limit is \(OIDCLimits.keysMax)")
        }
        return ProviderMetadata(keys: set, discovery: discovery)
    }

    func decode<Value: Decodable>(_ name: String, _ reply: OutboundResponse) throws(OIDCError)
        -> Value
    {
        guard reply.isSuccess else {
            throw issuer.unavailable("the request for its \(name) got status \(reply.status)")
        }
        guard let value = Value.decoded(json: reply.body) else {
            throw issuer.unavailable("its \(name) is not the expected JSON")
        }
        return value
    }

    /// A POST with `form`, or else a GET.
    func send(
        to url: String, form: String? = nil, authorization: String? = nil
    ) async throws(OIDCError) -> OutboundResponse {
        guard let transport else { throw issuer.unavailable("its CA certificates are not PEM") }
        guard let (endpoint, rest) = HTTPEndpoint.split(url) else {
            throw issuer.unavailable("\(OIDCError.quoted(url)) is not a URL")
        }
        // Requests are rare, and a code cannot be sent again if an idle connection turns out dead.
        var headers = [
            ("accept", "application/json, application/jwk-set+json"), ("user-agent", "dstorage"),
            ("connection", "close"),
        ]
        if form != nil { headers.append(("content-type", "application/x-www-form-urlencoded")) }
        if let authorization { headers.append(("authorization", authorization)) }
        let request = OutboundRequest(
            form == nil ? "GET" : "POST", endpoint, rest.hasPrefix("/") ? rest : "/" + rest,
            headers: headers, body: Array((form ?? "").utf8),
            replyBytesMax: OIDCLimits.responseBytesMax)
        do {
            return try await transport.send(request, receive: nil)
        } catch TransportError.unreachable(let host, let reason, _) {
            throw issuer.unavailable("cannot reach \(host) (\(reason))")
        } catch {
            throw issuer.unavailable("\(error)")
        }
    }
}
