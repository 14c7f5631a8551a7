import Foundation

/// A token, secret ID or JWT, perhaps from a file that an agent replaces. It never prints itself.
package struct VaultSecret: Sendable, Equatable, CustomStringConvertible, CustomReflectable {
    private(set) var value: String?
    let path: String?

    package init(_ value: String?, path: String? = nil) {
        self.value = value
        self.path = path
    }

    package var description: String { "<redacted>" }
    package var customMirror: Mirror { Mirror(self, children: []) }

    /// Whether it can be sent in a header.
    package static func isValid(_ text: String) -> Bool {
        (1...VaultLimits.secretBytesMax).contains(text.utf8.count)
            && text.utf8.allSatisfy { (0x21...0x7E).contains($0) }
    }

    /// Keeps the last value if the file has none: it may be a pipe, or about to be rewritten.
    mutating func reload() {
        var status = stat()
        guard let path, stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            let file = FileHandle(forReadingAtPath: path),
            let bytes = try? file.read(upToCount: VaultLimits.secretBytesMax + 1)
        else { return }
        let text = String(decoding: bytes, as: UTF8.self)
            .trimmingCharacters(in: .whitespacesAndNewlines)
        if Self.isValid(text) { value = text }
    }
}
