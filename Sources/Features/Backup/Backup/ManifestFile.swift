import Core
import Foundation

/// The file that completes a backup.
///
/// ```
/// dstorage-backup FORMAT
/// { the manifest as JSON }
/// hmac-sha256 HEX     of the SHA-256 of all lines above, under the backup's key
/// sha256 HEX          of all lines above
/// ```
package struct ManifestFile: Sendable {
    /// All that the holder of a key needs to authenticate a manifest.
    package struct Signature: Codable, Equatable, Sendable {
        package var keyID: String
        package var digest: String
        package var tag: String

        package init(keyID: String, digest: String, tag: String) {
            (self.keyID, self.digest, self.tag) = (keyID, digest, tag)
        }

        /// - Returns: The key that signed.
        package func check(with keys: [BackupKey], file: String) throws(BackupError) -> BackupKey {
            guard let key = keys.first(where: { $0.id == keyID }) else {
                throw .wrongKey(keyID: keyID)
            }
            guard let digest = Hex.decode(digest), let tag = Hex.decode(tag),
                isEqualInConstantTime(key.tag(ofManifestDigest: digest), tag)
            else { throw .altered(file: file, detail: "fails authentication") }
            return key
        }
    }

    package static let name = "manifest"
    private static let magic = "dstorage-backup "
    private static let tagLabel = "hmac-sha256 "
    private static let checksumLabel = "sha256 "

    /// Its checksum matches. It is authentic only once ``signature`` is checked.
    package let manifest: BackupManifest
    package let signature: Signature

    package static func encode(_ manifest: BackupManifest, key: BackupKey) throws -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        var bytes = Array("\(magic)\(BackupManifest.format)\n".utf8)
        bytes += try encoder.encode(manifest) + [10]
        let tag = key.tag(ofManifestDigest: Digest.of(bytes, .sha256))
        bytes += "\(tagLabel)\(Hex.encode(tag))\n".utf8
        return bytes + "\(checksumLabel)\(Hex.encode(Digest.of(bytes, .sha256)))\n".utf8
    }

    /// - Parameter path: For error messages.
    package init(_ bytes: [UInt8], path: String) throws(BackupError) {
        let header = String(decoding: bytes.prefix(32).prefix { $0 != 10 }, as: UTF8.self)
        let format = header.hasPrefix(Self.magic) ? Int(header.dropFirst(Self.magic.count)) : nil
        let checksum = Self.lastLine(of: bytes[...], label: Self.checksumLabel)
        if let checksum, Hex.encode(Digest.of(checksum.above, .sha256)) != checksum.value {
            throw .altered(file: path, detail: "does not match its checksum")
        }
        if let format, format > BackupManifest.format { throw .newerFormat(found: format) }
        guard let checksum else {
            throw .truncated(file: path, detail: "does not end with its checksum")
        }
        guard format == BackupManifest.format,
            let tag = Self.lastLine(of: checksum.above, label: Self.tagLabel),
            let manifest = try? JSONDecoder().decode(
                BackupManifest.self, from: Data(tag.above.drop { $0 != 10 })),
            manifest.isWellFormed
        else { throw .altered(file: path, detail: "is not a valid manifest") }
        self.manifest = manifest
        signature = Signature(
            keyID: manifest.keyID, digest: Hex.encode(Digest.of(tag.above, .sha256)), tag: tag.value
        )
    }

    /// Splits off a final line that consists of `label` and 64 characters.
    private static func lastLine(
        of bytes: ArraySlice<UInt8>, label: String
    ) -> (above: ArraySlice<UInt8>, value: String)? {
        let line = bytes.suffix(label.utf8.count + 65)
        let above = bytes.dropLast(line.count)
        guard above.last == 10, line.starts(with: label.utf8), line.last == 10 else { return nil }
        return (above, String(decoding: line.dropLast().suffix(64), as: UTF8.self))
    }
}
