import Cloud
import ClusterView
import Core
import NodeConfiguration

/// The place where the join token of one role is kept.
protocol TokenStore: Sendable, CustomStringConvertible {
    /// - Returns: `nil` while it has no value.
    func read() async throws -> String?
    func write(_ token: JoinToken) async throws
}

/// Why a join token cannot be fetched or published.
struct TokenStoreError: Error, CustomStringConvertible {
    let description: String
}

/// A secret in a cloud's secret store.
struct TokenSecret: TokenStore {
    let reference: SecretReference
    let base: NodeBase

    var description: String { "\(reference)" }

    func read() async throws -> String? { try await Self.read(reference, base.clouds) }

    func write(_ token: JoinToken) async throws {
        let clouds = base.clouds
        try await clouds.addVersion(token.text, to: reference, clouds.shell.round())
        do {
            try await clouds.pruneVersions(of: reference, clouds.shell.round())
        } catch {
            base.logger.warning(
                "cannot destroy old versions of a join token's secret",
                metadata: ["secret": "\(reference)", "error": "\(error)"])
        }
    }

    /// - Returns: `nil` without `JOIN_TOKEN_SOURCE`.
    static func source(
        _ configuration: NodeConfiguration, _ clouds: CloudClients
    ) -> CertificateController.TokenSource? {
        guard let reference = configuration.tokenStore.source else { return nil }
        return { [role = configuration.role] in
            guard let token = try await read(reference, clouds).flatMap({ JoinToken($0) }) else {
                throw TokenStoreError(
                    description: "\(reference) holds none yet; the coordinators write it if their "
                        + "\(role.rawValue.uppercased())_TOKEN_TARGET names this secret")
            }
            guard token.role == role else {
                throw TokenStoreError(
                    description: "\(reference) holds the token for \(token.role.rawValue) nodes; "
                        + "correct JOIN_TOKEN_SOURCE")
            }
            return token
        }
    }

    private static func read(
        _ reference: SecretReference, _ clouds: CloudClients
    ) async throws -> String? {
        do {
            let bytes = try await clouds.secret(reference, clouds.shell.round())
            return String(decoding: bytes, as: UTF8.self).trimmed
        } catch {
            if case .notFound = error { return nil }
            throw error
        }
    }
}
