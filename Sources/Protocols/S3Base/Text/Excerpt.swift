import Core

extension String {
    private static let excerptEndBytes = 100

    /// For a client's input in a response: the text, or only its two ends if it is too long.
    /// Counts bytes, since one character can have any length.
    package func excerpt(ifOver bytesMax: Int = Limits.objectKeyBytesMax) -> String {
        guard utf8.count > Swift.max(bytesMax, 2 * Self.excerptEndBytes) else { return self }
        return String(decoding: utf8.prefix(Self.excerptEndBytes), as: UTF8.self) + "..."
            + String(decoding: utf8.suffix(Self.excerptEndBytes), as: UTF8.self)
    }
}
