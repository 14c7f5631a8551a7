import Core
import Foundation
import Messages
import Synchronization

/// The key-encryption keys (KEKs) that a gateway knows: the values of its `ENCRYPTION_KEY`, and the
/// keys of the cluster's ring. A KEK wraps (encrypts) the data key of each body. Only the current
/// one wraps, and all of them unwrap.
///
/// Data keys are encrypted with AES-256-GCM under random nonces. SP 800-38D allows 2^32 such uses
/// of one key; a rotation generates the next. Data keys are never re-encrypted.
package final class KeyRing: Sendable {
    private struct Entry: Sendable {
        let key: [UInt8]
        /// Encrypts owner records. It is derived from `key`, so that each key has a single purpose.
        let ownerKey: [UInt8]
    }

    private struct State {
        var entries: [UInt64: Entry] = [:]
        var current: UInt64
    }

    private let state: Mutex<State>
    private let missing = MissingKeys()
    /// The identifier of the key that wraps new data keys.
    package var current: UInt64 { state.withLock { $0.current } }

    /// - Parameters:
    ///   - current: 32 bytes.
    ///   - older: 32 bytes each.
    package init(current: [UInt8], older: [[UInt8]] = []) {
        state = Mutex(State(current: Self.identifier(of: current)))
        add([current] + older)
    }

    /// Creates an empty ring. Nothing may be encrypted before ``select(_:)``.
    package init() { state = Mutex(State(current: 0)) }

    /// Keys are never removed: requests in flight may use them.
    package func add(_ keys: [[UInt8]]) {
        for key in keys {
            precondition(key.count == BlockCipher.keyBytes, "the caller has checked it")
            let id = Self.identifier(of: key)
            guard entry(id) == nil else { continue }
            let ownerKey = HMACSHA256.derive(from: key, info: OwnerRecord.keyPurpose)
            state.withLock { $0.entries[id] = Entry(key: key, ownerKey: ownerKey) }
        }
    }

    /// Encrypts with this key from now on.
    package func select(_ key: UInt64) {
        precondition(entry(key) != nil, "the caller has added it")
        state.withLock { $0.current = key }
    }

    package func key(_ id: UInt64) -> [UInt8]? { entry(id)?.key }

    package var allKeys: [[UInt8]] { state.withLock { $0.entries.values.map(\.key) } }

    package var currentKey: [UInt8] {
        guard let key = key(current) else { preconditionFailure("the current key is there") }
        return key
    }

    private func entry(_ id: UInt64) -> Entry? { state.withLock { $0.entries[id] } }

    /// First eight bytes, big-endian, of SHA-256 of the key.
    package static func identifier(of key: [UInt8]) -> UInt64 {
        Digest.of(key, .sha256).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    package func wrap(_ dataKey: [UInt8], random: Randomness) -> ProtoWrappedKey {
        wrap(dataKey, nonce: random.bytes(BlockCipher.nonceBytes))
    }

    /// - Parameter nonce: Must never be used with another data key.
    func wrap(_ dataKey: [UInt8], nonce: [UInt8]) -> ProtoWrappedKey {
        precondition(dataKey.count == BlockCipher.keyBytes)
        let current = current
        guard let entry = entry(current) else { preconditionFailure("the current key is there") }
        var cipher = BlockCipher(key: entry.key)
        var wrapped = ProtoWrappedKey()
        wrapped.kek = current
        wrapped.nonce = Data(nonce)
        wrapped.ciphertext = Data(cipher.encrypt(dataKey, nonce: nonce))
        return wrapped
    }

    /// - Throws: ``ObjectStoreError/damaged(_:)`` if the KEK is not on the ring, or the wrapped key
    ///   fails authentication.
    package func unwrap(_ wrapped: ProtoWrappedKey) throws(ObjectStoreError) -> [UInt8] {
        guard let entry = entry(wrapped.kek) else {
            missing.insert(wrapped.kek)
            let name = Hex.encode(wrapped.kek.bigEndianBytes)
            throw .damaged("key-encryption key \(name) is not configured on this gateway")
        }
        guard wrapped.nonce.count == BlockCipher.nonceBytes else {
            throw .damaged("a wrapped data key has a nonce of \(wrapped.nonce.count) bytes")
        }
        var cipher = BlockCipher(key: entry.key)
        guard
            let key = cipher.decrypt(Array(wrapped.ciphertext), nonce: Array(wrapped.nonce)),
            key.count == BlockCipher.keyBytes
        else { throw .damaged("a wrapped data key cannot be decrypted") }
        return key
    }

    func ownerKey(_ kek: UInt64) -> [UInt8]? { entry(kek)?.ownerKey }

    /// A warning for operators if objects were read whose KEK is not on this ring; otherwise `nil`.
    package var problem: String? {
        let names = missing.all.filter { entry($0) == nil }
        if names.isEmpty { return nil }
        return "objects were encrypted with another ENCRYPTION_KEY ("
            + names.map { Hex.encode($0.bigEndianBytes) }.joined(separator: ", ")
            + ") than this gateway's: give all gateways the same list, with older keys after the first"
    }
}

/// The first few identifiers of keys that were needed but are not on the ring.
private final class MissingKeys: Sendable {
    private static let countMax = 4
    private let names = Mutex<Set<UInt64>>([])

    var all: [UInt64] { names.withLock { $0.sorted() } }

    func insert(_ name: UInt64) {
        names.withLock { if $0.count < Self.countMax { $0.insert(name) } }
    }
}

/// The GCM nonce of one block of a body: four zero bytes, then the block's number, big-endian.
/// Block `i` of chunk `j` has the number `j * 128 + i`. A data key encrypts only one body, so no
/// nonce repeats under a key.
func blockNonce(_ block: Int) -> [UInt8] {
    precondition(block >= 0)
    return [UInt8](unsafeUninitializedCapacity: BlockCipher.nonceBytes) { buffer, count in
        for index in 0..<4 { buffer[index] = 0 }
        for index in 0..<8 {
            buffer[4 + index] = UInt8(truncatingIfNeeded: block >> (56 - index * 8))
        }
        count = BlockCipher.nonceBytes
    }
}

let blocksPerChunk = Limits.chunkBytesMax / Limits.blockBytes
