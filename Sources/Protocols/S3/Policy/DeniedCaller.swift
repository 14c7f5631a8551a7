import Core

/// A value by which a `Deny` statement selects callers. It is checked when the policy is put, and
/// not when it is loaded: a stored policy must outlive the users and keys that it names.
enum DeniedCaller: Sendable {
    case principal(PrincipalPattern)
    /// `user/NAME` in an `Allow` or in `NotPrincipal`, which may fail to select an IAM user.
    case favoredMember(account: String, name: String)
    /// `NotPrincipal` with `*`.
    case noCaller
    /// A condition on the caller with one value, and the text of that value.
    case condition(PolicyCondition, String)

    /// Why it selects no caller; `nil` if it can.
    func fault(in directory: CallerDirectory, owner: String?) -> String? {
        switch self {
        case .noCaller: return "NotPrincipal with * exempts everyone, so the Deny matches no caller"
        case .principal(let pattern):
            return Self.absence(of: pattern, directory, owner).map { "invalid principal: " + $0 }
        case .favoredMember(let text, let name):
            guard let owner, let account = directory.account(text),
                directory.userOfKey(name) != account,
                let user = directory.principal(.user, like: name, of: account),
                user.isMistakableForKey(inARNOf: text, isForeign: account != owner)
            else { return nil }
            return "invalid principal: with the account's name, it means an access key; "
                + "for the IAM user, write \(user.arn)"
        case .condition(let condition, let text):
            let words = text.split { $0 == ":" || $0 == "/" }.suffix(3).map(String.init)
            var budget = MatchBudget()
            // A negated operator selects the callers that it does not name.
            let others = condition.test.isNegated ? ["*"] : []
            let principals = Self.iamCandidates(text, words, directory)
            for caller in Self.candidates(words + others, directory) + principals {
                var context = PolicyContext(principal: caller, now: WallTime(milliseconds: 0))
                context.resourceOwner = owner ?? caller.account
                // `IfExists` holds for an anonymous client whatever the value is.
                let hasKey = context.value(of: condition.key, for: .getObject) != nil
                guard hasKey || condition.test.isNegated else { continue }
                if condition.holds(for: .getObject, in: context, budget: &budget) { return nil }
            }
            let advice =
                condition.key == .principalARN ? Self.suggestion(words.last ?? "", directory) : ""
            return "the Deny matches no caller with \(text.excerpt) for \(condition.keyName)"
                + advice
        }
    }

    /// What the pattern names that does not exist.
    private static func absence(
        of pattern: PrincipalPattern, _ directory: CallerDirectory, _ owner: String?
    ) -> String? {
        let text = pattern.accountText
        let account = text.isEmpty ? owner : directory.account(text)
        var advice = ""
        if case .member(_, _, let name) = pattern { advice = suggestion(name, directory) }
        guard account != nil || text.isEmpty else {
            return "there is no user \(text.excerpt), so the Deny matches no caller" + advice
        }
        let wanted: (kind: IAMPrincipal.Kind, noun: String, path: String?, name: String)
        switch pattern {
        case .everyone, .account, .federatedUser: return nil
        case .member(_, let path, let name):
            if path == "/", directory.userOfKey(name) == account { return nil }
            wanted = (.user, "access key or IAM user", path, name)
        case .role(_, let path, let name): wanted = (.role, "role", path, name)
        case .session(_, let role, _): wanted = (.role, "role", nil, role)
        case .provider(_, let name, _): wanted = (.federated, "OIDC provider", nil, name)
        }
        if let found = directory.principal(wanted.kind, like: wanted.name, of: account) {
            if found.name == wanted.name, found.path == wanted.path ?? found.path { return nil }
            advice = "; did you mean \(found.kind == .federated ? found.name : found.arn)?"
        }
        return "the account\(account.map { " " + $0.excerpt } ?? "") has no \(wanted.noun) "
            + wanted.name.excerpt + advice
    }

    private static func example(of pattern: String) -> String {
        String(pattern.map { $0 == "*" || $0 == "?" ? "A" : $0 })
    }

    /// The IAM principals that a value could mean, with examples for its wildcards.
    private static func iamCandidates(
        _ text: String, _ words: [String], _ directory: CallerDirectory
    ) -> [PolicyPrincipal] {
        let sample = example(of: text)
        // `aws:userid` of a session is `ID:NAME`.
        let id = String(sample.prefix { $0 != ":" })
        let session = String(sample.dropFirst(id.count + 1))
        var found = (words + [id]).flatMap(directory.principals).map { entity in
            var principal = IAMPrincipal(
                kind: entity.kind, account: entity.account,
                id: entity.kind == .federated ? "\(entity.id):\(session)" : entity.id,
                name: entity.name, path: entity.path)
            principal.sessionName = session
            return principal
        }
        func add(_ kind: IAMPrincipal.Kind, _ account: String, _ path: String, _ name: String) {
            let isWildcard = !text.contains(":\(account):")
            guard let account = directory.account(account) ?? (isWildcard ? account : nil) else {
                return
            }
            var principal = IAMPrincipal(
                kind: kind, account: account, id: "*", name: name, path: path)
            principal.sessionName = session
            found.append(principal)
        }
        for kind in [IAMPrincipal.Kind.role, .federated] { add(kind, UserName.builtIn, "/", "*") }
        switch PrincipalPattern(sample) {
        case .member(let account, let path, let name) where name != words.last:
            add(.user, account, path, name)
        case .role(let account, let path, let name) where name != words.last:
            add(.role, account, path, name)
        case .federatedUser(let account, let name): add(.federated, account, "/", name)
        default: break
        }
        return found.map { .iam($0, accessKeyID: "") }
    }

    private static func suggestion(_ name: String, _ directory: CallerDirectory) -> String {
        directory.account(name) == name ? "; did you mean arn:aws:iam:::user/\(name)?" : ""
    }

    /// The callers that a value with these words could mean. A word with wildcards may be meant for
    /// users or keys that do not exist yet, so it yields an example.
    private static func candidates(
        _ words: [String], _ directory: CallerDirectory
    ) -> [PolicyPrincipal] {
        var callers = [PolicyPrincipal.anonymous]
        var users = [UserName.builtIn]
        var keys = [""]
        for word in words {
            users += directory.users(like: word)
            if let user = directory.userOfKey(word) {
                callers.append(.user(name: user, accessKeyID: word))
            }
            let example = example(of: word)
            guard example != word else { continue }
            if UserName.isValid(example) { users.append(example) }
            if example.allSatisfy({ $0.isUppercase || $0.isNumber }) { keys.append(example) }
        }
        for user in users { callers += keys.map { .user(name: user, accessKeyID: $0) } }
        return callers
    }
}
