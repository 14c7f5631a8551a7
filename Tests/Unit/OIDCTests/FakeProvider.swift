import Core
import Crypto
import Foundation
import HTTPTransport
import Logging
import Synchronization

@testable import OIDC

/// A provider without sockets, and the clock of its client.
final class FakeProvider: S3Transport, Clocks {
    struct State {
        var milliseconds: UInt64 = 0
        var keys: [String] = []
        var discovery = #"{"issuer": "https://idp.test", "jwks_uri": "https://idp.test/keys"}"#
        var isDown = false
        var targets: [String] = []
    }

    let state = Mutex(State())

    init(_ keys: String...) { state.withLock { $0.keys = keys } }

    var wall: WallTime { WallTime(milliseconds: 1_000_000) }
    var monotonic: MonotonicTime { MonotonicTime(milliseconds: state.withLock { $0.milliseconds }) }
    var targets: [String] { state.withLock { $0.targets } }
    var keyFetches: Int { targets.count { $0 == "/keys" } }

    func advance(_ milliseconds: UInt64) { state.withLock { $0.milliseconds += milliseconds } }

    func client(_ issuer: Issuer = Issuer(url: "https://idp.test")) -> IdentityProvider {
        IdentityProvider(
            client: ProviderClient(issuer: issuer, transport: self), clocks: self,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    }

    func send(_ request: OutboundRequest, receive: HTTPSender.Receiver?) -> OutboundResponse {
        state.withLock {
            $0.targets.append(request.target)
            let keys = #"{"keys": [\#($0.keys.joined(separator: ","))]}"#
            let body = request.target == "/keys" ? keys : $0.discovery
            return OutboundResponse(status: $0.isDown ? 503 : 200, body: Array(body.utf8))
        }
    }
}

struct SigningKey {
    static let claims = #""iss": "https://idp.test", "sub": "alice", "exp": 1001"#

    let id: String
    let algorithm: String
    private let parameters: String
    private let sign: (Data) throws -> Data

    init(_ id: String, isEdwards: Bool = false) {
        self.id = id
        if isEdwards {
            let key = Curve25519.Signing.PrivateKey()
            let x = Base64URL.encode(Array(key.publicKey.rawRepresentation))
            algorithm = "EdDSA"
            parameters = #""kty": "OKP", "crv": "Ed25519", "x": "\#(x)""#
            sign = { try key.signature(for: $0) }
        } else {
            let key = P256.Signing.PrivateKey()
            let point = key.publicKey.rawRepresentation
            let parts = [point.prefix(32), point.suffix(32)].map { Base64URL.encode(Array($0)) }
            algorithm = "ES256"
            parameters = #""kty": "EC", "crv": "P-256", "x": "\#(parts[0])", "y": "\#(parts[1])""#
            sign = { try key.signature(for: $0).rawRepresentation }
        }
    }

    func jwk(_ more: String = "") -> String { #"{"kid": "\#(id)", \#(parameters)\#(more)}"# }

    func token(_ claims: String = claims, header: String? = nil) throws -> String {
        let parts = [header ?? #""alg": "\#(algorithm)", "kid": "\#(id)""#, claims]
        let text = parts.map { Base64URL.encode(Array("{\($0)}".utf8)) }.joined(separator: ".")
        return text + "." + Base64URL.encode(Array(try sign(Data(text.utf8))))
    }
}

extension IdentityProvider {
    /// The subject, or why the token is refused.
    func outcome(_ token: String) async -> String {
        do { return try await verify(IdentityToken(token)).subject } catch { return "\(error)" }
    }
}
