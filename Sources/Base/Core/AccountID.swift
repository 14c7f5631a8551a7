/// The 12-digit id of an account, which AWS's tools require in an ARN.
///
/// It is derived from the name, so it is the same in every cluster. Stored policies contain ids:
/// the derivation must never change.
package enum AccountID {
    private static let digits = 12

    /// A name of 12 digits is its own id. Any other has its 64-bit FNV-1a hash, reduced to 12
    /// digits that do not begin with 0.
    package static func of(_ name: String) -> String {
        if isWellFormed(name) { return name }
        let hash = name.utf8.reduce(0xcbf2_9ce4_8422_2325 as UInt64) {
            ($0 ^ UInt64($1)) &* 0x100_0000_01b3
        }
        return String(100_000_000_000 + hash % 900_000_000_000)
    }

    package static func isWellFormed(_ text: String) -> Bool {
        text.utf8.count == digits
            && text.utf8.allSatisfy((UInt8(ascii: "0")...UInt8(ascii: "9")).contains)
    }

    /// Whether the text is the account's name or its id.
    package static func matches(_ text: String, account name: String) -> Bool {
        text == name || isWellFormed(text) && text == of(name)
    }
}
