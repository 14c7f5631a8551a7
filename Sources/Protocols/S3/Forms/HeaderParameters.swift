/// A header value of the form `type; name=value; name="value"`.
struct HeaderParameters {
    /// In lower case.
    let type: String
    private var parameters: [String: [UInt8]] = [:]

    private static let quote = UInt8(ascii: "\"")
    private static let semicolon = UInt8(ascii: ";")

    /// `nil` for an open quote or a repeated name.
    init?(_ bytes: ArraySlice<UInt8>) {
        var rest = bytes
        type = Self.word(Self.take(from: &rest) { $0 == Self.semicolon })
        while rest.popFirst() != nil {
            let name = Self.word(
                Self.take(from: &rest) { $0 == Self.semicolon || $0 == UInt8(ascii: "=") })
            guard rest.first == UInt8(ascii: "=") else { continue }
            rest = rest.dropFirst().drop(while: Self.isSpace)
            guard let value = Self.value(from: &rest),
                parameters.updateValue(value, forKey: name) == nil
            else { return nil }
        }
    }

    /// - Parameter name: In lower case.
    subscript(name: String) -> [UInt8]? { parameters[name] }

    static func isSpace(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == 9 }

    /// Browsers send a backslash as it is, and other clients escape a quote with it. So it is an
    /// escape only before a quote that is not the last one.
    private static func value(from rest: inout ArraySlice<UInt8>) -> [UInt8]? {
        guard rest.first == quote else {
            var token = take(from: &rest) { $0 == semicolon }
            while let last = token.last, isSpace(last) { token.removeLast() }
            return Array(token)
        }
        rest.removeFirst()
        var value: [UInt8] = []
        while let byte = rest.popFirst() {
            if byte != quote {
                value.append(byte)
            } else if value.last == UInt8(ascii: "\\"), rest.contains(quote) {
                value[value.count - 1] = quote
            } else {
                return take(from: &rest) { $0 == semicolon }.allSatisfy(isSpace) ? value : nil
            }
        }
        return nil
    }

    private static func take(
        from rest: inout ArraySlice<UInt8>, until isEnd: (UInt8) -> Bool
    ) -> ArraySlice<UInt8> {
        let taken = rest.prefix { !isEnd($0) }
        rest = rest[taken.endIndex...]
        return taken
    }

    private static func word(_ bytes: ArraySlice<UInt8>) -> String {
        String(decoding: bytes, as: UTF8.self).trimmingSpaces.lowercased()
    }
}
