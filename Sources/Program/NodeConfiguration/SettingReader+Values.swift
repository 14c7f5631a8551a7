import Core

/// Reading texts as values. Each answers `nil` after noting what is wrong.
extension SettingReader {
    mutating func whole(_ setting: Setting, in range: ClosedRange<Int>) -> Int? {
        guard let text = text(setting) else { return nil }
        if let number = Int(text), range.contains(number) { return number }
        refuse(
            setting, "'\(text)' is not a number from \(range.lowerBound) to \(range.upperBound)",
            "use a whole number such as \(setting.defaultText ?? "\(range.lowerBound)")")
        return nil
    }

    mutating func flag(_ setting: Setting) -> Bool? {
        guard let text = text(setting) else { return nil }
        switch text.lowercased() {
        case "true", "yes", "on", "1": return true
        case "false", "no", "off", "0": return false
        default:
            refuse(setting, "'\(text)' is not a boolean", "use true or false")
            return nil
        }
    }

    mutating func duration(_ setting: Setting, in range: ClosedRange<Duration>) -> Duration? {
        guard let text = text(setting) else { return nil }
        let shortest = DurationText.format(range.lowerBound)
        let longest = DurationText.format(range.upperBound)
        guard let duration = DurationText.parse(text) else {
            refuse(
                setting, "'\(text)' is not a duration",
                "use a number and a unit, such as 10m or 1h30m")
            return nil
        }
        if range.contains(duration) { return duration }
        refuse(
            setting, "\(text) is out of range", "use a duration from \(shortest) to \(longest)")
        return nil
    }

    /// Gigabytes, or a size with its unit.
    mutating func gigabytes(_ setting: Setting, min: Int) -> Int? {
        guard let text = text(setting) else { return nil }
        return gigabytes(setting, text, min: min)
    }

    /// The same for one item of a list.
    mutating func gigabytes(_ setting: Setting, _ text: String, min: Int) -> Int? {
        let isPlainNumber = text.utf8.allSatisfy { "0123456789.".utf8.contains($0) }
        guard let bytes = ByteSize.parse(isPlainNumber ? text + "GB" : text) else {
            refuse(
                setting, "'\(text)' is not a size",
                "use a number of gigabytes such as 100, a size such as 500GiB or 1.5TB, or auto")
            return nil
        }
        return atLeast(min, bytes, text, setting)
    }

    /// A size with its unit.
    mutating func size(_ setting: Setting, min: Int) -> Int? {
        guard let text = text(setting) else { return nil }
        guard let bytes = ByteSize.parse(text) else {
            refuse(setting, "'\(text)' is not a size", "use a number and a unit, such as 1GiB")
            return nil
        }
        return atLeast(min, bytes, text, setting)
    }

    private mutating func atLeast(
        _ min: Int, _ bytes: Int, _ text: String, _ setting: Setting
    ) -> Int? {
        if bytes >= min { return bytes }
        refuse(
            setting, "\(text) is too small", "use \(ByteSize.format(min)) or more")
        return nil
    }

    mutating func address(_ setting: Setting, defaultPort: Int?) -> HostPort? {
        guard let text = text(setting) else { return nil }
        if let address = HostPort(text, defaultPort: defaultPort) { return address }
        refuse(setting, "'\(text)' is not an address", "use host:port, such as 10.0.0.5:9000")
        return nil
    }

    mutating func addresses(_ setting: Setting) -> [HostPort] {
        var addresses: [HostPort] = []
        for part in words(setting) {
            guard let address = HostPort(part, defaultPort: HostPort.defaultPort) else {
                refuse(
                    setting, "'\(part)' is not an address",
                    "use host:port, separated by commas, such as a:9000,b:9000,c:9000")
                continue
            }
            if !addresses.contains(address) { addresses.append(address) }
        }
        return addresses
    }

    /// Words separated by commas or white space, as written.
    mutating func words(_ setting: Setting) -> [String] {
        text(setting)?.listItems ?? []
    }

