import Core
import NodeSettings

/// Parses the text of settings. On an invalid value, each method records a problem and returns
/// `nil` or an empty list.
extension SettingReader {
    /// - Parameter item: One item of a list, in place of the setting's whole text.
    mutating func parse<Value>(
        _ setting: Setting, item: String? = nil, as format: SettingFormat<Value>
    ) -> Value? {
        guard let text = item ?? text(setting) else { return nil }
        switch format.parse(text, setting.defaultText) {
        case .valid(let value): return value
        case .invalid(let problem, let advice):
            refuse(setting, problem, advice)
            return nil
        }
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
            // 32 random bytes almost never have fewer than 12 distinct values.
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
