import Core
import NIOCore
import Synchronization

/// The bytes of an object, or of a range of it: verified, in order, pulled by the reader. What is
/// asked for is fetched one step ahead, so memory is bounded whatever the object's size.
package struct ObjectBody: AsyncSequence, Sendable {
    package typealias Element = ByteBuffer

    /// Bytes in all.
    package let length: Int
    /// The first bytes, read before the operation answered.
    private let first: ByteBuffer?
    private let rest: Rest?
    /// In place of ``rest``, for a version that a migration has not copied yet.
    private let download: (any RemoteStream)?
    /// Of memory, for as long as somebody has the body: a slow client may take long with its bytes.
    private let reservation: MemoryBudget.Reservation?

    final class Rest: Sendable {
        /// It passes through the lock to one iterator.
        private struct Started: @unchecked Sendable { let reader: BodyReader }

        private let started: Mutex<Started?>
        private let reading: ChunkReading
        private let cursor: ReadCursor
        private let blocksMax: Int
        private let stray: BodyReader.StrayCopy?

        /// - Parameter reader: Has read the first bytes, and may be fetching the next.
        init(_ reader: BodyReader, _ reading: ChunkReading, blocksMax: Int) {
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

    /// All of the body, when it is here already: no iteration needed.
    package var whole: ByteBuffer? { rest == nil && download == nil ? first ?? ByteBuffer() : nil }

    package struct AsyncIterator: AsyncIteratorProtocol {
        private var first: ByteBuffer?
        private let reader: BodyReader?
        private let download: (any RemoteStream)?
        /// Held as long as the reader reads.
        private let reservation: MemoryBudget.Reservation?

        fileprivate init(_ body: ObjectBody) {
            first = body.first
            download = body.download
            reader = body.rest?.takeReader()
            reservation = body.reservation
        }

        /// - Throws: ``ObjectStoreError``: no good copy of the next bytes can be read. The answer
        ///   has begun, so the caller breaks the connection.
        package mutating func next() async throws(ObjectStoreError) -> ByteBuffer? {
            if let first {
                self.first = nil
                try await reader?.lookAhead()
                if first.readableBytes > 0 { return first }
            }
            if let download { return try await download.next() }
            return try await reader?.next()
        }
    }

    package func makeAsyncIterator() -> AsyncIterator { AsyncIterator(self) }
}
