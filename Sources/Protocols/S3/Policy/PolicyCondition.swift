import Core

/// One operator applied to one key, with the policy's values already converted.
struct PolicyCondition: Sendable {
    private enum Operand {
        case pattern(PolicyPattern)
        /// Also a date, as seconds since 1970.
        case number(Double)
        case bool(Bool)
        case range(IPRange)
        case bytes([UInt8])
    }

    let test: ConditionOperator
    let key: ConditionKey
    /// The tag that the key names; for ``ConditionKey/foreign``, the name of the key.
    let tag: String?
    private let isInResourcePolicy: Bool
    /// A value that matches gives the caller access, or exempts it from a `Deny`.
    private let favorsMatch: Bool
    private var operands: [Operand] = []
    /// Of `s3:x-amz-copy-source`, with their leading slashes, as MinIO compares them.
    private var verbatimOperands: [Operand] = []

    init(
        _ test: ConditionOperator, _ key: ConditionKey, tag: String?, isDeny: Bool,
        kind: Policy.Kind
    ) {
        isInResourcePolicy = kind.hasPrincipals
        favorsMatch = isDeny == test.isNegated
        self.test = test
        self.key = key
        self.tag = tag
    }

    /// As a policy writes it.
    var keyName: String {
        guard let tag = tag?.printable else { return key.rawValue }
        return key == .foreign ? tag : key.rawValue + "/" + tag
    }

    /// Its key and its variables, as far as they are ``ConditionKey/foreign``.
    var namedKeys: [String] {
        var names = key == .foreign ? [tag ?? ""] : []
        for case .pattern(let pattern) in operands { names += pattern.namedKeys }
        return names
    }

    var hasVariables: Bool {
        operands.contains {
            if case .pattern(let pattern) = $0 { pattern.hasVariables } else { false }
        }
    }

    /// For each of its text values, a text that matches it.
    func examples(for action: PolicyAction, in context: PolicyContext, budget: inout MatchBudget)
        -> [String]
    {
        var texts: [String] = []
        for case .pattern(let pattern) in operands {
            let resolved = pattern.resolved(for: action, in: context, budget: &budget)
            guard let text = resolved?.example(startingWith: [], endingWith: []) else { continue }
            texts.append(String(decoding: text, as: UTF8.self))
        }
        return texts
    }

    /// Adds one of the policy's values.
    mutating func add(_ text: String, offset: Int, hasVariables: Bool) throws(JSONError) {
        let operand: Operand?
        let expected: String
        switch test.family {
        case .string, .stringIgnoringCase, .stringLike, .arn:
            let syntax = PolicyPattern.Syntax(
                wildcards: test.family == .stringLike || test.family == .arn,
                variables: hasVariables, ignoresCase: test.family == .stringIgnoringCase,
                isInResourcePolicy: isInResourcePolicy, favorsMatch: favorsMatch)
            // A copy source may be written with or without its leading slash.
            let pattern =
                key == .copySource && text.hasPrefix("/") ? String(text.dropFirst()) : text
            let isValid =
                test.family != .arn || key == .foreign || text == "*" || text.hasPrefix("arn:")
            operand =
                isValid ? .pattern(try PolicyPattern(pattern, syntax: syntax, offset: offset)) : nil
            expected = "an ARN"
            if key == .copySource {
                verbatimOperands.append(
                    .pattern(try PolicyPattern(text, syntax: syntax, offset: offset)))
            }
        case .numeric: (operand, expected) = (Self.number(text).map { .number($0) }, "a number")
        case .date:
            operand = Self.seconds(text).map { .number($0) }
            expected = "a date such as 2030-01-31T12:00:00Z"
        case .bool, .null:
            (operand, expected) = (Bool(text.lowercased()).map { .bool($0) }, "true or false")
        case .address:
            (operand, expected) = (IPRange(text).map { .range($0) }, "an IP address or CIDR range")
        case .binary: (operand, expected) = (Base64.decode(text).map { .bytes($0) }, "Base64")
        }
        guard let operand else {
            throw JSONError(offset: offset, reason: "\(text.excerpt) is not \(expected)")
        }
        operands.append(operand)
    }

    func holds(for action: PolicyAction?, in context: PolicyContext, budget: inout MatchBudget)
        -> Bool
    {
        if test.family == .address, key == .sourceIP {
            guard let address = context.sourceAddress else { return test.holdsIfAbsent }
            return matches(address) != test.isNegated
        }
        if let values = list(for: action, in: context) {
            if isUndecided(by: values, for: action, in: context, budget: &budget) { return isDeny }
            if test.family == .null { return matches(values.isEmpty) }
            guard !values.isEmpty else { return test.holdsIfAbsent }
            let count = values.count { holds(of: $0, for: action, in: context, budget: &budget) }
            return test.isForAllValues ? count == values.count : count > 0
        }
        let value = context.value(
            of: key, tag: tag, for: action, inResourcePolicy: isInResourcePolicy)
        if test.family == .null { return matches(value == nil) }
        if key.hasAliases {
            let isMatch = context.names(
                of: key, inResourcePolicy: isInResourcePolicy, favors: favorsMatch
            ).contains {
                matches($0.text, anchor: $0.anchor, for: action, in: context, budget: &budget)
            }
            guard isMatch || value != nil else { return test.holdsIfAbsent }
            return budget.spend(value?.utf8.count ?? 0) && isMatch != test.isNegated
        }
        guard let value else { return test.holdsIfAbsent }
        return holds(of: value, for: action, in: context, budget: &budget)
    }

