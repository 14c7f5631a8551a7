/// Decides which chunks the storage nodes should load before `BodyReader` fetches them. A disk then
/// reads all that is wanted of a chunk at once, and while earlier chunks are still being sent. Does
/// no I/O.
struct ReadAhead {
    /// At the first byte that no span has covered yet.
    private var ahead: ReadCursor
    private let start: Int
    private let bytesMax: Int

    /// - Parameter bytesMax: How far beyond the reader's position a chunk may begin.
    init(_ cursor: ReadCursor, bytesMax: Int) {
        ahead = cursor
        start = cursor.position
        self.bytesMax = bytesMax
    }

    /// - Parameter cursor: The reader's.
    /// - Returns: The wanted blocks of the next chunk that is due; `nil` if none is.
    mutating func next(after cursor: ReadCursor) -> BlockSpan? {
        // The reader's cursor may have parts that this one lacks.
        if ahead.position <= cursor.position { ahead = cursor }
        let taken = max(0, cursor.position - start)
        let end = cursor.position + min(bytesMax, ObjectStoreLimits.readAheadFactor * taken)
        // The reader reports invalid metadata when it gets there.
        while ahead.position <= end, case .step(let step)? = try? ahead.next(blocksMax: nil) {
            if case .blocks(let span) = step { return span }
        }
        return nil
    }
}