    /// Letters, digits, dots, hyphens and underscores.
    mutating func label(_ setting: Setting, extra: String = "") -> String? {
        guard let text = text(setting) else { return nil }
        if isLabel(text) { return text }
        refuse(
            setting, "'\(text)' is not a valid name",
            "use 1 to 64 letters, digits, dots, hyphens or underscores")
        return nil
    }

    func isLabel(_ text: String) -> Bool {
        (1...64).contains(text.utf8.count)
            && text.unicodeScalars.allSatisfy { scalar in
                scalar.isASCII
                    && (scalar.properties.isAlphabetic || scalar.properties.numericType != nil
                        || scalar == "." || scalar == "-" || scalar == "_")
            }
    }

    mutating func choice<Value: RawRepresentable & CaseIterable>(
        _ setting: Setting, of type: Value.Type, aliases: [String: Value] = [:]
    ) -> Value? where Value.RawValue == String {
        guard let text = text(setting) else { return nil }
        if let value = Value(rawValue: text.lowercased()) ?? aliases[text.lowercased()] {
            return value
        }
        let names = Value.allCases.map(\.rawValue)
        let nearest = Suggestion.nearest(to: text.lowercased(), among: names)
        refuse(
            setting, "'\(text)' is not a valid value",
            nearest.map { "did you mean \($0)?" } ?? "use one of \(names.joined(separator: ", "))"
        )
        return nil
    }

    /// Keys of 32 bytes as 64 hex digits, separated by commas or one per line. Never repeats what
    /// was written.
    mutating func hexKeys(_ setting: Setting, countMax: Int) -> [Redacted<[UInt8]>] {
        guard let text = text(setting) else { return [] }
        return hexKeys(setting, in: text, countMax: countMax)
    }

    /// The same from a file in the data directory, which holds two keys during a rotation.
    mutating func hexKeys(_ setting: Setting, inFile path: String) -> [Redacted<[UInt8]>] {
        if let corrected = ShadowCopy.correction(of: path) {
            let text = String(decoding: corrected, as: UTF8.self).trimmed
            derive(setting, "<from its copy>", from: .credential(path))
            warn(setting, "\(path) is damaged, and its copy is used", "check the disk")
            return hexKeys(setting, in: text, countMax: 2)
        }
        guard let text = text(of: setting, inFile: path, origin: .credential(path)) else {
            return []
        }
        return hexKeys(setting, in: text, countMax: 2)
    }

    private mutating func hexKeys(
        _ setting: Setting, in text: String, countMax: Int
    ) -> [Redacted<[UInt8]>] {
        var keys: [Redacted<[UInt8]>] = []
        // An empty entry is refused: it is what remains of `$NEW,$OLD` when one is not set.
        let entries = text.split(separator: ",", omittingEmptySubsequences: false).map(\.listItems)
        for part in entries.flatMap({ $0.isEmpty ? [""] : $0 }) {
            guard let bytes = Hex.decode(part), bytes.count == 32 else {
                refuse(
                    setting, Self.keyDefect(part),
                    "use 64 hex digits; `openssl rand -hex 32` generates them")
                continue
            }
            // 32 random bytes have fewer than 12 distinct ones about never.
            guard Set(bytes).count >= 12 else {
                refuse(
                    setting, "is not random",
                    "use 64 random hex digits; `openssl rand -hex 32` generates them")
                continue
            }
            keys.append(Redacted(bytes))
        }
        if keys.count > countMax {
            refuse(
                setting, "has \(keys.count) keys", "use at most \(countMax), the newest first")
        }
        return keys
    }

    /// Shows no character that could be part of the key.
    private static func keyDefect(_ key: String) -> String {
        let scalars = Array(key.unicodeScalars)
        guard let index = scalars.firstIndex(where: { !$0.properties.isASCIIHexDigit }) else {
            return "has \(scalars.count) characters, not 64 hex digits"
        }
        let shown = scalars[index].isInvisible ? " (\(scalars[index]))" : ""
        return
            "has \(scalars.count) characters, and character \(index + 1)\(shown) is not a hex digit"
    }
}
