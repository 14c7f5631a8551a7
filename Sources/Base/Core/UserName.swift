/// A user's name, which is also its canonical id and its display name.
package enum UserName {
    /// The built-in account. It owns the root key, every key without a user, and the buckets of
    /// both.
    package static let builtIn = "dstorage"
    package static let bytesMax = 64
    /// For messages.
    package static let rule =
        "1 to \(bytesMax) letters, digits and . _ - + = @, beginning with a letter or a digit"

    /// Owners with this prefix are the cluster's own tools, such as salvage.
    private static let toolPrefix = builtIn + "-"
    /// What logs and AWS call a client without a key.
    private static let anonymous = ["anonymous", "65a011a29cdf8ec533ec3d1ccaae921c"]

    package static func isValid(_ name: String) -> Bool {
        guard let first = name.utf8.first, name.utf8.count <= bytesMax else { return false }
        return isAlphanumeric(first)
            && name.utf8.allSatisfy { isAlphanumeric($0) || "._-+=@".utf8.contains($0) }
    }

    /// Whether no user can be created with this name.
    package static func isReserved(_ name: String) -> Bool {
        let name = name.lowercased()
        return name == builtIn || name.hasPrefix(toolPrefix) || anonymous.contains(name)
    }

    /// The user that a stored owner of a bucket or a key stands for.
    package static func user(ofOwner owner: String) -> String {
        owner.isEmpty || owner.utf8.starts(with: toolPrefix.utf8) ? builtIn : owner
    }

    private static func isAlphanumeric(_ byte: UInt8) -> Bool {
        let character = Character(Unicode.Scalar(byte))
        return character.isASCII && (character.isLetter || character.isNumber)
    }
}
