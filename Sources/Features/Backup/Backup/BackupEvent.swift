import Core
import NIOCore

/// What a gateway produces for one backup: for each range a `file` and its `data`, then the
/// `manifest`. In the admin API each event is a frame: a kind byte, a big-endian 32-bit length and
/// the payload.
package enum BackupEvent: Equatable, Sendable {
    /// A coordinator is still writing its snapshot. Keeps the connection open.
    case waiting
    /// Begins a range's file. A second one for the same range replaces the first.
    case file(RangeID, snapshotBytes: Int)
    /// In a complete backup, begins the chunk list of the range whose file came before.
    case list(RangeID, count: Int)
    case data(ByteBuffer)
    /// A source within the gateway writes the range's layer itself, and has added so many bytes.
    case layer(RangeID, bytes: Int)
    /// The content of the ``ManifestFile``. Ends the backup.
    case manifest([UInt8])
    /// Ends the backup with a reason.
    case failure(String)

    private enum Kind: UInt8 { case waiting = 1, file, data, manifest, failure, list }

    private static let headerBytes = 5

    /// Header and payload, apart so that the payload is not copied.
    package var frame: [ByteBuffer] {
        let (kind, payload): (Kind, ByteBuffer) =
            switch self {
            case .waiting, .layer: (.waiting, ByteBuffer())
            case .file(let range, let bytes):
                (.file, ByteBuffer(bytes: range.rawValue.bigEndianBytes + bytes.bigEndianBytes))
            case .list(let range, let count):
                (.list, ByteBuffer(bytes: range.rawValue.bigEndianBytes + count.bigEndianBytes))
            case .data(let bytes): (.data, bytes)
            case .manifest(let bytes): (.manifest, ByteBuffer(bytes: bytes))
            case .failure(let text): (.failure, ByteBuffer(string: text))
            }
        let header = [kind.rawValue] + UInt32(payload.readableBytes).bigEndianBytes
        return [ByteBuffer(bytes: header), payload]
    }

    /// Removes the first frame from `buffer`.
    ///
    /// - Returns: `nil` until the buffer holds a whole frame.
    package static func take(from buffer: inout ByteBuffer) throws(BackupError) -> BackupEvent? {
        let malformed = BackupError.source(
            "the response is not a backup stream; check that the endpoint is a dstorage gateway")
        var rest = buffer
        guard let (code, length) = rest.readMultipleIntegers(as: (UInt8, UInt32).self) else {
            return nil
        }
        guard let kind = Kind(rawValue: code), length <= BackupLimits.manifestBytesMax else {
            throw malformed
        }
        guard var payload = rest.readSlice(length: Int(length)) else { return nil }
        buffer.moveReaderIndex(forwardBy: headerBytes + Int(length))
        switch kind {
        case .waiting: return .waiting
        case .data: return .data(payload)
        case .manifest: return .manifest(Array(payload.readableBytesView))
        case .failure: return .failure(String(buffer: payload))
        case .list:
            guard let (range, count) = payload.readMultipleIntegers(as: (UInt32, Int).self),
                (1...BackupLimits.chunksMax).contains(count)
            else { throw malformed }
            return .list(RangeID(rawValue: range), count: count)
        case .file:
            guard let (range, bytes) = payload.readMultipleIntegers(as: (UInt32, Int).self),
                (1...BackupLimits.snapshotBytesMax).contains(bytes)
            else { throw malformed }
            return .file(RangeID(rawValue: range), snapshotBytes: bytes)
        }
    }
}
