/// A resource or a condition's string: a ``Wildcard`` that may contain policy variables.
struct PolicyPattern: Sendable {
    struct Syntax {
        /// `*` and `?` are special.
        var wildcards: Bool
        /// `${…}` is special: from version 2012-10-17.
        var variables: Bool
        /// The pattern is lowercased; the caller lowercases the text.
        var ignoresCase = false
        /// It is part of a bucket policy or a trust policy.
        var isInResourcePolicy = false
        /// A match gives the caller access, or exempts it from a `Deny`.
        var favorsMatch = true
    }

    private struct Variable {
        let key: ConditionKey
        let name: String
        let defaultValue: String?
        /// Up to the next variable.
        var following = Wildcard()
    }

    /// Up to the first variable.
    private var start = Wildcard()
    private var variables: [Variable] = []
    private let ignoresCase: Bool
    private let isInResourcePolicy: Bool
    private let favorsMatch: Bool

    /// - Parameter offset: Of the string in its document, for errors.
    init(_ text: String, syntax: Syntax, offset: Int) throws(JSONError) {
        ignoresCase = syntax.ignoresCase
        isInResourcePolicy = syntax.isInResourcePolicy
        favorsMatch = syntax.favorsMatch
        var rest = Array(text.utf8)[...]
        while syntax.variables,
            let open = rest.indices.first(where: { rest[$0...].starts(with: "${".utf8) })
        {
            append(rest[..<open], hasWildcards: syntax.wildcards)
            guard let close = rest[open...].firstIndex(of: UInt8(ascii: "}")) else {
                throw JSONError(offset: offset, reason: "a policy variable lacks its closing '}'")
            }
            let body = rest[(open + 2)..<close]
            if body.count == 1, "*?$".utf8.contains(body[body.startIndex]) {
                append(body, hasWildcards: false)
            } else {
                variables.append(try Self.variable(body, offset: offset))
            }
            rest = rest[(close + 1)...]
        }
        append(rest, hasWildcards: syntax.wildcards)
    }

    /// `key` or `key, 'default'`.
    private static func variable(_ body: ArraySlice<UInt8>, offset: Int) throws(JSONError)
        -> Variable
    {
        let parts = body.split(
            separator: UInt8(ascii: ","), maxSplits: 1, omittingEmptySubsequences: false
        ).map { String(decoding: $0, as: UTF8.self).trimmingSpaces }
        let name = parts[0]
        guard
            let key = ConditionKey(name: name)
                ?? (ForeignNames.isConditionKey(name) ? .foreign : nil)
        else {
            let isKey = ConditionKey.parse(name) != nil
            throw JSONError(
                offset: offset,
                reason: "the policy variable \(name.excerpt) is not supported"
                    + (isKey ? "" : ForeignNames.suggestion(forConditionKey: name)))
        }
        guard parts.count == 2 else { return Variable(key: key, name: name, defaultValue: nil) }
        let quoted = parts[1].utf8
        guard quoted.count >= 2, quoted.first == UInt8(ascii: "'"), quoted.last == quoted.first
        else {
            throw JSONError(
                offset: offset, reason: "the default of a policy variable needs single quotes")
        }
        let value = String(decoding: quoted.dropFirst().dropLast(), as: UTF8.self)
        return Variable(key: key, name: name, defaultValue: value)
    }

    private mutating func append(_ bytes: ArraySlice<UInt8>, hasWildcards: Bool) {
        let text = folded(String(decoding: bytes, as: UTF8.self)).utf8
        var piece = Wildcard()
        if hasWildcards { piece.append(pattern: text) } else { piece.append(literal: text) }
        if variables.isEmpty {
            start.append(piece)
        } else {
            variables[variables.count - 1].following.append(piece)
        }
    }

    private func folded(_ text: String) -> String { ignoresCase ? text.lowercased() : text }

    /// Its variables that are ``ConditionKey/foreign``.
    var namedKeys: [String] { variables.filter { $0.key == .foreign }.map(\.name) }

    func starts(withLiteral text: String) -> Bool { start.starts(withLiteral: folded(text)) }

    var hasVariables: Bool { !variables.isEmpty }

    var matchesEverything: Bool { variables.isEmpty && start.matchesEverything }

    /// It matches one text only, whatever the request.
    var isFixed: Bool { variables.isEmpty && !start.hasWildcards }

    /// Matches all that the pattern can match in any request.
    var widest: Wildcard {
        var wildcard = start
        for variable in variables {
            wildcard.append(pattern: "*".utf8)
            wildcard.append(variable.following)
        }
        return wildcard
    }

    /// A variable's value is literal: a `*` in it is no wildcard.
    ///
    /// - Returns: `nil` if a variable has no value.
    func matches(
        _ text: [UInt8], for action: PolicyAction?, in context: PolicyContext,
        budget: inout MatchBudget
    ) -> Bool? {
        if variables.isEmpty {
            return start.matches(text, byBytes: context.readsAsMinIO, budget: &budget)
        }
        // What another account denies to an account's keys, it denies to its IAM principals.
        if isInResourcePolicy, !favorsMatch, case .iam(let caller, let key) = context.principal,
            caller.account != context.resourceOwner, variables.contains(where: \.key.namesCaller)
        {
            var asAccount = context
            asAccount.principal = .user(name: caller.account, accessKeyID: key)
            if matches(text, for: action, in: asAccount, budget: &budget) == true { return true }
        }
        return resolved(for: action, in: context, budget: &budget)?.matches(
            text, byBytes: context.readsAsMinIO, budget: &budget)
    }

    /// With the values of its variables; `nil` if one has none.
    func resolved(
        for action: PolicyAction?, in context: PolicyContext, budget: inout MatchBudget
    ) -> Wildcard? {
        var wildcard = start
        for variable in variables {
            let found = context.value(
                of: variable.key, tag: variable.name, for: action,
                inResourcePolicy: isInResourcePolicy)
            guard let value = found ?? variable.defaultValue else { return nil }
            guard budget.spend(value.utf8.count + variable.following.count) else {
                return Wildcard()
            }
            wildcard.append(literal: folded(value).utf8)
            wildcard.append(variable.following)
        }
        return wildcard
    }
}
