import Core
import NIOCore

/// One chunk in a backup's list: its id, its size in 4 bytes, and the encrypted locator that a
/// gateway needs to read and verify it.
package struct ChunkEntry: Sendable {
    package static let locatorBytes = 73
    static let headerBytes = 20
    package static let byteCount = headerBytes + locatorBytes + BlockCipher.tagBytes

    package let id: ChunkID
    package let plainBytes: Int
    private(set) var encoded: ByteBuffer

    /// Takes the first entry of `buffer`.
    package init?(from buffer: inout ByteBuffer) {
        guard var fields = buffer.readSlice(length: Self.byteCount) else { return nil }
        encoded = fields
        guard let id = fields.readChunkID(), let bytes = fields.readInteger(as: UInt32.self),
            bytes > 0, bytes <= Limits.chunkBytesMax
        else { return nil }
        self.id = id
        plainBytes = Int(bytes)
    }

    /// A copy that does not retain the piece of the list that it was read from.
    var detached: ChunkEntry {
        var copy = self
        copy.encoded = ByteBuffer(bytes: encoded.readableBytesView)
        return copy
    }

    /// Of its ``ChunkRecord``.
    var recordBytes: Int { Limits.encryptedBytes(ofPlain: plainBytes) + ChunkRecord.overheadBytes }
}

/// The body of an admin request for chunks: the manifest's key ID in 16 characters, then entries.
package struct ChunkRequest {
    package let keyID: String
    package private(set) var entries: [ChunkEntry] = []

    package init(keyID: String, entries: [ChunkEntry]) {
        self.keyID = keyID
        self.entries = entries
    }

    package init?(_ body: [UInt8]) {
        var rest = ByteBuffer(bytes: body)
        guard let keyID = rest.readString(length: 16) else { return nil }
        self.keyID = keyID
        repeat {
            guard let entry = ChunkEntry(from: &rest) else { return nil }
            entries.append(entry)
        } while rest.readableBytes > 0
    }

    package var body: [UInt8] {
        entries.reduce(into: Array(keyID.utf8)) { $0 += Array(buffer: $1.encoded) }
    }
}

/// Encrypts and decrypts the locators of one backup, so that its writer needs no key.
package struct ChunkListCipher: ~Copyable {
    private var cipher: BlockCipher
    private var digest = Digest(.sha256)
    package private(set) var count = 0
    private var bytes = 0

    package init(key: BackupKey, backup: BackupID) {
        cipher = BlockCipher(key: key.listKey(of: backup))
    }

    package mutating func append(
        _ id: ChunkID, plainBytes: Int, locator: [UInt8], to list: inout ByteBuffer
    ) {
        precondition(locator.count == ChunkEntry.locatorBytes)
        let header = id.bytes + UInt32(plainBytes).bigEndianBytes
        let entry =
            header + cipher.encrypt(locator, nonce: Self.nonce(header), authenticating: header)
        digest.update(entry)
        list.writeBytes(entry)
        count += 1
        bytes += plainBytes
    }

    /// - Returns: The manifest's entry for all that was appended.
    package consuming func finish(range: RangeID) -> BackupData.List {
        let count = count
        let bytes = bytes
        return BackupData.List(
            range: range.rawValue, count: count, bytes: bytes, sha256: Hex.encode(digest.finish()))
    }

    /// - Returns: `nil` unless the entry is from this backup's list.
    package mutating func locator(of entry: ChunkEntry) -> [UInt8]? {
        let bytes = Array(buffer: entry.encoded)
        let header = Array(bytes[..<ChunkEntry.headerBytes])
        return cipher.decrypt(
            Array(bytes[ChunkEntry.headerBytes...]), nonce: Self.nonce(header),
            authenticating: header)
    }

    /// The id's 80 random bits and the low bits of its time. A chunk's locator never changes.
    private static func nonce(_ header: [UInt8]) -> [UInt8] { Array(header[4..<16]) }
}

/// Reads a chunk list from a target, one piece at a time.
struct ChunkListReader {
    private let target: any BackupTarget
    private let name: String
    let list: BackupData.List

    /// - Parameter directory: Empty if the target is the backup's own directory.
    init(_ list: BackupData.List, in directory: String, of target: any BackupTarget) {
        self.target = target
        self.list = list
        name = (directory.isEmpty ? "" : directory + "/") + list.name
    }

    /// Passes each entry with its number, in ascending `ageOrder`. Compares the digest at the end.
    func forEach(_ body: (ChunkEntry, Int) async throws -> Void) async throws {
        let damage = BackupError.altered(
            file: target.location.path(of: name), detail: "does not match the manifest")
        var digest = Digest(.sha256)
        var previous: UInt128 = 0
        for first in stride(from: 0, to: list.count, by: BackupLimits.entriesPerRead) {
            let end = min(first + BackupLimits.entriesPerRead, list.count)
            let piece = try await target.readExactly(
                name, first * ChunkEntry.byteCount..<end * ChunkEntry.byteCount)
            digest.update(piece)
            var buffer = ByteBuffer(bytes: piece)
            for number in first..<end {
                guard let entry = ChunkEntry(from: &buffer), entry.id.ageOrder >= previous else {
                    throw damage
                }
                previous = entry.id.ageOrder
                try await body(entry, number)
            }
        }
        guard Hex.encode(digest.finish()) == list.sha256 else { throw damage }
    }
}

extension ChunkID {
    /// The id with its time first. In this order, new chunks come after the existing packs.
    var ageOrder: UInt128 {
        UInt128(UInt64(createdSeconds) << 32 | (high >> 48) << 16 | high & 0xFFFF) << 64
            | UInt128(low)
    }
}

extension ByteBuffer {
    mutating func readChunkID() -> ChunkID? {
        readMultipleIntegers(as: (UInt64, UInt64).self).map { ChunkID(high: $0, low: $1) }
    }

    mutating func write(_ id: ChunkID) { writeMultipleIntegers(id.high, id.low) }
}
