/// A user's e-mail address, by which an ACL grant may name the user. Nothing is ever sent to it.
package enum EmailAddress {
    /// RFC 5321's limit.
    package static let bytesMax = 254

    /// The stored form, in lower case; `nil` unless it is `local@domain` in visible ASCII, without
    /// the characters that delimit a grantee in a header.
    package static func normalized(_ text: String) -> String? {
        let parts = text.utf8.split(separator: UInt8(ascii: "@"), omittingEmptySubsequences: false)
        guard text.utf8.count <= bytesMax, parts.count == 2, parts.allSatisfy({ !$0.isEmpty }),
            text.utf8.allSatisfy({ (0x21...0x7E).contains($0) && !"\",<>".utf8.contains($0) })
        else { return nil }
        return text.lowercased()
    }
}
