/// Encoded words (RFC 2047): how S3 returns user metadata that is not printable US-ASCII.
package enum EncodedWords {
    /// Their Base64 and the delimiters stay within the 75 characters of a word.
    private static let wordBytesMax = 45

    /// - Returns: `text` itself where a header can carry it.
    package static func encodeIfNeeded(_ text: String) -> String {
        guard text.utf8.contains(where: { $0 > 0x7E || $0 < 0x20 && $0 != 9 }) else { return text }
        var words: [[UInt8]] = [[]]
        for scalar in text.unicodeScalars {
            // A word holds whole characters.
            if words[words.count - 1].count + scalar.utf8.count > wordBytesMax { words.append([]) }
            words[words.count - 1] += scalar.utf8
        }
        return words.map { "=?UTF-8?B?\(Base64.encode($0))?=" }.joined(separator: " ")
    }
}
