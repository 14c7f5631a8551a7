import Core
import Foundation

/// A chunk that a snapshot references, with all that a gateway needs to read and verify it.
///
/// Its row is big-endian: the id (16 bytes), the size (4), and the locator. That is the position in
/// the body (4), the wrapped key (8, 12 and 48), and whether it needs a customer's key (1).
package struct ListedChunk: Sendable {
    package static let byteCount = 93
    private static let locatorBytes = 73

    package let id: ChunkID
    package let plainBytes: Int
    package let locator: [UInt8]

    package init?(id: ChunkID, plainBytes: Int, locator: [UInt8]) {
        guard locator.count == Self.locatorBytes, (1...Limits.chunkBytesMax).contains(plainBytes)
        else { return nil }
        self.id = id
        self.plainBytes = plainBytes
        self.locator = locator
    }

    package init?(_ chunk: ProtoChunkRef, at position: Int, key: ProtoWrappedKey) {
        guard let id = ChunkID(bytes: chunk.id) else { return nil }
        var locator = UInt32(position).bigEndianBytes + key.kek.bigEndianBytes
        locator += key.nonce
        locator += key.ciphertext
        locator.append(key.hasCustomerKey ? 1 : 0)
        self.init(id: id, plainBytes: Int(chunk.bytes), locator: locator)
    }

    package init?(row: [UInt8]) {
        guard row.count == Self.byteCount, let id = ChunkID(bytes: row[..<16]) else { return nil }
        self.init(id: id, plainBytes: Int(Self.number(row[16..<20])), locator: Array(row[20...]))
    }

    package var row: [UInt8] { id.bytes + UInt32(plainBytes).bigEndianBytes + locator }
    package var position: Int { Int(Self.number(locator[..<4])) }

    /// The wrapped data key. Its `customerKey` is empty: only its presence is stored.
    package var key: ProtoWrappedKey {
        var key = ProtoWrappedKey()
        key.kek = Self.number(locator[4..<12])
        (key.nonce, key.ciphertext) = (Data(locator[12..<24]), Data(locator[24..<72]))
        if locator[72] != 0 { key.customerKey = ProtoCustomerKeyCheck() }
        return key
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }
}
