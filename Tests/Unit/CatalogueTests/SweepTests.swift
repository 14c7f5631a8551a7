import Core
import Foundation
import Messages
import SQLite
import Testing

@testable import Catalogue

/// The table of chunks that are named, and the fence that keeps swept ones from being named.
struct SweepTests {
    private let scratch: ScratchDirectory
    private let store: RangeStore
    private var make = CommandMaker()
    private let range = RangeID(rawValue: 1)

    init() throws {
        scratch = try ScratchDirectory()
        store = try RangeStore.open(path: scratch.file("range"), range: range)
    }

    private func fence(_ seconds: Int64) -> UInt32 {
        UInt32(1_700_000_000 + seconds)
    }

    @Test mutating func `a chunk is referenced from its commit until its garbage is collected`()
        throws
    {
        let put = make.put("k", size: 20 << 20)
        let chunks = put.putObject.body.chunkIDs
        #expect(try store.unreferenced(chunks, fence: fence(-10), make: &make).isEmpty)
        #expect(try store.apply(put).failure == .none)
        make.time += 60_000
        #expect(try store.unreferenced(chunks, fence: fence(30), make: &make).isEmpty)
        _ = try store.apply(make.delete("k"))
        #expect(try store.unreferenced(chunks, make: &make).isEmpty)
        let row = try #require(try store.garbage().first).row
        _ = try store.apply(make.range { $0.garbageDone.rows = [row] })
        #expect(try store.unreferenced(chunks, make: &make) == chunks)
    }

    @Test mutating func `parts stay referenced until each of them is collected`() throws {
        let (create, upload) = make.createUpload("k")
        _ = try store.apply(create)
        var chunks: [[Data]] = []
        for number in UInt32(1)...3 {
            let part = make.putPart(
                number, of: upload, key: "k", size: Limits.partBytesMin, etag: "p\(number)")
            chunks.append(part.putPart.part.body.chunkIDs)
            #expect(try store.apply(part).failure == .none)
        }
        _ = try store.apply(
            make.range {
                $0.abortUpload.bucket = 1
                $0.abortUpload.key = Data("k".utf8)
                $0.abortUpload.upload = upload
            })
        #expect(try store.unreferenced(chunks.flatMap { $0 }, make: &make).isEmpty)
        let row = try #require(try store.garbage().first).row
        _ = try store.apply(
            make.range {
                $0.garbagePartsDone.row = row
                $0.garbagePartsDone.upToPart = 2
            })
        #expect(try store.unreferenced(chunks.flatMap { $0 }, make: &make) == chunks[0] + chunks[1])
        _ = try store.apply(make.range { $0.garbageDone.rows = [row] })
        #expect(try store.unreferenced(chunks.flatMap { $0 }, make: &make) == chunks.flatMap { $0 })
    }

    @Test mutating func `a chunk created before the sweep fence can no longer be referenced`()
        throws
    {
        let early = make.put("early")
        let late = make.put("late")
        let (create, upload) = make.createUpload("k")
        _ = try store.apply(create)
        let part = make.putPart(
            1, of: upload, key: "k", size: Limits.partBytesMin, etag: "p")
        #expect(try store.apply(early).failure == .none)
        make.time += 60_000
        _ = try store.apply(make.raiseFence(to: fence(30)))
        // An older fence is no step back.
        _ = try store.apply(make.raiseFence(to: fence(-10_000)))
        #expect(try store.apply(late).failure == .chunkTooOld)
        #expect(try store.apply(part).failure == .chunkTooOld)
        #expect(try store.get("late").failure == .noSuchKey)
        #expect(try store.apply(make.putInline("inline", "text")).failure == .none)
        #expect(try store.apply(make.put("new")).failure == .none)
        // The first answer stands, and so does what it named.
        #expect(try store.apply(early).failure == .none)
        #expect(try store.unreferenced(early.putObject.body.chunkIDs, make: &make).isEmpty)
    }

    @Test mutating func `only chunks created before the sweep fence can be reported unreferenced`()
        throws
    {
        let old = make.chunk()
        make.time += 60_000
        let new = make.chunk()
        #expect(try store.unreferenced([old, new], fence: fence(30), make: &make) == [old])
        #expect(try store.unreferenced([new], fence: fence(30), make: &make).isEmpty)
        let response = try store.runQuery { (query: inout ProtoRangeQuery) in
            query.findUnreferenced.chunks = [Data([1, 2, 3])]
        }
        #expect(response.failure == .invalidCommand)
    }
}
