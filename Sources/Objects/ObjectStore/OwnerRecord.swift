import Core
import Foundation
import Messages
import S3

/// Identifies the object that a chunk belongs to. It is stored encrypted with the chunk, so that
/// the catalogue can be checked against the data and lost objects can be salvaged. The format is
/// big-endian:
///
/// | offset | bytes | field      |                                              |
/// |-------:|------:|------------|----------------------------------------------|
/// |      0 |     1 | version    | 2; SSE-C: 3; SSE-KMS: 4; release 0.1.0: 1    |
/// |      1 |     8 | kek        | identifier of the key-encryption key         |
/// |      9 |    12 | nonce      | random                                       |
/// |     21 |     n | ciphertext | AES-256-GCM of the fields below, 0..<21 authenticated |
/// |  21+n  |    16 | tag        |                                              |
///
/// | offset | bytes | inner field  |                                            |
/// |-------:|------:|--------------|--------------------------------------------|
/// |      0 |     8 | bucket       |                                            |
/// |      8 |    16 | write        | random id shared by the chunks of one body |
/// |     24 |    16 | upload       | zero unless a part of a multipart upload   |
/// |     40 |     4 | part         | 0 unless a part                            |
/// |     44 |     4 | chunk        | position in the body, from 0               |
/// |     48 |     4 | chunk bytes  | plaintext                                  |
/// |     52 |     8 | body bytes   | plaintext; 0 if unknown, never in the last chunk |
/// |     60 |     8 | written      | milliseconds since 1970                    |
/// |     68 |    12 | key nonce    | the wrapped data key of the body …         |
/// |     80 |    48 | wrapped key  | … under the same key-encryption key        |
/// |    128 |   1+n | bucket name  | length and UTF-8; not in version 1         |
/// |        |   1+n | content type | the same; empty if none, or too long       |
/// |        |    48 | key check    | salt and digest; from version 3            |
/// |        |   1+n | KMS key name | length and UTF-8; only in version 4        |
/// |        |   1+n | KMS data key | the same; Vault's ciphertext               |
/// |        |  1024 | object key   | to the end                                 |
///
/// The record is encrypted under HKDF-SHA256 of the key-encryption key, for ``keyPurpose``.
package struct OwnerRecord: Hashable, Sendable {
    package static let keyPurpose = "dstorage owner record v1"
    package static let version: UInt8 = 2
    static let customerKeyVersion: UInt8 = 3
    static let kmsVersion: UInt8 = 4
    static let headerBytes = 21
    static let fixedBytes = 128
    static let textBytesMax = Int(UInt8.max)
    static let keyCheckBytes = BodyEncryption.saltBytes + BodyEncryption.digestBytes
    static let bytesMax =
        headerBytes + fixedBytes + 2 * (1 + textBytesMax) + Limits.objectKeyBytesMax
        + keyCheckBytes + 2 + KMSKeyID.nameBytesMax + KMSDataKey.ciphertextBytesMax
        + BlockCipher.tagBytes

    package var bucket: BucketID
    /// A random id that all chunks of one body share.
    package var write: CommandID
    package var upload: UploadID?
    package var part = 0
    /// The chunk's position in its body, from 0.
    package var chunk = 0
    package var chunkBytes = 0
    package var bodyBytes: Int
    package var written: WallTime
    package var wrappedKey: ProtoWrappedKey
    package var key: ObjectKey
    /// Empty in a record of version 1, like ``contentType``.
    package var bucketName = ""
    package var contentType = ""

    /// Whether a wrapped key from elsewhere, such as a backup, fits the record's fields.
    static func fits(_ key: ProtoWrappedKey) -> Bool {
        let check = key.customerKey
        guard key.hasCustomerKey else { return true }
        return check.salt.count == BodyEncryption.saltBytes
            && check.digest.count == BodyEncryption.digestBytes
            && check.kms.name.utf8.count <= KMSKeyID.nameBytesMax
            && check.kms.ciphertext.utf8.count <= KMSDataKey.ciphertextBytesMax
    }

    package func encrypted(by ring: KeyRing, random: Randomness) -> [UInt8] {
        guard let ownerKey = ring.ownerKey(wrappedKey.kek) else {
            preconditionFailure("the data key was wrapped by this ring")
        }
        let nonce = random.bytes(BlockCipher.nonceBytes)
        var version = wrappedKey.hasCustomerKey ? Self.customerKeyVersion : Self.version
        if wrappedKey.customerKey.hasKms { version = Self.kmsVersion }
        let header = [version] + wrappedKey.kek.bigEndianBytes + nonce
        var cipher = BlockCipher(key: ownerKey)
        let record = header + cipher.encrypt(plain, nonce: nonce, authenticating: header)
        precondition(record.count <= Limits.ownerRecordBytesMax)
        return record
    }

    private var plain: [UInt8] {
        var plain: [UInt8] = []
        plain.reserveCapacity(Self.bytesMax)
        plain += bucket.rawValue.bigEndianBytes
        plain += write.bytes
        plain += (upload ?? UploadID(high: 0, low: 0)).bytes
        plain += UInt32(part).bigEndianBytes
        plain += UInt32(chunk).bigEndianBytes
        plain += UInt32(chunkBytes).bigEndianBytes
        plain += UInt64(bodyBytes).bigEndianBytes
        plain += written.milliseconds.bigEndianBytes
        plain += wrappedKey.nonce
        plain += wrappedKey.ciphertext
        precondition(plain.count == Self.fixedBytes)
        for text in [bucketName.utf8, contentType.utf8] {
            let fits = text.count <= Self.textBytesMax
            plain.append(fits ? UInt8(text.count) : 0)
            if fits { plain += text }
        }
        plain += wrappedKey.customerKey.salt + wrappedKey.customerKey.digest
        if wrappedKey.customerKey.hasKms {
            let kms = wrappedKey.customerKey.kms
            for text in [kms.name.utf8, kms.ciphertext.utf8] { plain += [UInt8(text.count)] + text }
        }
        plain += key.bytes
        return plain
    }

    /// Decrypts and parses a record.
    ///
    /// - Throws: ``ObjectStoreError/damaged(_:)`` for an unknown version or key, or if the record
    ///   fails authentication.
    package init(decrypting record: [UInt8], by ring: KeyRing) throws(ObjectStoreError) {
        guard record.count >= Self.headerBytes + BlockCipher.tagBytes else {
            throw .damaged("an owner record of \(record.count) bytes")
        }
        guard (1...Self.kmsVersion).contains(record[0]) else {
            throw .damaged("an owner record of version \(record[0])")
        }
        let header = Array(record[..<Self.headerBytes])
        let kek = Self.number(header, 1, 8)
        guard let ownerKey = ring.ownerKey(kek) else {
            throw .damaged("an owner record of an unknown key-encryption key")
        }
        var cipher = BlockCipher(key: ownerKey)
        let plain = cipher.decrypt(
            Array(record[Self.headerBytes...]), nonce: Array(header[9...]), authenticating: header)
        guard let plain, plain.count > Self.fixedBytes,
            let write = CommandID(bytes: plain[8..<24]),
            let upload = UploadID(bytes: plain[24..<40]),
            let bodyBytes = Int(exactly: Self.number(plain, 52, 8))
        else { throw .damaged("an owner record cannot be decrypted") }
        self.bucket = BucketID(rawValue: Self.number(plain, 0, 8))
        self.write = write
        self.upload = upload == UploadID(high: 0, low: 0) ? nil : upload
        self.part = Int(Self.number(plain, 40, 4))
        self.chunk = Int(Self.number(plain, 44, 4))
        self.chunkBytes = Int(Self.number(plain, 48, 4))
        self.bodyBytes = bodyBytes
        self.written = WallTime(
            milliseconds: Int64(bitPattern: Self.number(plain, 60, 8)))
        self.wrappedKey = ProtoWrappedKey()
        self.wrappedKey.kek = kek
        self.wrappedKey.nonce = Data(plain[68..<80])
        self.wrappedKey.ciphertext = Data(plain[80..<128])
        var rest = plain[Self.fixedBytes...]
        if record[0] >= 2 {
            self.bucketName = try Self.takeText(from: &rest)
            self.contentType = try Self.takeText(from: &rest)
        }
        if record[0] >= Self.customerKeyVersion {
            self.wrappedKey.customerKey = try Self.takeKeyCheck(from: &rest)
        }
        if record[0] == Self.kmsVersion {
            self.wrappedKey.customerKey.kms.name = try Self.takeText(from: &rest)
            self.wrappedKey.customerKey.kms.ciphertext = try Self.takeText(from: &rest)
        }
        self.key = try ObjectKey(rest)
    }

    private static func takeText(
        from bytes: inout ArraySlice<UInt8>
    ) throws(ObjectStoreError) -> String {
        guard let count = bytes.popFirst().map(Int.init), count <= bytes.count,
            let text = String(validating: bytes.prefix(count), as: UTF8.self)
        else { throw .damaged("an owner record is malformed") }
        bytes.removeFirst(count)
        return text
    }

    private static func takeKeyCheck(
        from bytes: inout ArraySlice<UInt8>
    ) throws(ObjectStoreError) -> ProtoCustomerKeyCheck {
        guard bytes.count >= keyCheckBytes else { throw .damaged("an owner record is malformed") }
        var check = ProtoCustomerKeyCheck()
        check.salt = Data(bytes.prefix(BodyEncryption.saltBytes))
        check.digest = Data(bytes.prefix(keyCheckBytes).suffix(BodyEncryption.digestBytes))
        bytes.removeFirst(keyCheckBytes)
        return check
    }

    private static func number(_ bytes: [UInt8], _ offset: Int, _ count: Int) -> UInt64 {
        bytes[offset..<offset + count].reduce(0) { $0 << 8 | UInt64($1) }
    }

    package init(
        bucket: BucketID, key: ObjectKey, write: CommandID, bodyBytes: Int, written: WallTime,
        wrappedKey: ProtoWrappedKey
    ) {
        self.bucket = bucket
        self.key = key
        self.write = write
        self.bodyBytes = bodyBytes
        self.written = written
        self.wrappedKey = wrappedKey
    }
}
