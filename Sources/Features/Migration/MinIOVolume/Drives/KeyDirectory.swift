import Migration

/// The directory of a key below that of its bucket. The key `a/` is stored as `a__XLDIR__`.
struct KeyDirectory {
    private static let folderSuffix = Array("__XLDIR__".utf8)

    let names: [[UInt8]]

    /// - Returns: `nil` if MinIO cannot have stored the key.
    init?(key: [UInt8]) {
        guard Self.key(of: key) == key else { return nil }
        self.init(
            folder: (key.last == .slash ? key.dropLast() + Self.folderSuffix : key) + [.slash])
    }

    /// - Parameter folder: Empty, or ending in a slash.
    init?(folder: [UInt8]) {
        names = folder.split(separator: .slash, omittingEmptySubsequences: false).dropLast()
            .map(Array.init)
        guard names.allSatisfy(Directory.isName) else { return nil }
    }

    /// The key that a directory of this name stores.
    static func key(of name: [UInt8]) -> [UInt8] {
        name.suffix(folderSuffix.count) == folderSuffix[...]
            ? name.dropLast(folderSuffix.count) + [.slash] : name
    }
}
