import Core
import NIOCore

/// The request of `catalogue.lookups`: the object look-ups of concurrent requests, in one call. All
/// integers are little-endian.
///
/// | bytes | field                                                                |
/// |------:|----------------------------------------------------------------------|
/// |     4 | the range                                                            |
/// |     8 | its highest log index that the caller knows to be committed          |
/// |   4+n | for each look-up, the length and the bytes of a `GetObject` query    |
///
/// The reply lists the responses in the same way. An empty one means that the caller must repeat
/// that look-up as `catalogue.query`, which can also say why it fails.
package struct LookupBatch: Equatable, Sendable {
    /// The most look-ups in one call.
    package static let countMax = 32

    package let range: RangeID
    package let seenIndex: UInt64
    package let queries: [[UInt8]]

    package init(range: RangeID, seenIndex: UInt64, queries: [[UInt8]]) {
        (self.range, self.seenIndex, self.queries) = (range, seenIndex, queries)
    }

    /// - Returns: `nil` for a malformed request.
    package init?(_ message: ByteBuffer) {
        var message = message
        guard let range = message.readInteger(endianness: .little, as: UInt32.self),
            let seenIndex = message.readInteger(endianness: .little, as: UInt64.self),
            let queries = Self.items(in: message), !queries.isEmpty
        else { return nil }
        self.init(range: RangeID(rawValue: range), seenIndex: seenIndex, queries: queries)
    }

    package var message: ByteBuffer {
        var head = ByteBufferAllocator().buffer(capacity: 12)
        head.writeInteger(range.rawValue, endianness: .little)
        head.writeInteger(seenIndex, endianness: .little)
        return Self.list(queries, after: head)
    }

    package static func list(_ items: [[UInt8]], after head: ByteBuffer = ByteBuffer())
        -> ByteBuffer
    {
        var bytes = head
        bytes.reserveCapacity(minimumWritableBytes: items.reduce(0) { $0 + 4 + $1.count })
        for item in items {
            bytes.writeInteger(UInt32(item.count), endianness: .little)
            bytes.writeBytes(item)
        }
        return bytes
    }

    /// - Returns: `nil` unless the bytes are a list of at most ``countMax`` items.
    package static func items(in list: ByteBuffer) -> [[UInt8]]? {
        var list = list
        var items: [[UInt8]] = []
        while list.readableBytes > 0 {
            guard items.count < countMax,
                let count = list.readInteger(endianness: .little, as: UInt32.self),
                let item = list.readBytes(length: Int(count))
            else { return nil }
            items.append(item)
        }
        return items
    }
}
