import Core

/// The users and access keys that exist.
package struct CallerDirectory {
    private let usersByLowercaseName: [String: [String]]
    let userOfKey: (String) -> String?

    package init(users: [String], userOfKey: @escaping (String) -> String?) {
        usersByLowercaseName = Dictionary(grouping: users) { $0.lowercased() }
        self.userOfKey = userOfKey
    }

    /// Those with this name in any case.
    func users(like name: String) -> [String] { usersByLowercaseName[name.lowercased()] ?? [] }

    func hasUser(_ name: String) -> Bool { users(like: name).contains(name) }
}

/// A value by which a `Deny` statement selects callers. It is checked when the policy is put, and
/// not when it is loaded: a stored policy must outlive the users and keys that it names.
enum DeniedCaller: Sendable {
    case principal(PrincipalPattern)
    /// `NotPrincipal` with `*`.
    case noCaller
    /// A condition on the caller with one value, and the text of that value.
    case condition(PolicyCondition, String)

    /// Why it selects no caller; `nil` if it can.
    func fault(in directory: CallerDirectory) -> String? {
        switch self {
        case .noCaller: return "NotPrincipal with * exempts everyone, so the Deny matches no caller"
        case .principal(.everyone): return nil
        case .principal(.user(let name)):
            return directory.hasUser(name)
                ? nil : "invalid principal: there is no user \(name.excerpt)"
        case .principal(.key(let user, let id)):
            guard directory.userOfKey(id) != user else { return nil }
            let reason =
                directory.hasUser(user)
                ? "the user \(user.excerpt) has no access key \(id.excerpt)"
                : "there is no user \(user.excerpt)"
            return "invalid principal: " + reason + Self.suggestion(id, directory)
        case .condition(let condition, let text):
            let words = text.split { $0 == ":" || $0 == "/" }.suffix(3).map(String.init)
            var budget = MatchBudget()
            // A negated operator selects the callers that it does not name.
            let others = condition.test.isNegated ? ["*"] : []
            for caller in Self.candidates(words + others, directory) {
                let context = PolicyContext(principal: caller, now: WallTime(milliseconds: 0))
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

    private static func suggestion(_ name: String, _ directory: CallerDirectory) -> String {
        directory.hasUser(name) ? "; did you mean arn:aws:iam:::user/\(name)?" : ""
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
            let example = String(word.map { $0 == "*" || $0 == "?" ? "A" : $0 })
            guard example != word else { continue }
            if UserName.isValid(example) { users.append(example) }
            if example.allSatisfy({ $0.isUppercase || $0.isNumber }) { keys.append(example) }
        }
        for user in users { callers += keys.map { .user(name: user, accessKeyID: $0) } }
        return callers
    }
}
