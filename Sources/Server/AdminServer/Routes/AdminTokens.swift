import ClusterClient
import AdminAPI
import Core
import Foundation
import Logging
import Messages
import S3
import Wire

/// Lists, creates and revokes join tokens, for the admin API and for ``DirectTokens``.
package struct AdminTokens: AdminHandlers, Sendable {
    let catalogue: AdminCatalogue
    let clocks: any Clocks
    let logger: Logger
    /// The fingerprint of the cluster's certificate authority.
    let fingerprint: @Sendable () -> String?

    func register(in router: inout AdminRouter) {
        router.on(adminAPI.tokens.list) { _ in try await list() }
        router.on(adminAPI.tokens.create) { try await create($0.body()) }
        router.on(adminAPI.tokens.revoke) { try await revoke($0.name) }
    }

    package func list() async throws -> JoinTokenList {
        let now = clocks.wall.milliseconds
        let tokens = try await catalogue.query(.listJoinTokens(ProtoListJoinTokens())).joinTokens
            .tokens
        return JoinTokenList(
            tokens: tokens.sorted { ($0.createdMs, $0.id.hex) < ($1.createdMs, $1.id.hex) }.map {
                JoinTokenReport(
                    id: $0.id.hex, role: $0.role.nodeRole?.rawValue ?? "unknown", label: $0.label,
                    createdMilliseconds: $0.createdMs, expiresMilliseconds: $0.expiresMs,
                    state: $0.isRevoked ? "revoked" : $0.expiresMs <= now ? "expired" : "valid")
            })
    }

    package func create(_ request: NewJoinToken) async throws -> CreatedJoinToken {
        guard let role = NodeRole(rawValue: request.role), role != .coordinator,
            NewJoinToken.secondsRange.contains(request.expiresSeconds)
        else { throw S3Error(.invalidRequest, NewJoinToken.rule) }
        try AdminLabel.check(request.label)
        guard let fingerprint = fingerprint() else {
            throw S3Error(.serviceUnavailable, "This gateway has no certificate yet.")
        }
        var random = SystemRandomNumberGenerator()
        let token = JoinToken(role: role, fingerprint: fingerprint, using: &random)
        let expiry = clocks.wall.milliseconds + Int64(request.expiresSeconds) * 1000
        let put = ProtoPutJoinToken.with {
            $0.token.id = Data(token.id)
            $0.token.secretHash = Data(JoinToken.hash(ofSecret: token.secret))
            $0.token.role = ProtoRole(role)
            $0.token.expiresMs = expiry
            $0.token.label = request.label
        }
        try await catalogue.propose(.putJoinToken(put))
        logger.notice(
            "join token created",
            metadata: ["token": "\(Hex.encode(token.id))", "role": "\(role.rawValue)"])
        return CreatedJoinToken(
            id: Hex.encode(token.id), token: token.text, expiresMilliseconds: expiry)
    }

    package func revoke(_ id: String) async throws {
        guard let bytes = Hex.decode(id.utf8), bytes.count == JoinToken.idBytes else {
            throw S3Error(
                .invalidRequest, "A join token's id is \(JoinToken.idBytes * 2) hex digits.")
        }
        try await catalogue.propose(.revokeJoinToken(.with { $0.id = Data(bytes) }))
        logger.notice("join token revoked", metadata: ["token": "\(id)"])
    }
}

extension Data {
    fileprivate var hex: String { Hex.encode(self) }
}
