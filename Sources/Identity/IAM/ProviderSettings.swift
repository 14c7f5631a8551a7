import Core
import Foundation
import Messages
import S3

/// What an OIDC provider has beyond AWS's fields, with policies and groups by name.
package struct ProviderSettings: Codable, Equatable, Sendable {
    package struct Mapping: Codable, Equatable, Sendable {
        package var claim: String
        package var value: String
        /// Names or ARNs.
        package var policies: [String]?
        package var groups: [String]?

        package init(claim: String, value: String, policies: [String]?, groups: [String]?) {
            self.claim = claim
            self.value = value
            self.policies = policies
            self.groups = groups
        }
    }

    package struct Console: Codable, Equatable, Sendable {
        package var clientId: String
        /// Never returned. `nil` keeps the stored secret of the same client; empty removes it.
        package var clientSecret: String?
        /// Only returned.
        package var hasClientSecret: Bool?
        package var displayName: String?
        package var scopes: [String]?

        package init(clientId: String) { self.clientId = clientId }
    }

    package var policyClaim: String?
    package var mappings: [Mapping]?
    package var console: Console?
    package var caCertificates: String?
    package var jwksUrl: String?

    package init() {}

    package init(of provider: ProtoOIDCProvider, in account: IAMAccount) {
        func present(_ text: String) -> String? { text.isEmpty ? nil : text }
        policyClaim = present(provider.policyClaim)
        caCertificates = present(provider.caCertificates)
        jwksUrl = present(provider.jwksURL)
        mappings = provider.mappings.map { mapping in
            // A policy of the account hides the built-in one of its name.
            let policies = mapping.policies.compactMap { account[id: $0] }.map {
                account.policy(named: $0.name)?.id == $0.id ? $0.name : $0.arn
            }
            return Mapping(
                claim: mapping.claim, value: mapping.value, policies: policies,
                groups: mapping.groups.compactMap { account[id: $0]?.name })
        }
        guard provider.hasConsole else { return }
        console = Console(clientId: provider.console.clientID)
        console?.hasClientSecret = !provider.console.encryptedClientSecret.isEmpty
        console?.displayName = present(provider.console.displayName)
        console?.scopes = provider.console.scopes
    }

    /// Replaces the provider's settings. ``IAMDirectory/validate(_:of:)`` checks the result.
    ///
    /// - Parameter encrypt: Encrypts a client secret for the provider with that id.
    package func apply(
        to entity: inout IAMEntity, in account: IAMAccount,
        encrypt: (_ secret: String, _ id: String) throws(S3Error) -> Data
    ) throws(S3Error) {
        entity.provider.policyClaim = policyClaim ?? ""
        entity.provider.caCertificates = caCertificates ?? ""
        entity.provider.jwksURL = jwksUrl ?? ""
        entity.provider.mappings = []
        for mapping in mappings ?? [] {
            var stored = ProtoClaimMapping()
            (stored.claim, stored.value) = (mapping.claim, mapping.value)
            stored.policies = try Self.ids(of: mapping.policies, .policy, in: account)
            stored.groups = try Self.ids(of: mapping.groups, .group, in: account)
            entity.provider.mappings.append(stored)
        }
        guard let console else { return entity.provider.clearConsole() }
        var stored = ProtoConsoleSignIn()
        (stored.clientID, stored.displayName) = (console.clientId, console.displayName ?? "")
        stored.scopes = console.scopes ?? []
        if let secret = console.clientSecret, !secret.isEmpty {
            try IAMSyntax.check(
                text: secret, as: "console.clientSecret", bytesMax: IAMLimits.clientSecretBytesMax)
            stored.encryptedClientSecret = try encrypt(secret, entity.id)
        } else if console.clientSecret == nil, console.clientId == entity.provider.console.clientID
        {
            stored.encryptedClientSecret = entity.provider.console.encryptedClientSecret
        }
        entity.provider.console = stored
    }

    /// Resolves names or ARNs, each once.
    package static func ids(
        of names: [String]?, _ kind: ProtoEntityKind, in account: IAMAccount
    ) throws(S3Error) -> [String] {
        var ids: [String] = []
        for name in names ?? [] {
            let named =
                kind == .policy ? account.policy(named: name) : account.entity(kind, named: name)
            guard let found = named ?? EntityARN(name).flatMap(account.entity(at:)),
                found.kind == kind
            else { throw .noSuchEntity(kind.arnType, name) }
            if !ids.contains(found.id) { ids.append(found.id) }
        }
        return ids
    }
}

extension S3Error {
    /// In AWS's words, which some clients match.
    package static func noSuchEntity(_ type: String, _ name: String) -> S3Error {
        S3Error(.noSuchEntity, "The \(type) with name \(IAMSyntax.quoted(name)) cannot be found.")
    }
}
