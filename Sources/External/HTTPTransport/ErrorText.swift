/// Sanitizes text from another system for a log line or an error message.
package enum ErrorText {
    /// One line of printable characters, at most ``TransportLimits/messageCharactersMax``.
    package static func sanitized(_ text: String) -> String {
        var output = ""
        for scalar in text.unicodeScalars.prefix(TransportLimits.messageCharactersMax) {
            let isPlain = scalar.value >= 32 && scalar.value != 127
            output.unicodeScalars.append(isPlain ? scalar : " ")
        }
        return output
    }
}
