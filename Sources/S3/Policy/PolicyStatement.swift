/// One value of `Principal` or `NotPrincipal`.
enum PrincipalPattern: Equatable, Sendable {
    /// Including anonymous clients.
    case everyone
    case user(String)
    case key(user: String, id: String)

    /// `*`, `NAME`, `arn:aws:iam::NAME:root`, `arn:aws:iam:::user/NAME` or
    /// `arn:aws:iam::NAME:user/ACCESSKEYID`.
    init?(_ text: String) {
        if text == "*" || Self.isName(text) {
            self = text == "*" ? .everyone : .user(text)
            return
        }
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 6, parts.starts(with: ["arn", "aws", "iam", ""]) else { return nil }
        let account = parts[4]
        let member = parts[5].hasPrefix("user/") ? String(parts[5].dropFirst("user/".count)) : ""
        if Self.isName(account) && parts[5] == "root" {
            self = .user(account)
        } else if account.isEmpty && Self.isName(member) {
            self = .user(member)
        } else if Self.isName(account) && Self.isName(member) {
            self = .key(user: account, id: member)
        } else {
            return nil
        }
    }

    /// The characters of IAM names. They exclude wildcards, which principals do not support.
    private static func isName(_ text: String) -> Bool {
        (1...128).contains(text.utf8.count)
            && text.allSatisfy {
                $0.isASCII && ($0.isLetter || $0.isNumber || "+=,.@_-".contains($0))
            }
    }

    func matches(_ principal: PolicyPrincipal) -> Bool {
        switch (self, principal) {
        case (.everyone, _): true
        case (_, .anonymous): false
        case (.user(let wanted), .user(let name, _)): wanted == name
        case (.key(let user, let id), .user(let name, let key)): user == name && id == key
        }
    }
}

/// One statement, compiled.
struct PolicyStatement: Sendable {
    /// The first element that does not match a request.
    enum Mismatch {
        case action, principal, resource
        case condition(Int)
    }

    let label: StatementLabel
    let isDeny: Bool
    /// `NotAction` is already inverted.
    var actions = PolicyActionSet()
    var principals: [PrincipalPattern] = [.everyone]
    var isNotPrincipal = false
    var resources: [PolicyPattern] = []
    var isNotResource = false
    var conditions: [PolicyCondition] = []

    /// Checks the cheapest elements first.
    ///
    /// - Returns: `nil` if the statement applies.
    func mismatch(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext,
        budget: inout MatchBudget
    ) -> Mismatch? {
        guard actions.contains(action) else { return .action }
        guard principals.contains(where: { $0.matches(context.principal) }) != isNotPrincipal
        else { return .principal }
        // A resource whose variable has no value matches nothing. In `Allow` with `NotResource`
        // that would grant everything, so there the statement does not apply.
        let ifUnresolved = isNotResource && !isDeny
        let isListed = resources.contains {
            $0.matches(resource.path, for: action, in: context, budget: &budget) ?? ifUnresolved
        }
        guard isListed != isNotResource else { return .resource }
        let failing = conditions.firstIndex {
            if action == .putObject, context.unknownKeys.contains($0.key) { return isDeny }
            return !$0.holds(for: action, in: context, budget: &budget)
        }
        return failing.map { .condition($0) }
    }

    var namedActions: [PolicyAction] { PolicyAction.allCases.filter(actions.contains) }

    /// It applies to some actions, and none of them has `s3:ExistingObjectTag`.
    var ignoresExistingTags: Bool {
        !namedActions.isEmpty && !namedActions.contains(where: \.seesExistingTags)
    }

    /// Whether it has a condition on the object's tags, and its other elements may match.
    func dependsOnTags(
        _ action: PolicyAction, on resource: PolicyResource, in context: PolicyContext,
        budget: inout MatchBudget
    ) -> Bool {
        guard conditions.contains(where: { $0.key == .existingObjectTag }) else { return false }
        switch mismatch(action, on: resource, in: context, budget: &budget) {
        case .action, .principal, .resource: return false
        case .condition, nil: return true
        }
    }

    var isPublic: Bool {
        !isDeny && principals.contains(.everyone) && !conditions.contains(where: \.limitsCallers)
    }
}
