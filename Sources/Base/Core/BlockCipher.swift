import CCore

/// AES-256-GCM (NIST SP 800-38D) over the caller's memory.
///
/// One value serves one thread at a time: it keeps the key schedule, so that a block costs no
/// allocation.
package struct BlockCipher: ~Copyable, Sendable {
    package static let keyBytes = 32
    package static let nonceBytes = 12
    package static let tagBytes = 16

    // Owned by this value alone: created in `init`, freed in `deinit`.
    private nonisolated(unsafe) let context: OpaquePointer

    /// - Parameter key: 32 bytes.
    package init(key: [UInt8]) {
        precondition(key.count == Self.keyBytes)
        guard let context = dst_gcm_new(key) else {
            preconditionFailure("cannot create a cipher context: out of memory")
        }
        self.context = context
    }

    deinit { dst_gcm_free(context) }

    /// Encrypts `plain` into `output`, which may be the same memory: ciphertext, then the tag.
    ///
    /// - Parameters:
    ///   - nonce: 12 bytes, never used twice with one key.
    ///   - output: `plain.count` + 16 bytes.
    package mutating func encrypt(
        _ plain: UnsafeRawBufferPointer, nonce: [UInt8], authenticating data: [UInt8] = [],
        into output: UnsafeMutableRawBufferPointer
    ) {
        precondition(output.count == plain.count + Self.tagBytes)
        let isDone = run(dst_gcm_encrypt, nonce, data, from: plain, to: output, count: plain.count)
        precondition(isDone, "encryption cannot fail on memory it is given")
    }

    /// Decrypts `encrypted` (ciphertext, then the tag) into `output`, which may be the same memory.
    ///
    /// - Parameter output: `encrypted.count` - 16 bytes.
    /// - Returns: `false` if authentication of the ciphertext, the nonce or the data fails. The
    ///   caller must then discard `output`.
    package mutating func decrypt(
        _ encrypted: UnsafeRawBufferPointer, nonce: [UInt8], authenticating data: [UInt8] = [],
        into output: UnsafeMutableRawBufferPointer
    ) -> Bool {
        guard encrypted.count >= Self.tagBytes else { return false }
        let count = encrypted.count - Self.tagBytes
        precondition(output.count == count)
        return run(dst_gcm_decrypt, nonce, data, from: encrypted, to: output, count: count)
    }

    /// Begins a message that arrives in pieces.
    package mutating func begin(nonce: [UInt8], encrypts: Bool) {
        precondition(nonce.count == Self.nonceBytes)
        let isDone = dst_gcm_begin(context, nonce, encrypts)
        precondition(isDone, "setting a nonce cannot fail")
    }

    /// Decrypted output must not be used before ``endDecryption(tag:)`` has accepted the message.
    package mutating func update(
        _ piece: UnsafeRawBufferPointer, into output: UnsafeMutableRawBufferPointer
    ) {
        precondition(output.count == piece.count)
        let isDone = dst_gcm_update(context, piece.baseAddress, output.baseAddress, piece.count)
        precondition(isDone, "the cipher cannot fail before the tag")
    }

    package mutating func endEncryption(tag: UnsafeMutableRawBufferPointer) {
        precondition(tag.count == Self.tagBytes)
        let isDone = dst_gcm_end_encryption(context, tag.baseAddress)
        precondition(isDone, "encryption cannot fail on memory it is given")
    }

    /// - Returns: Whether the message is authentic.
    package mutating func endDecryption(tag: UnsafeRawBufferPointer) -> Bool {
        precondition(tag.count == Self.tagBytes)
        return dst_gcm_end_decryption(context, tag.baseAddress)
    }

    private mutating func run(
        _ operation: (OpaquePointer?, dst_gcm_message) -> Bool, _ nonce: [UInt8], _ data: [UInt8],
        from input: UnsafeRawBufferPointer, to output: UnsafeMutableRawBufferPointer, count: Int
    ) -> Bool {
        precondition(nonce.count == Self.nonceBytes)
        let context = context
        return nonce.withUnsafeBytes { nonce in
            data.withUnsafeBytes { data in
                operation(
                    context,
                    dst_gcm_message(
                        nonce: nonce.baseAddress, data: data.baseAddress, data_count: data.count,
                        input: input.baseAddress, output: output.baseAddress, count: count))
            }
        }
    }

    package mutating func encrypt(
        _ plain: [UInt8], nonce: [UInt8], authenticating data: [UInt8] = []
    ) -> [UInt8] {
        var output = [UInt8](repeating: 0, count: plain.count + Self.tagBytes)
        plain.withUnsafeBytes { plain in
            output.withUnsafeMutableBytes {
                encrypt(plain, nonce: nonce, authenticating: data, into: $0)
            }
        }
        return output
    }

    /// - Returns: `nil` if authentication of the ciphertext, the nonce or the data fails.
    package mutating func decrypt(
        _ encrypted: [UInt8], nonce: [UInt8], authenticating data: [UInt8] = []
    ) -> [UInt8]? {
        guard encrypted.count >= Self.tagBytes else { return nil }
        var output = [UInt8](repeating: 0, count: encrypted.count - Self.tagBytes)
        let isAuthentic = encrypted.withUnsafeBytes { encrypted in
            output.withUnsafeMutableBytes {
                decrypt(encrypted, nonce: nonce, authenticating: data, into: $0)
            }
        }
        return isAuthentic ? output : nil
    }
}
