import Core
import NIOCore
import ObjectStore

/// The bytes of a version or part, throttled. A download that breaks continues with a range.
struct SourceDownload: ByteSource, Sendable {
    private let copy: VersionCopy
    private var body: (any SourceBody)?
    private var position: Int
    private let end: Int
    private var paidUpTo: Int
    /// Where the current response began.
    private var start: Int
    private var resumptions = 0

    /// ``ImportContext/admit(download:)`` has been called for `range`.
    ///
    /// - Parameter body: The response for `range`, if it has been requested already.
    init(_ copy: VersionCopy, range: Range<Int>, body: (any SourceBody)? = nil) {
        (self.copy, self.body) = (copy, body)
        (start, position, end) = (range.lowerBound, range.lowerBound, range.upperBound)
        paidUpTo = range.lowerBound + ImportBounds.prepaidBytes
    }

    mutating func next() async throws -> ByteBuffer? {
        while true {
            try Task.checkCancellation()
            if body == nil, position < end { body = try await copy.read(position..<end).body }
            let piece: ByteBuffer?
            do {
                piece = try await body?.next()
            } catch {
                guard case .unavailable = error, position > start,
                    resumptions < ImportBounds.resumptionsMax
                else { throw error }
                (body, start, resumptions) = (nil, position, resumptions + 1)
                continue
            }
            position += piece?.readableBytes ?? 0
            if position > paidUpTo {
                try await copy.context.charge(position - paidUpTo)
                paidUpTo = position
            }
            return piece
        }
    }
}
