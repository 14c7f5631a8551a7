/// The work that is left for one evaluation of a policy, in bytes compared or copied.
struct MatchBudget {
    private var steps = PolicyLimits.matchStepsMax

    /// Results obtained since it ran out mean nothing.
    var isExhausted: Bool { steps < 0 }

    /// - Returns: Whether the budget covered it.
    mutating func spend(_ count: Int) -> Bool {
        steps -= count
        return steps >= 0
    }
}

/// A pattern in which `*` matches any text, including `/`, and `?` one Unicode scalar. All else is
/// compared byte by byte, as object keys are.
struct Wildcard: Sendable {
    /// A byte, `anyText` or `anyScalar`.
    private var tokens: [UInt16] = []

    private static let anyText: UInt16 = 256
    private static let anyScalar: UInt16 = 257

    init() {}

    init(_ pattern: String) { append(pattern: pattern.utf8) }

    var count: Int { tokens.count }

    var hasWildcards: Bool { tokens.contains { $0 >= Self.anyText } }

    mutating func append(pattern: some Sequence<UInt8>) {
        for byte in pattern {
            switch byte {
            case UInt8(ascii: "*"): if tokens.last != Self.anyText { tokens.append(Self.anyText) }
            case UInt8(ascii: "?"): tokens.append(Self.anyScalar)
            default: tokens.append(UInt16(byte))
            }
        }
    }

    mutating func append(literal: some Sequence<UInt8>) {
        for byte in literal { tokens.append(UInt16(byte)) }
    }

    mutating func append(_ other: Wildcard) { tokens += other.tokens }

    /// Backtracks to the last `*` only, so it takes at most pattern length × text length steps,
    /// and stops when the budget runs out.
    ///
    /// - Parameter byBytes: `?` matches one byte.
    func matches(_ text: [UInt8], byBytes: Bool = false, budget: inout MatchBudget) -> Bool {
        func next(_ start: Int) -> Int {
            byBytes ? start + 1 : Self.scalarEnd(in: text, from: start)
        }
        // The literal end is anchored: comparing it first settles `*.jpg` without a search.
        var (tokenEnd, textEnd) = (tokens.count, text.count)
        while tokenEnd > 0, tokens[tokenEnd - 1] < Self.anyText {
            guard textEnd > 0, tokens[tokenEnd - 1] == UInt16(text[textEnd - 1]), budget.spend(1)
            else { return false }
            tokenEnd -= 1
            textEnd -= 1
        }
        var (token, position) = (0, 0)
        var retry: (token: Int, position: Int)?
        while position < textEnd {
            guard budget.spend(1) else { return false }
            let wanted = token < tokenEnd ? tokens[token] : .max
            if wanted == Self.anyText {
                token += 1
                if token == tokenEnd { return true }
                retry = (token, position)
            } else if wanted == Self.anyScalar {
                token += 1
                position = next(position)
            } else if wanted == UInt16(text[position]) {
                token += 1
                position += 1
            } else if let last = retry {
                (token, position) = (last.token, next(last.position))
                retry = (token, position)
            } else {
                return false
            }
        }
        return tokens[token..<tokenEnd].allSatisfy { $0 == Self.anyText }
    }

    /// For a short name from a table.
    func matches(lowercased name: String) -> Bool {
        var budget = MatchBudget()
        return matches(Array(name.lowercased().utf8), budget: &budget)
    }

    /// Up to the first wildcard.
    var literalStart: [UInt8] { tokens.prefix { $0 < Self.anyText }.map { UInt8($0) } }

    var matchesEverything: Bool { tokens == [Self.anyText] }

    /// Whether it begins with the text, before any wildcard.
    func starts(withLiteral text: String) -> Bool {
        tokens.starts(with: text.utf8) { $0 == UInt16($1) }
    }

    /// Whether it matches some text that starts with the ASCII prefix.
    func canMatch(startingWith prefix: [UInt8]) -> Bool {
        for (token, byte) in zip(tokens, prefix) {
            if token == Self.anyText { return true }
            if token != Self.anyScalar && token != UInt16(byte) { return false }
        }
        return tokens.count >= prefix.count
    }

    /// A text that it matches and that starts with `prefix`; `nil` if there is none.
    ///
    /// - Parameter suffix: Ends the text, if the pattern ends with `*`.
    func example(startingWith prefix: [UInt8], endingWith suffix: [UInt8]) -> [UInt8]? {
        var (token, position) = (0, 0)
        while position < prefix.count {
            guard token < tokens.count else { return nil }
            if tokens[token] == Self.anyText { break }
            if tokens[token] == Self.anyScalar {
                position = Self.scalarEnd(in: prefix, from: position)
            } else if tokens[token] == UInt16(prefix[position]) {
                position += 1
            } else {
                return nil
            }
            token += 1
        }
        let rest: [UInt8] = tokens[token...].map { $0 < Self.anyText ? UInt8($0) : Self.filler }
        return prefix + rest + (tokens.last == Self.anyText ? suffix : [])
    }

    /// Stands for any character in an example, which messages quote.
    static let filler: UInt8 = UInt8(ascii: "*")

    private static func scalarEnd(in text: [UInt8], from start: Int) -> Int {
        var end = start + 1
        while end < min(text.count, start + 4), UTF8.isContinuation(text[end]) { end += 1 }
        return end
    }
}
