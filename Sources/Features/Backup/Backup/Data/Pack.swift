import Core
import Foundation
import NIOCore

/// An immutable file of chunk records in ascending `ageOrder`, which backups share.
struct Pack: Hashable, Sendable {
    /// Never used twice.
    struct Name: Hashable, Sendable, CustomStringConvertible {
        let random: UInt64
        /// Bounds of its chunks.
        let first: ChunkID
        let last: ChunkID

        var description: String { "\(Hex.encode(random.bigEndianBytes))-\(first)-\(last)" }
        var directory: String { Hex.encode([UInt8(random % BackupLimits.packDirectories)]) }
    }

    /// A row of its index: the id, the record's size and its CRC-32C.
    struct Slot: Sendable {
        static let byteCount = 24

        let id: ChunkID
        let range: Range<Int>
        let crc32c: UInt32
    }

    /// Of a row in a backup's list of packs.
    static let byteCount = 48

    let name: Name
    let bytes: Int
    let indexBytes: Int

    static func encode(_ packs: [Pack]) -> ByteBuffer {
        packs.reduce(into: ByteBuffer()) { rows, pack in
            rows.write(pack.name.first)
            rows.write(pack.name.last)
            rows.writeMultipleIntegers(
                pack.name.random, UInt32(pack.bytes), UInt32(pack.indexBytes))
        }
    }

    static func decode(_ rows: ByteBuffer) -> [Pack] {
        var (rows, packs) = (rows, [Pack]())
        while let first = rows.readChunkID(), let last = rows.readChunkID(),
            let row = rows.readMultipleIntegers(as: (UInt64, UInt32, UInt32).self)
        {
            let name = Name(random: row.0, first: first, last: last)
            packs.append(Pack(name: name, bytes: Int(row.1), indexBytes: Int(row.2)))
        }
        return packs
    }

    static func isBefore(_ left: Pack, _ right: Pack) -> Bool {
        (left.name.first.ageOrder, left.name.random)
            < (right.name.first.ageOrder, right.name.random)
    }
}

extension Pack.Name {
    init?(_ text: Substring) {
        let parts = text.split(separator: "-")
        guard parts.count == 3, let random = UInt64(parts[0], radix: 16),
            let first = ChunkID(hex: parts[1]), let last = ChunkID(hex: parts[2])
        else { return nil }
        self.init(random: random, first: first, last: last)
        guard description == text else { return nil }
    }
}

/// Files that end with a SHA-256 of a label and their content. The label makes a file invalid in
/// the place of another.
extension BackupTarget {
    /// - Returns: The file's size.
    @discardableResult
    func writeChecked(_ name: String, label: String, _ content: ByteBuffer) async throws -> Int {
        let bytes = Array(buffer: content) + Self.checksum(label, content)
        try await write(name, bytes)
        return bytes.count
    }

    func readChecked(
        _ name: String, label: String, bytes: Int, contentBytesMax: Int
    ) async throws -> ByteBuffer {
        let damage = BackupError.altered(
            file: location.path(of: name), detail: "does not match its checksum")
        let contentBytes = bytes - Digest.Algorithm.sha256.byteCount
        guard (0...contentBytesMax).contains(contentBytes) else { throw damage }
        var file = ByteBuffer()
        for start in stride(from: 0, to: bytes, by: BackupLimits.batchBytes) {
            let end = min(start + BackupLimits.batchBytes, bytes)
            file.writeBytes(try await readExactly(name, start..<end))
        }
        guard let content = file.readSlice(length: contentBytes),
            Array(buffer: file) == Self.checksum(label, content)
        else { throw damage }
        return content
    }

    private static func checksum(_ label: String, _ content: ByteBuffer) -> [UInt8] {
        var digest = Digest(.sha256)
        digest.update(Array("dstorage backup 1 \(label)\n".utf8))
        content.withUnsafeReadableBytes { digest.update($0) }
        return digest.finish()
    }
}