    private var isDeny: Bool { favorsMatch == test.isNegated }

    /// Whether the values of a claim that the session lacks could change the result. Its own
    /// policies were known when its values were chosen, but a bucket's were not.
    private func isUndecided(
        by values: [String], for action: PolicyAction?, in context: PolicyContext,
        budget: inout MatchBudget
    ) -> Bool {
        guard key == .foreign, isInResourcePolicy, let caller = context.principal.iamPrincipal,
            IncompleteClaims.include(tag ?? "", of: caller)
        else { return false }
        if test.family == .null { return values.isEmpty }
        let count = values.count { holds(of: $0, for: action, in: context, budget: &budget) }
        return test.isForAllValues ? count == values.count : count == 0
    }

    /// The request's values of a key that can have several; `nil` for any other key.
    private func list(for action: PolicyAction?, in context: PolicyContext) -> [String]? {
        if key == .foreign {
            // With `Null` or `IfExists`, having the key at all can favor the caller.
            let canOnlyHarm =
                !favorsMatch && test.family != .null && test.isNegated == test.holdsIfAbsent
            return context.values(
                named: tag ?? "", hidesForeign: isInResourcePolicy && !canOnlyHarm)
        }
        if action == nil, key == .requestTag || key == .tagKeys {
            let name = key.rawValue + (tag.map { "/" + $0 } ?? "")
            return context.values(named: name, hidesForeign: false)
        }
        guard key.hasSeveralValues else { return nil }
        return context.requestTags(seenBy: key, for: action)?.tags.map(\.key) ?? []
    }

    /// Why it does not hold, for `policy explain`.
    func failure(for action: PolicyAction?, in context: PolicyContext) -> String {
        var value = context.value(
            of: key, tag: tag, for: action, inResourcePolicy: isInResourcePolicy)
        if let values = list(for: action, in: context) {
            value = values.isEmpty ? nil : values.joined(separator: ", ")
        }
        return "the condition \(test.name) is false: \(keyName) is \(value?.excerpt ?? "absent")"
    }

    func holds(
        of value: String, for action: PolicyAction?, in context: PolicyContext,
        budget: inout MatchBudget
    ) -> Bool {
        guard budget.spend(value.utf8.count) else { return false }
        let isMatch: Bool
        switch test.family {
        case .numeric: isMatch = Self.number(value).map { matches($0) } ?? false
        case .date: isMatch = Self.seconds(value).map { matches($0) } ?? false
        case .bool: isMatch = matches(value == "true")
        case .address: isMatch = IPAddress(value).map { matches($0) } ?? false
        default: isMatch = matches(value, for: action, in: context, budget: &budget)
        }
        return isMatch != test.isNegated
    }

    /// As in AWS, `::/0` does not contain IPv4 addresses.
    private func matches(_ address: IPAddress) -> Bool {
        operands.contains {
            guard case .range(let range) = $0 else { return false }
            return range.isIPv4 == address.isIPv4 && range.contains(address)
        }
    }

    private func matches(_ value: Bool) -> Bool {
        operands.contains { if case .bool(let wanted) = $0 { wanted == value } else { false } }
    }

    private func matches(_ value: Double) -> Bool {
        operands.contains {
            if case .number(let limit) = $0 { test.order.holds(value, limit) } else { false }
        }
    }

    private func matches(
        _ value: String, anchor: String = "", for action: PolicyAction?, in context: PolicyContext,
        budget: inout MatchBudget
    ) -> Bool {
        let text = Array((test.family == .stringIgnoringCase ? value.lowercased() : value).utf8)
        let isVerbatim = context.readsAsMinIO && !verbatimOperands.isEmpty
        return (isVerbatim ? verbatimOperands : operands).contains {
            switch $0 {
            case .pattern(let pattern):
                (anchor.isEmpty || pattern.starts(withLiteral: anchor))
                    && pattern.matches(text, for: action, in: context, budget: &budget) == true
            case .bytes(let bytes): bytes == text
            default: false
            }
        }
    }

    /// Whether only named users or a bounded network can satisfy it, which keeps a statement for
    /// `*` from being public (Amazon S3 User Guide, "The meaning of public").
    var limitsCallers: Bool {
        guard !test.isNegated, !test.holdsIfAbsent else { return false }
        if key == .foreign { return test.family != .null }
        var budget = MatchBudget()
        return operands.allSatisfy {
            switch $0 {
            case .range(let range):
                range.prefixLength >= (range.isIPv4 ? 8 : 32) || range == Self.privateIPv6
                    || range == Self.localIPv6
            case .pattern(let pattern):
                key.namesCaller && pattern.isFixed
                    && !pattern.widest.matches(Array("anonymous".utf8), budget: &budget)
            default: false
            }
        }
    }

    /// Unique local addresses (RFC 4193), and the half of them that is in use.
    private static let privateIPv6 = IPRange("fc00::/7")
    private static let localIPv6 = IPRange("fd00::/8")

    /// A finite decimal number.
    static func number(_ text: String) -> Double? {
        guard text.utf8.allSatisfy("0123456789+-.eE".utf8.contains), let number = Double(text),
            number.isFinite
        else { return nil }
        return number
    }

    /// A date in ISO 8601, or seconds since 1970.
    static func seconds(_ text: String) -> Double? {
        ISODate.parse(text).map { Double($0.milliseconds) / 1000 } ?? number(text)
    }
}
