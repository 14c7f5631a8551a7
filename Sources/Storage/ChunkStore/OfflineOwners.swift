import Core
import SQLite

extension ChunkStore {
    /// Reads the owner records of these chunks from a store that is not running, for offline
    /// recovery. An owner record is an encrypted description of the object that a chunk belongs to.
    /// Chunks that are not found are omitted, and none is modified. Blocks.
    package static func ownerRecords(of chunks: [ChunkID], in directory: String) throws -> [ChunkID:
        [UInt8]]
    {
        let index = try SQLiteConnection(
            path: directory + "/index.sqlite", mode: .readOnly, cacheKiB: 2048)
        let disk = try FileDisk(directory: directory + "/segments")
        var records: [ChunkID: [UInt8]] = [:]
        for chunk in chunks {
            guard let location = try ChunkIndex.entry(of: chunk, in: index)?.location,
                let header = try disk.open(SegmentHeader.fileName(location.segment)).header(
                    at: location),
                header.chunk == chunk
            else { continue }
            records[chunk] = header.owner
        }
        // After a crash, the index may lack the chunks beyond each segment's mark (the offset up to
        // which it is complete), so scan for those.
        let wanted: Set<ChunkID> = Set(chunks)
        for name in try disk.list() {
            guard let number = SegmentHeader.number(ofFile: name),
                let size = try disk.status(name)?.bytes
            else { continue }
            let mark: Int64 =
                try index.integer("SELECT mark FROM segments WHERE number = \(number)") ?? 0
            let scan = SegmentScan(
                file: try disk.open(name), name: name, unreadable: UnreadablePages(), identity: nil,
                size: size)
            _ = try scan.run(
                from: max(Int(mark), ChunkStoreLimits.segmentHeaderBytes), isVerifying: false
            ) {
                if wanted.contains($0.header.chunk) { records[$0.header.chunk] = $0.header.owner }
            }
        }
        return records
    }
}
