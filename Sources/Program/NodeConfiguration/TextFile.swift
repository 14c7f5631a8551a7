import Foundation

/// Reads small text files as editors and shells save them: UTF-8 or UTF-16, with or without a byte
/// order mark.
package enum TextFile {
    /// Why the file cannot be used, worded to follow its path.
    package struct Failure: Error, CustomStringConvertible {
        let text: String
        let advice: String

        package var description: String { "\(text); \(advice)" }
    }

    package static let secretBytesMax = 64 << 10

    /// The content without a byte order mark. The file is opened once, so it may be a pipe.
    package static func read(_ path: String, bytesMax: Int) throws(Failure) -> String {
        let bytes = try bytes(of: path, bytesMax: bytesMax)
        let text: String?
        if bytes.starts(with: [0xFF, 0xFE]) {
            text = String(bytes: bytes.dropFirst(2), encoding: .utf16LittleEndian)
        } else if bytes.starts(with: [0xFE, 0xFF]) {
            text = String(bytes: bytes.dropFirst(2), encoding: .utf16BigEndian)
        } else {
            let mark = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0
            text = String(validating: bytes.dropFirst(mark), as: UTF8.self)
        }
        guard let text else { throw Failure(text: "is not UTF-8 text", advice: "save it as UTF-8") }
        return text
    }

    /// The content of a secret file, trimmed.
    package static func secret(_ path: String) throws(Failure) -> String {
        try read(path, bytesMax: secretBytesMax).trimmed
    }

    private static func bytes(of path: String, bytesMax: Int) throws(Failure) -> [UInt8] {
        guard let file = fopen(path, "rbe") else { throw unreadable() }
        defer { fclose(file) }
        var bytes = [UInt8](repeating: 0, count: bytesMax + 1)
        let count = fread(&bytes, 1, bytesMax + 1, file)
        guard ferror(file) == 0 else { throw unreadable() }
        guard count <= bytesMax else {
            throw Failure(text: "is larger than \(bytesMax >> 10) KiB", advice: "check the path")
        }
        return Array(bytes[..<count])
    }

    private static func unreadable(_ code: Int32 = errno) -> Failure {
        Failure(
            text: "can't be read (\(String(cString: strerror(code))))",
            advice: "check the path and its permissions")
    }
}
