import Core
import NIOCore

/// Reads a range of one version, part by part. Blocks.
struct ObjectReader {
    private let located: LocatedObject
    private var range: Range<Int>
    private var index = 0
    private var partStart = 0
    /// The content of the part at ``index``, which keeps its files open.
    private var part: (any ByteRanges)?

    /// - Parameter range: Within the object.
    init(_ located: LocatedObject, range: Range<Int>) {
        (self.located, self.range) = (located, range)
    }

    mutating func read(upTo limit: Int) throws -> ByteBuffer {
        let end = min(range.upperBound, range.lowerBound + limit)
        var buffer = ByteBufferAllocator().buffer(capacity: end - range.lowerBound)
        while range.lowerBound < end {
            let partEnd = partStart + located.object.parts[index].size
            guard range.lowerBound < partEnd else {
                (index, partStart, part) = (index + 1, partEnd, nil)
                continue
            }
            let content = try part ?? located.content(ofPart: index)
            part = content
            let bytes = try content.prefix(
                of: range.lowerBound - partStart..<min(end, partEnd) - partStart)
            range = range.dropFirst(bytes.withUnsafeBytes { buffer.writeBytes($0) })
        }
        if range.isEmpty { part = nil }
        return buffer
    }
}

/// A readable version, and where its shards are.
struct LocatedObject: Sendable {
    let object: VolumeObject
    let bucket: String
    let path: KeyDirectory
    let copies: [VersionQuorum.Copy]

    fileprivate func content(ofPart index: Int) throws -> any ByteRanges {
        let part = object.layout.parts[index]
        let stored = ErasurePart(count: part.storedSize, layout: object.layout) {
            try shardFile(slot: $0, part: part.number)
        }
        return try object.content(ofPart: index, stored: stored)
    }

    private func shardFile(slot: Int, part: Int) throws -> any ByteRanges {
        let copy = copies.first { $0.shard.slot(at: $0.drive.format.position) == slot }
        guard let (drive, shard) = copy,
            let directory = try Directory.root(drive.path)?
                .descend([Array(bucket.utf8)] + path.names)
        else { throw VolumeFault("no drive has shard \(slot + 1)") }
        func inline() throws -> (any ByteRanges)? {
            guard object.parts.count == 1 else { return nil }
            return try directory.file(MetadataFile.name).map(MetadataFile.init)?
                .inlineData(named: [object.version.id.description, shard.directory])
        }
        func separate() throws -> (any ByteRanges)? {
            try directory.child(Array(shard.directory.utf8))?.file(Array("part.\(part)".utf8))
        }
        // Not every release has set the flag reliably.
        guard let file = try shard.isInline ? inline() ?? separate() : separate() ?? inline() else {
            throw VolumeFault("part \(part) is missing on \(drive.path.printable)")
        }
        return file
    }
}
