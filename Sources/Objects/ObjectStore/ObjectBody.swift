import Core
import NIOCore
import Synchronization

/// The response body of a GET: the verified bytes of an object or of a byte range, in order. The
/// consumer pulls them, and only one step (a few 64 KiB blocks) is fetched ahead, so memory is
/// bounded whatever the object's size.
package struct ObjectBody: AsyncSequence, Sendable {
    package typealias Element = ByteBuffer

    /// The total number of bytes.
    package let length: Int
    /// The first bytes, read before the operation returned, so that an early failure can still
    /// become an error response.
    private let first: ByteBuffer?
    private let rest: Rest?
    /// Replaces ``rest`` for a version that streams from a migration's source store.
    private let download: (any RemoteStream)?
    /// Held for as long as the body exists, because a slow client may keep its buffers in use.
    private let reservation: MemoryBudget.Reservation?

    /// The state for reading the bytes after `first`.
    final class Rest: Sendable {
        /// Safe because the `started` mutex hands the reader to exactly one iterator.
        private struct Started: @unchecked Sendable { let reader: BodyReader }

        private let started: Mutex<Started?>
        private let reading: ChunkReadContext
        private let cursor: ReadCursor
        private let blocksMax: Int
        /// Where the reader found a chunk that its assigned nodes could not serve.
        private let stray: BodyReader.StrayCopy?

        /// - Parameter reader: Has read the first bytes, and may be fetching the next.
        init(_ reader: BodyReader, _ reading: ChunkReadContext, blocksMax: Int) {
            self.reading = reading
            self.blocksMax = blocksMax
            cursor = reader.rest
            stray = reader.stray
            started = Mutex(Started(reader: reader))
        }

        /// The first iterator continues with that reader; any other starts its own.
        func takeReader() -> BodyReader {
            started.withLock { $0.take() }?.reader
                ?? BodyReader(reading, cursor, blocksMax: blocksMax, stray: stray)
        }
    }

    init(
        length: Int, first: ByteBuffer?, rest: Rest?, reservation: MemoryBudget.Reservation? = nil
    ) {
        self.length = length
        self.first = first
        self.rest = rest
        download = nil
        self.reservation = reservation
    }

    package init(
        length: Int, first: ByteBuffer?, download: (any RemoteStream)?,
        reservation: MemoryBudget.Reservation
    ) {
        self.length = length
        self.first = first
        rest = nil
        self.download = download
        self.reservation = reservation
    }

    /// The whole body if it is already in memory, so that no iteration is needed; otherwise `nil`.
    package var buffered: ByteBuffer? {
        rest == nil && download == nil ? first ?? ByteBuffer() : nil
    }

    package struct AsyncIterator: AsyncIteratorProtocol {
        private var first: ByteBuffer?
        private let reader: BodyReader?
        private let download: (any RemoteStream)?
        /// Keeps the memory reserved for as long as the iterator exists.
        private let reservation: MemoryBudget.Reservation?

        fileprivate init(_ body: ObjectBody) {
            first = body.first
            download = body.download
            reader = body.rest?.takeReader()
            reservation = body.reservation
        }

        /// - Throws: ``ObjectStoreError`` if no good copy of the next bytes can be read. The
        ///   response has begun by then, so the caller closes the connection.
        package mutating func next() async throws(ObjectStoreError) -> ByteBuffer? {
            if let first {
                self.first = nil
                try await reader?.prefetch()
                if first.readableBytes > 0 { return first }
            }
            if let download { return try await download.next() }
            return try await reader?.next()
        }
    }

    package func makeAsyncIterator() -> AsyncIterator { AsyncIterator(self) }
}
