import Access
import Core
import IAM
import OIDC
import S3

extension IAMDirectory {
    /// The providers of the built-in account: the only issuers that a gateway contacts.
    var registrations: [IAMEntity] { self[account: UserName.builtIn].all(.provider) }

    /// The account's own provider for a registered issuer.
    func provider(for registration: IAMEntity, in account: String) -> IAMEntity? {
        let found = self[account: account].entity(.provider, named: registration.name)
        return found?.provider.url == registration.provider.url ? found : nil
    }
}

extension Issuer {
    init(_ registration: IAMEntity) {
        let settings = registration.provider
        self.init(
            url: settings.url, keysURL: settings.jwksURL, caCertificates: settings.caCertificates,
            offersSignIn: !settings.console.clientID.isEmpty)
    }
}

extension IdentityProviders {
    convenience init(registeredIn access: AccessStore, on dependencies: Gateway.Dependencies) {
        self.init(clocks: dependencies.clocks, logger: dependencies.logger) {
            access.loadedDirectory?.registrations.map { Issuer($0) }
        }
    }
}

extension WebIdentity {
    /// Fails if the provider withheld one of these claims. Treating it as empty would lift a
    /// `Deny`.
    func requireClaims(_ names: some Sequence<String>) throws(S3Error) {
        let withheld = withheldClaims.map { $0.lowercased() }
        let missing = names.first { name in
            withheld.contains { name.lowercased() == $0 || name.lowercased().hasPrefix($0 + ".") }
        }
        guard let missing else { return }
        throw S3Error(
            .accessDenied,
            "The provider left the claim \(OIDCError.quoted(missing)) out of the token, and a "
                + "mapping or a policy depends on it. Entra ID does so for a user in over 200 "
                + "groups: have it send only the groups that are assigned to the application.")
    }

    /// The token's session tags, in AWS's nested or flattened form.
    func sessionTags() throws(OIDCError) -> [(key: String, value: String)] {
        let prefixes = [".principal_tags.", "/principal_tags/"].map {
            "https://aws.amazon.com/tags" + $0
        }
        var tags: [(key: String, value: String)] = []
        for (name, values) in claims {
            guard let prefix = prefixes.first(where: { name.hasPrefix($0) }) else { continue }
            guard values.count == 1 else {
                throw .invalidToken("the session tag \(OIDCError.quoted(name)) must have one value")
            }
            tags.append((String(name.dropFirst(prefix.count)), values[0]))
        }
        return tags
    }
}

extension S3Error {
    init(_ error: OIDCError) {
        let code: S3ErrorCode =
            switch error {
            case .invalidToken: .invalidIdentityToken
            case .expiredToken: .expiredIdentityToken
            case .unavailable: .idpCommunicationError
            case .rejected: .idpRejectedClaim
            case .busy: .slowDown
            }
        let text = error.description
        self.init(code, "\(text.prefix(1).uppercased())\(text.dropFirst()).")
    }
}
