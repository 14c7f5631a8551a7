import Core

/// Parses and validates the text of a setting. Pure.
package struct SettingFormat<Value: Sendable & Equatable>: Sendable {
    package enum Outcome {
        case valid(Value)
        case invalid(_ problem: String, _ advice: String)
    }

    /// The advice may suggest `defaultText`.
    package let parse: @Sendable (_ text: String, _ defaultText: String?) -> Outcome

    var optional: SettingFormat<Value?> {
        .init { text, defaultText in
            switch parse(text, defaultText) {
            case .valid(let value): .valid(value)
            case .invalid(let problem, let advice): .invalid(problem, advice)
            }
        }
    }
}

extension SettingFormat<Bool> {
    static let boolean = Self { text, _ in
        switch text.lowercased() {
        case "true", "yes", "on", "1": .valid(true)
        case "false", "no", "off", "0": .valid(false)
        default: .invalid("'\(text)' is not a boolean", "use true or false")
        }
    }
}

extension SettingFormat<Int> {
    static func integer(_ range: ClosedRange<Int>) -> Self {
        Self { text, defaultText in
            if let number = Int(text), range.contains(number) { return .valid(number) }
            return .invalid(
                "'\(text)' is not a number from \(range.lowerBound) to \(range.upperBound)",
                "use a whole number such as \(defaultText ?? "\(range.lowerBound)")")
        }
    }

    /// Bytes, from a size with its unit.
    static func size(min: Int, max: Int = .max) -> Self {
        Self { text, _ in
            guard let bytes = ByteSize.parse(text) else {
                return .invalid("'\(text)' is not a size", "use a number and a unit, such as 1GiB")
            }
            return check(bytes, text, in: min...max)
        }
    }

    /// Bytes, from gigabytes or a size with its unit.
    package static func gigabytes(min: Int) -> Self {
        Self { text, _ in
            let isPlainNumber = text.utf8.allSatisfy { "0123456789.".utf8.contains($0) }
            guard let bytes = ByteSize.parse(isPlainNumber ? text + "GB" : text) else {
                return .invalid(
                    "'\(text)' is not a size",
                    "use a number of gigabytes such as 100, a size such as 500GiB or 1.5TB, or auto"
                )
            }
            return check(bytes, text, in: min...Int.max)
        }
    }

    private static func check(_ bytes: Int, _ text: String, in range: ClosedRange<Int>) -> Outcome {
        if range.contains(bytes) { return .valid(bytes) }
        return bytes < range.lowerBound
            ? .invalid("\(text) is too small", "use \(ByteSize.format(range.lowerBound)) or more")
            : .invalid("\(text) is too large", "use \(ByteSize.format(range.upperBound)) or less")
    }
}

extension SettingFormat<Duration> {
    static func duration(from min: Duration, to max: Duration) -> Self {
        Self { text, _ in
            guard let duration = DurationText.parse(text) else {
                return .invalid(
                    "'\(text)' is not a duration", "use a number and a unit, such as 10m or 1h30m")
            }
            if (min...max).contains(duration) { return .valid(duration) }
            return .invalid(
                "\(text) is out of range",
                "use a duration from \(DurationText.format(min)) to \(DurationText.format(max))")
        }
    }
}

extension SettingFormat<Duration> {
    /// Zero for `off`.
    static let undoWindow = Self { text, _ in
        UndoWindow.parse(text).map { .valid(.milliseconds($0)) }
            ?? .invalid("'\(text)' is not an undo window", "use \(UndoWindow.rule)")
    }
}

extension SettingFormat<Duration?> {
    /// From a second to a year; `nil` for `off`.
    static func intervalOrOff(zeroIsOff: Bool = false) -> Self {
        let interval = SettingFormat<Duration>.duration(from: .seconds(1), to: .days(365)).optional
        return Self { text, defaultText in
            let isOff = text.lowercased() == "off" || zeroIsOff && DurationText.parse(text) == .zero
            return isOff ? .valid(nil) : interval.parse(text, defaultText)
        }
    }
}

extension Duration {
    static func days(_ count: Int) -> Self { .seconds(count * 86400) }
}

extension SettingFormat<HostPort> {
    package static func address(defaultPort: Int?) -> Self {
        Self { text, _ in
            if let address = HostPort(text, defaultPort: defaultPort) { return .valid(address) }
            return .invalid("'\(text)' is not an address", "use host:port, such as 10.0.0.5:9000")
        }
    }
}

extension SettingFormat<String> {
    static let text = Self { text, _ in .valid(text) }

    package static let simpleName = Self { text, _ in
        if isSimpleName(text) { return .valid(text) }
        return .invalid(
            "'\(text)' is not a valid name",
            "use 1 to 64 letters, digits, dots, hyphens or underscores")
    }

    package static func isSimpleName(_ text: String) -> Bool {
        (1...64).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_".contains($0)) }
    }

    static func domain(example: String) -> Self {
        Self { text, _ in
            if HostPort(text, defaultPort: 1)?.host == text { return .valid(text.lowercased()) }
            return .invalid("'\(text)' is not a domain", "use a name such as \(example)")
        }
    }
}

extension SettingFormat<Redacted<String>> {
    static let bearerToken = Self { text, _ in
        if text.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) { return .valid(Redacted(text)) }
        return .invalid(
            "is not a valid bearer token", "use printable ASCII characters without spaces")
    }
}

extension SettingFormat where Value: RawRepresentable<String> & CaseIterable {
    package static func choice(aliases: [String: Value] = [:]) -> Self {
        Self { text, _ in
            let word = text.lowercased()
            if let value = Value(rawValue: word) ?? aliases[word] { return .valid(value) }
            let names = Value.allCases.map(\.rawValue)
            return .invalid(
                "'\(text)' is not a valid value",
                Suggestion.nearest(to: word, among: names).map { "did you mean \($0)?" }
                    ?? "use one of \(names.joined(separator: ", "))")
        }
    }
}
