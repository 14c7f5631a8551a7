/// Builds a snapshot from its layers. The first is a whole snapshot. Each later one is a series of
/// records: the number of a page, counted from 0 in four big-endian bytes, and the page.
struct LayerPatcher: Sendable {
    static let recordBytes: Int = 4 + BackupLimits.pageBytes

    let output: LocalFile
    /// Earlier layers may reach beyond it.
    let snapshotBytes: Int
    private var appendedBytes: Int = 0
    /// The start of a record that continues in the next piece.
    private var rest: [UInt8] = []

    init(output: LocalFile, snapshotBytes: Int) {
        (self.output, self.snapshotBytes) = (output, snapshotBytes)
    }

    /// Writes the next piece. Blocks.
    func adding(_ piece: [UInt8], of layer: Int) throws -> LayerPatcher {
        var next: LayerPatcher = self
        guard layer > 0 else {
            let bytes: ArraySlice<UInt8> = piece.prefix(snapshotBytes - appendedBytes)
            try bytes.withUnsafeBytes { try output.append($0) }
            next.appendedBytes += bytes.count
            return next
        }
        let bytes: [UInt8] = rest + piece
        let end: Int = bytes.count - bytes.count % Self.recordBytes
        for start in stride(from: 0, to: end, by: Self.recordBytes) {
            let offset =
                bytes[start..<start + 4].reduce(0) { $0 << 8 | Int($1) } * BackupLimits.pageBytes
            guard offset < snapshotBytes else { continue }
            try bytes[start + 4..<start + Self.recordBytes].withUnsafeBytes {
                try output.overwrite($0, at: offset)
            }
        }
        next.rest = Array(bytes[end...])
        return next
    }
}
