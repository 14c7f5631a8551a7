import Core

/// One of the names under which a condition may find a caller or an account.
struct CallerName {
    let text: String
    /// Only a pattern whose literal start includes this can match. So a wildcard that was written
    /// for account names matches neither an id nor a name that another account chose.
    var anchor = ""
}

/// The keys that describe the caller.
///
/// An account chooses the names and tags of its IAM principals. In a bucket or trust policy of
/// another account, those can therefore deny a request, but never allow one by themselves.
extension PolicyContext {
    private func isForeign(_ caller: IAMPrincipal, _ isResourcePolicy: Bool) -> Bool {
        isResourcePolicy && caller.account != resourceOwner
    }

    /// `aws:username`
    func userName(inResourcePolicy: Bool) -> String? {
        guard let caller = principal.iamPrincipal, !isForeign(caller, inResourcePolicy) else {
            return principal.account
        }
        return caller.kind == .user ? caller.minIOName ?? caller.name : nil
    }

    /// For a key that ``ConditionKey/hasAliases``: a condition matches if it matches any of them.
    ///
    /// - Parameter favors: A match gives the caller access, or exempts it from a `Deny`.
    func names(of key: ConditionKey, inResourcePolicy: Bool, favors: Bool) -> [CallerName] {
        let value = value(of: key, for: nil, inResourcePolicy: inResourcePolicy)
        let plain = value.map { [CallerName(text: $0)] } ?? []
        switch (key, principal) {
        case (.resourceAccount, _), (.s3ResourceAccount, _), (.principalAccount, .iam):
            return value.map(Self.names(ofAccount:)) ?? []
        case (_, .anonymous): return plain
        case _ where overrides[key] != nil: return plain
        case (_, .user(let account, let id)):
            return Self.names(of: key, account: account, keyID: id, isUser: true)
        case (_, .iam(let caller, let id)):
            let isForeign = isForeign(caller, inResourcePolicy)
            var names = plain
            if key == .principalARN {
                names = Self.arns(of: caller, keyID: id, favors: favors, isForeign: isForeign)
            } else if key == .userID, favors, isForeign {
                names = [
                    CallerName(text: caller.userID, anchor: String(caller.id.prefix { $0 != ":" }))
                ]
            }
            guard inResourcePolicy, !favors, isForeign || key != .principalType else {
                return names
            }
            // A Deny of an account's keys covers the principals that those keys can create.
            let isUser = caller.kind == .user
            if key == .userName, isUser { names.append(CallerName(text: caller.name)) }
            return names + Self.names(of: key, account: caller.account, keyID: id, isUser: isUser)
        }
    }

    private static func names(ofAccount name: String) -> [CallerName] {
        let id = AccountID.of(name)
        return [CallerName(text: name), CallerName(text: id, anchor: id)]
    }

    /// Those of an account key.
    private static func names(of key: ConditionKey, account: String, keyID: String, isUser: Bool)
        -> [CallerName]
    {
        switch key {
        case .principalType: return [CallerName(text: "User")]
        case .userName: return [CallerName(text: account)]
        case .principalARN:
            let byName = ["\(account):root", ":user/\(account)", "\(account):user/\(keyID)"]
            let anchor = "arn:aws:iam::\(AccountID.of(account)):"
            let byID = isUser ? ["root", "user/\(keyID)"] : ["root"]
            return byName.map { CallerName(text: "arn:aws:iam::" + $0) }
                + byID.map { CallerName(text: anchor + $0, anchor: anchor) }
        default: return names(ofAccount: account)
        }
    }

    private static func arns(of caller: IAMPrincipal, keyID: String, favors: Bool, isForeign: Bool)
        -> [CallerName]
    {
        [AccountID.of(caller.account), caller.account].flatMap { account in
            let namesKey = caller.kind == .user && !(favors && caller.isKeySelfNamed)
            var arns = namesKey ? ["arn:aws:iam::\(account):user/\(keyID)"] : []
            if !favors || !caller.isMistakableForKey(inARNOf: account, isForeign: isForeign) {
                arns.append(caller.entityARN(in: account))
            }
            let anchorLength = favors && isForeign ? "arn:aws:iam::\(account):".count : 0
            return arns.map { CallerName(text: $0, anchor: String($0.prefix(anchorLength))) }
        }
    }

    /// The values of a key that is known by its name alone: one of ``serviceKeys``, or a tag or a
    /// claim of the caller.
    ///
    /// - Parameter hidesForeign: Tags and claims count only in the resource owner's account.
    func values(named name: String, hidesForeign: Bool) -> [String] {
        if let values = serviceKeys.value(ignoringCase: name) { return values }
        guard let caller = principal.iamPrincipal, !isForeign(caller, hidesForeign) else {
            return []
        }
        if let tag = name.removing(prefix: "aws:PrincipalTag/") {
            return caller.tags.value(ignoringCase: tag).map { [$0] } ?? []
        }
        guard let provider = caller.providerName else { return [] }
        if name.removing(prefix: "aws:FederatedProvider") == "" {
            return ["arn:aws:iam::\(AccountID.of(caller.account)):oidc-provider/\(provider)"]
        }
        return Self.claim(in: name, of: provider).flatMap(caller.claims.value) ?? []
    }

    /// The claim in `jwt:CLAIM` or `PROVIDER:CLAIM`.
    static func claim(in key: String, of provider: String) -> String? {
        key.removing(prefix: provider + ":") ?? key.removing(prefix: "jwt:")
    }
}

extension String {
    /// - Returns: `nil` unless it has the prefix, in any case.
    fileprivate func removing(prefix: String) -> String? {
        let hasPrefix = utf8.starts(with: prefix.utf8) {
            $0 == $1 || $0 ^ $1 == 0x20 && (0x61...0x7a).contains($0 | $1)
        }
        return hasPrefix ? String(decoding: utf8.dropFirst(prefix.utf8.count), as: UTF8.self) : nil
    }
}

extension Dictionary where Key == String {
    /// An exact match goes first.
    fileprivate func value(ignoringCase name: String) -> Value? {
        if isEmpty { return nil }
        if let value = self[name] { return value }
        let folded = name.lowercased()
        return keys.filter { $0.lowercased() == folded }.min().flatMap { self[$0] }
    }
}
