import Foundation

/// Protects a small text file that has no checksum of its own, with a checksummed copy beside it:
/// `NAME.copy` holds format 1, a big-endian CRC-32C and the content. All calls block.
///
/// Operators and older releases rewrite such a file without its copy. So the copy counts only where
/// the file looks damaged and not rewritten: unreadable, not text, or different in a few bytes.
package enum ShadowCopy {
    package static let suffix: String = ".copy"
    private static let bytesMax: Int = 1 << 20
    private static let damagedBytesMax: Int = 4

    /// - Returns: The right content of a damaged file; `nil` if it is intact or missing, or has no
    ///   usable copy.
    package static func correction(of path: String) -> [UInt8]? {
        guard let copy = readCopy(of: path) else { return nil }
        do {
            let found = [UInt8](try SystemFile.read(path, bytesMax: bytesMax))
            return isDamaged(found, original: copy) ? copy : nil
        } catch {
            return error.code == EIO || error.code == EBADMSG ? copy : nil
        }
    }

    /// Repairs the file from its copy, or else makes the copy follow the file. A full disk
    /// postpones either to the next call.
    package static func synchronize(_ path: String) throws(DurableFileError) {
        do throws(DurableFileError) {
            if let content = correction(of: path) {
                return try DurableFile.replace(path, with: content)
            }
            guard let content = FileManager.default.contents(atPath: path).map([UInt8].init) else {
                if access(path, F_OK) != 0, errno == ENOENT { unlink(path + suffix) }
                return
            }
            guard content != readCopy(of: path) else { return }
            try DurableFile.replace(path + suffix, with: header(of: content) + content)
        } catch {
            guard error.code == ENOSPC || error.code == EDQUOT else { throw error }
        }
    }

    /// Writes the copy first, so that a change of a few bytes is not taken for damage and undone.
    static func replace(_ path: String, with content: [UInt8]) throws(DurableFileError) {
        try DurableFile.replace(path + suffix, with: header(of: content) + content)
        try DurableFile.replace(path, with: content)
    }

    static func isDamaged(_ found: [UInt8], original: [UInt8]) -> Bool {
        if found == original { return false }
        if found.isEmpty || found.contains(0) || String(validating: found, as: UTF8.self) == nil {
            return true
        }
        return found.count == original.count
            && zip(found, original).count(where: !=) <= damagedBytesMax
    }

    private static func readCopy(of path: String) -> [UInt8]? {
        guard let file = try? SystemFile.read(path + suffix, bytesMax: bytesMax) else { return nil }
        let content = [UInt8](file.dropFirst(header(of: []).count))
        return file.starts(with: header(of: content)) ? content : nil
    }

    private static func header(of content: [UInt8]) -> [UInt8] {
        [1] + CRC32C.of(content).bigEndianBytes
    }
}
