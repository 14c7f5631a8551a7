import Core

/// One value of `Principal` or `NotPrincipal`. An account is its name or its id; where it is empty,
/// it is the one that the policy belongs to.
enum PrincipalPattern: Equatable, Sendable {
    /// Including anonymous clients.
    case everyone
    case account(String)
    /// An IAM user or, with the path `/`, an access key.
    case member(account: String, path: String, name: String)
    case role(account: String, path: String, name: String)
    case session(account: String, role: String, name: String)
    case federatedUser(account: String, name: String)
    /// In a bucket policy its federated sessions, and in a trust policy its tokens.
    case provider(account: String, name: String, isToken: Bool)

    /// How a pattern includes a caller. An `Allow` for an account only delegates to that account,
    /// so it is the weakest.
    enum Match: Comparable, Sendable { case none, account, everyone, itself }

    /// A value of `AWS` or `CanonicalUser`.
    init?(_ text: String) {
        if text == "*" || Self.isName(text) {
            self = text == "*" ? .everyone : .account(text)
            return
        }
        guard let (service, account, words) = Self.fields(of: text), let name = words.last else {
            return nil
        }
        let path = "/" + words.dropFirst().dropLast().map { $0 + "/" }.joined()
        switch (service, words[0], words.count) {
        case ("sts", "federated-user", 2...) where !name.isEmpty:
            self = .federatedUser(account: account, name: words.dropFirst().joined(separator: "/"))
        case _ where !Self.isName(name): return nil
        case ("iam", "root", 1) where !account.isEmpty: self = .account(account)
        case ("iam", "user", 2) where account.isEmpty: self = .account(name)
        case ("iam", "user", 2...) where !account.isEmpty:
            self = .member(account: account, path: path, name: name)
        case ("iam", "role", 2...): self = .role(account: account, path: path, name: name)
        case ("sts", "assumed-role", 3):
            self = .session(account: account, role: words[1], name: name)
        default: return nil
        }
    }

    /// A value of `Federated`: a provider's ARN or, in a trust policy, its name.
    init?(provider text: String, isToken: Bool) {
        if case ("iam", let account, let words)? = Self.fields(of: text), words.count > 1,
            words[0] == "oidc-provider"
        {
            let name = words.dropFirst().joined(separator: "/")
            self = .provider(account: account, name: name, isToken: isToken)
        } else if isToken, !text.hasPrefix("arn:"), !text.contains("*"), !text.contains("//") {
            self = .provider(account: "", name: text, isToken: true)
        } else {
            return nil
        }
    }

    private static func fields(of arn: String)
        -> (service: String, account: String, words: [String])?
    {
        let parts = ServiceRequest.fields(of: arn)
        guard parts.count == 6, parts.starts(with: ["arn", "aws"]), parts[3].isEmpty,
            parts[4].isEmpty || isName(parts[4]), !arn.contains("*")
        else { return nil }
        let words = parts[5].split(separator: "/", omittingEmptySubsequences: false)
        return (parts[2], parts[4], words.map(String.init))
    }

    /// The characters of IAM names. They exclude wildcards, which principals do not support.
    private static func isName(_ text: String) -> Bool {
        (1...128).contains(text.utf8.count)
            && text.allSatisfy {
                $0.isASCII && ($0.isLetter || $0.isNumber || "+=,.@_-".contains($0))
            }
    }

    /// As it is written.
    var accountText: String {
        switch self {
        case .everyone: ""
        case .account(let account), .member(let account, _, _), .role(let account, _, _),
            .session(let account, _, _), .federatedUser(let account, _),
            .provider(let account, _, _):
            account
        }
    }

    /// - Parameters:
    ///   - owner: The account that the policy belongs to.
    ///   - favors: A match gives the caller access, or exempts it from a `Deny`.
    func match(_ caller: PolicyPrincipal, owner: String?, favors: Bool) -> Match {
        if case .everyone = self { return .everyone }
        let wanted = accountText
        guard let account = caller.account,
            wanted.isEmpty ? account == owner : AccountID.matches(wanted, account: account)
        else { return .none }
        switch (self, caller) {
        case (.account, _): return .account
        case (.member(_, "/", let name), .user(_, let key)) where name == key: return .itself
        case (.member(_, "/", let name), .iam(let principal, let key)) where name == key:
            return principal.kind == .user && !principal.isKeySelfNamed || !favors ? .itself : .none
        case (_, .iam(let principal, _)) where names(principal):
            let isUnsafe =
                favors && principal.isMistakableForKey(inARNOf: wanted, isForeign: account != owner)
            return isUnsafe ? .none : .itself
        default: return .none
        }
    }

    /// Apart from the account.
    private func names(_ principal: IAMPrincipal) -> Bool {
        switch (self, principal.kind) {
        case (.member(_, let path, let name), .user), (.role(_, let path, let name), .role):
            name == principal.name && path == principal.path
        case (.session(_, let role, let name), .role):
            role == principal.name && name == principal.sessionName
        case (.federatedUser(_, let name), .federated): name == principal.name
        case (.provider(_, let name, let isToken), .federated):
            name == principal.providerName && isToken == principal.isToken
        default: false
        }
    }
}
