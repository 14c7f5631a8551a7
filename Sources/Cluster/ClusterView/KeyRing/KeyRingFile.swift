import Core
import Messages

/// The wrapped key ring outside the catalogue: on storage nodes, in backups, and as an export.
///
/// | offset | bytes | field                           |
/// |-------:|------:|---------------------------------|
/// |      0 |     8 | `DSTRING` and the format, `1`   |
/// |      8 |     4 | CRC-32C of the rest, big-endian |
/// |     12 |     n | a serialized `KeyRing`          |
package enum KeyRingFile {
    /// In a storage node's data directory.
    package static let name = "key-ring"
    private static let magic = Array("DSTRING1".utf8)

    package static func encode(_ ring: ProtoKeyRing) throws -> [UInt8] {
        let body: [UInt8] = try ring.serializedBytes()
        return magic + CRC32C.of(body).bigEndianBytes + body
    }

    /// - Returns: `nil` for another format, or a corrupt file.
    package static func decode(_ file: some Collection<UInt8>) -> ProtoKeyRing? {
        guard file.count <= KeyRingLimits.fileBytesMax else { return nil }
        let body = [UInt8](file.dropFirst(magic.count + 4))
        guard file.starts(with: magic + CRC32C.of(body).bigEndianBytes) else { return nil }
        return try? ProtoKeyRing(serializedBytes: body)
    }
}
