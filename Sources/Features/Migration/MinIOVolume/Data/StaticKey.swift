import Core
import Foundation
import MinIO

/// The key of `MINIO_KMS_SECRET_KEY`, which encrypts the data keys of objects and IAM files.
struct StaticKey: Sendable {
    /// How earlier releases stored a data key. Later ones concatenate the fields.
    private struct DataKey: Decodable {
        let aead: String
        let bytes, iv, nonce: Data
    }

    private struct FileHeader: Decodable {
        let kmskey, nonce: Data
        let algorithm: String
    }

    static let mismatch = VolumeFault(
        "it is encrypted, and MINIO_KMS_SECRET_KEY does not decrypt it")

    static let unknownFormat = VolumeFault("it is encrypted in an unknown format")

    /// `nil`: it is not set.
    let bytes: [UInt8]?

    /// The key of an SSE-S3 or SSE-KMS version.
    func objectKey(of version: StoredVersion, bucket: String, key: [UInt8]) throws -> [UInt8] {
        func field(_ name: String) throws -> [UInt8] {
            guard let data = version[encryption: name].flatMap({ Data(base64Encoded: $0.text) })
            else { throw Self.unknownFormat }
            return Array(data)
        }
        if version[encryption: "sealed-key"] != nil {
            throw VolumeFault("it is encrypted with a client's key (SSE-C)")
        }
        let path = "\(bucket)/\(key.dropLast(key.last == UInt8(ascii: "/") ? 1 : 0).text)"
        var context: [String: String] = [:]
        if version.isKMS, version[encryption: "context"] != nil {
            let json = Data(try field("context"))
            guard let given = try? JSONDecoder().decode([String: String].self, from: json) else {
                throw VolumeFault.invalid("encryption context")
            }
            context = given
        }
        context[bucket] = context[bucket] ?? path
        let encrypted = try field("s3-kms-sealed-key")
        let dataKey =
            try earlyDataKey(encrypted, of: version, bucket: bucket, path: path)
            ?? dataKey(encrypted, contexts: [context])
        let binding = (version.isKMS ? "SSE-KMS" : "SSE-S3") + "DAREv2-HMAC-SHA256" + path
        let objectKey = try EncryptedPart.decrypt(
            field(version.isKMS ? "kms-sealed-key" : "s3-sealed-key"),
            key: HMACSHA256.of(field("iv") + Array(binding.utf8), key: dataKey))
        guard objectKey.count == BlockCipher.keyBytes else { throw VolumeFault.invalid("key") }
        return objectKey
    }

    /// An IAM file: JSON, or the byte 1, a header with a 32-bit length, and a `sio` stream.
    ///
    /// - Parameter path: Below `.minio.sys`.
    func plaintext(of file: [UInt8], path: String) throws -> [UInt8] {
        if String(validating: file, as: UTF8.self) != nil { return file }
        var cursor = ByteCursor(file[...])
        guard try cursor.byte() == 1,
            let header = try? JSONDecoder().decode(
                FileHeader.self, from: Data(cursor.take(cursor.littleEndian(4))))
        else { throw Self.unknownFormat }
        let contexts = ["\(Drive.systemName)/\(path)", path].map { [Drive.systemName: $0] }
        let key = try dataKey(Array(header.kmskey), contexts: contexts)
        let cipher: SIOStream.Cipher =
            header.algorithm.hasPrefix("AES") ? .aesGCM : .chaCha20Poly1305
        let stream = SIOStream(cipher, key: key, nonce: Array(header.nonce))
        guard let plain = stream.decrypt(Array(cursor.rest)) else {
            throw VolumeFault("its encrypted data fails authentication")
        }
        return plain
    }

    /// Under `MINIO_SSE_MASTER_KEY`, until April 2021, a data key was one DARE package.
    ///
    /// - Returns: `nil` if it has another form.
    private func earlyDataKey(
        _ stored: [UInt8], of version: StoredVersion, bucket: String, path: String
    ) throws -> [UInt8]? {
        guard stored.count == 64, let bytes else { return nil }
        let id = version[encryption: "s3-kms-key-id"] ?? []
        // The context has been escaped since early 2021.
        for context in [Array(#"{"\#(bucket)":"\#(path)"}"#.utf8), Self.canonical([bucket: path])] {
            let key = HMACSHA256.of(id + context, key: bytes)
            if let dataKey = try? EncryptedPart.decrypt(stored, key: key) { return dataKey }
        }
        throw Self.mismatch
    }

    private func dataKey(_ stored: [UInt8], contexts: [[String: String]]) throws -> [UInt8] {
        guard let bytes else {
            throw VolumeFault("it is encrypted, and MINIO_KMS_SECRET_KEY is not set")
        }
        let fields = try? JSONDecoder().decode(DataKey.self, from: Data(stored))
        let joined = fields.map { Array($0.bytes + $0.iv + $0.nonce) } ?? stored
        for context in contexts where joined.count == 76 {
            let iv = joined[48..<64]
            let (cipher, derived): (SIOStream.Cipher, [UInt8]) =
                fields?.aead == "ChaCha20Poly1305"
                ? (.chaCha20Poly1305, HChaCha20.derive(key: bytes, nonce: iv))
                : (.aesGCM, HMACSHA256.of(iv, key: bytes))
            let key = cipher.decrypt(
                joined[..<48], key: derived, nonce: Array(joined[64...]),
                authenticating: Self.canonical(context))
            if let key { return key }
        }
        throw Self.mismatch
    }

    /// JSON with sorted names, and Go's escapes.
    private static func canonical(_ context: [String: String]) -> [UInt8] {
        func escaped(_ scalar: Unicode.Scalar) -> String {
            switch scalar {
            case "\"", "\\", "\n", "\r", "\t": scalar.escaped(asASCII: true)
            case "\0"..<" ", "<", ">", "&", "\u{2028}", "\u{2029}":
                "\\u" + Hex.encode([UInt8(scalar.value >> 8), UInt8(scalar.value & 0xFF)])
            default: String(scalar)
            }
        }
        func quoted(_ text: String) -> String { "\"\(text.unicodeScalars.map(escaped).joined())\"" }
        let members = context.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
            .map { "\(quoted($0.key)):\(quoted($0.value))" }
        return Array("{\(members.joined(separator: ","))}".utf8)
    }
}

extension StoredVersion {
    subscript(encryption name: String) -> [UInt8]? {
        self[internal: "server-side-encryption-" + name]
    }

    var isEncrypted: Bool {
        let prefix = Self.internalPrefix + "server-side-encryption-"
        return metadata.keys.contains { $0.utf8.starts(with: prefix.utf8) }
    }

    var isKMS: Bool { self[encryption: "kms-sealed-key"] != nil }
}
