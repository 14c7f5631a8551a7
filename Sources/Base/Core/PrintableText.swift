extension StringProtocol {
    /// The text on one line, with control and invisible characters escaped as in JSON: `\r`,
    /// `\u001b`. A terminal shows the result and does not act on it.
    package var printable: String { escaped(quotes: false, invisibles: true) }

    /// The content of a JSON string (RFC 8259, section 7), without the enclosing quotes.
    package var jsonEscaped: String { escaped(quotes: true, invisibles: false) }

    /// Like ``jsonEscaped``, and also ``printable``.
    package var printableJSONEscaped: String { escaped(quotes: true, invisibles: true) }

    /// ASCII control characters are always escaped.
    private func escaped(quotes: Bool, invisibles: Bool) -> String {
        var output = ""
        for scalar in unicodeScalars {
            switch scalar {
            case "\n": output += "\\n"
            case "\r": output += "\\r"
            case "\t": output += "\\t"
            case "\"" where quotes: output += "\\\""
            case "\\" where quotes: output += "\\\\"
            case _ where (invisibles || scalar.isASCII) && scalar.isInvisible:
                for unit in scalar.utf16 {
                    output += "\\u" + Hex.encode([UInt8(unit >> 8), UInt8(unit & 0xFF)])
                }
            default: output.unicodeScalars.append(scalar)
            }
        }
        return output
    }
}

extension Unicode.Scalar {
    /// A control or format character, or white space other than the ASCII space.
    package var isInvisible: Bool {
        if isASCII { return value < 0x20 || value == 0x7F }
        switch properties.generalCategory {
        case .control, .format, .spaceSeparator, .lineSeparator, .paragraphSeparator: return true
        default: return false
        }
    }
}
