import Core
import Migration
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
    let key: [UInt8]
    let copies: [VersionQuorum.Copy]

    fileprivate func content(ofPart index: Int) throws -> any ByteRanges {
        let part = object.layout.parts[index]
        if let stamp = object.version.fileStamp, let drive = copies.first?.drive {
            guard let root = try drive.open().child(Array(bucket.utf8)),
                let file = try FileBucket(name: bucket, drive: drive, root: root).file(key),
                file.status.stamp == stamp
            else { throw SourceError.changed }
            let start = object.layout.parts[..<index].reduce(0) { $0 + $1.storedSize }
            let stored = ByteSection(whole: file, start: start, count: part.storedSize)
            return try object.content(ofPart: index, stored: stored)
        }
        let stored = ErasurePart(count: part.storedSize, layout: object.layout) {
            try shardFile(slot: $0, part: part.number)
        }
        return try object.content(ofPart: index, stored: stored)
    }

    private func shardFile(slot: Int, part: Int) throws -> any ByteRanges {
        let copy = copies.first { $0.shard.slot(at: $0.drive.format.position) == slot }
        guard let (drive, shard) = copy, let path = KeyDirectory(key: key),
            let directory = try Directory.root(drive.path)?
                .descend([Array(bucket.utf8)] + path.names)
        else { throw VolumeFault("no drive has shard \(slot + 1)") }
        func inline() throws -> (any ByteRanges)? {
            guard object.parts.count == 1, let file = try directory.file(MetadataFile.name) else {
                return nil
            }
            return try drive.indexes.inlineData(
                named: [object.version.id.description, shard.directory], in: file)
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
