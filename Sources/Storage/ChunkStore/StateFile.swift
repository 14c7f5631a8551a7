import Core
import Foundation

/// A small checksummed file for a node's state, such as the progress of its checksum verification
/// (scrub). Each write replaces it atomically. All calls block.
///
/// | offset | bytes | field                            |
/// |-------:|------:|----------------------------------|
/// |      0 |     1 | format: 1                        |
/// |      1 |     4 | CRC-32C of the rest, big-endian  |
/// |      5 |     n | the content                      |
package struct StateFile: Sendable {
    package let path: String

    package init(path: String) { self.path = path }

    package var exists: Bool { access(path, F_OK) == 0 }

    /// - Returns: `nil` if the file is missing, unreadable or corrupt.
    package func read() -> [UInt8]? {
        guard let file = FileManager.default.contents(atPath: path) else { return nil }
        let content = [UInt8](file.dropFirst(Self.header(of: []).count))
        return file.starts(with: Self.header(of: content)) ? content : nil
    }

    package func write(_ content: [UInt8]) throws(DurableFileError) {
        try DurableFile.replace(path, with: Self.header(of: content) + content)
    }

    /// Not durable: the file may be back after a power cut.
    func remove() throws(DiskError) {
        guard unlink(path) == 0 || errno == ENOENT else { throw DiskError(errno, "unlink", path) }
    }

    private static func header(of content: [UInt8]) -> [UInt8] {
        [1] + CRC32C.of(content).bigEndianBytes
    }
}
