import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct CensusTests {
    private let scratch: ScratchDirectory
    private let store: RangeStore
    private var make = CommandMaker()
    private let node = Data(repeating: 1, count: 16)

    init() throws {
        scratch = try ScratchDirectory()
        store = try RangeStore.open(path: scratch.file("range"), range: RangeID(rawValue: 1))
        _ = try store.apply(make.raiseFeatureVersion(to: FeatureVersion.recovery))
    }

    private mutating func put(_ key: String, chunks: Int = 1, bucket: UInt64 = 1) throws -> [Data] {
        let command = make.put(key, size: chunks * Limits.chunkBytesMax, bucket: bucket)
        #expect(try store.apply(command).failure == .none)
        return command.putObject.body.chunkIDs
    }

    private mutating func upload(_ key: String, parts: UInt32) throws -> (Data, [Data]) {
        let (create, id) = make.createUpload(key)
        _ = try store.apply(create)
        var chunks: [Data] = []
        for number in 1...parts {
            let part = make.putPart(number, of: id, key: key, size: 9 << 20, etag: "e")
            _ = try store.apply(part)
            chunks += part.putPart.part.body.chunkIDs
        }
        return (id, chunks)
    }

    private mutating func complete(_ id: Data, _ key: String, parts: UInt32) throws {
        let command = make.complete(
            id, key: key, parts: (1...parts).map { ($0, "e") }, size: Int(parts) * (9 << 20))
        #expect(try store.apply(command).failure == .none)
    }

    @discardableResult
    private mutating func record(
        _ key: String, _ chunk: Data, _ fill: (inout ProtoFinding) -> Void
    ) throws -> ProtoRangeResult {
        var finding = ProtoFinding()
        (finding.address, finding.witness) = (.init(bucket: 1, key: Data(key.utf8)), chunk)
        fill(&finding)
        return try store.apply(make.range { $0.recordFindings.findings = [finding] })
    }

    private var status: ProtoCensusStatus {
        get throws { try store.runQuery { $0.getCensus = ProtoGetCensus() }.census }
    }

    private var damaged: [ProtoDamagedObject] {
        get throws { try store.runQuery { $0.listDamaged.limit = 0 }.damaged.objects }
    }

    private var repairs: [ProtoRepairRow] {
        get throws { try store.runQuery { $0.listRepairs.limit = 0 }.repairs.rows }
    }

    @Test(arguments: [1, 2, 3, 7, 1000])
    mutating func `a walk visits each chunk once, in bounded pages`(limit: UInt32) throws {
        var expected = try upload("m", parts: 3).1 + upload("z", parts: 1).1 + put("a", chunks: 640)
        let (id, chunks) = try upload("m", parts: 5)
        try complete(id, "m", parts: 5)
        _ = try store.apply(make.putInline("n", "text"))
        expected += try chunks + put("a", bucket: .max)
        var (found, objects, inline) = (Data(), UInt32(0), 0)
        var page = ProtoWalkPage()
        repeat {
            page = try store.runQuery { ($0.walk.from, $0.walk.limit) = (page.next, limit) }.page
            let ids = page.entries.flatMap(\.chunks)
            #expect(ids.count <= Int(limit) * ChunkID.byteCount)
            found += ids
            objects += page.objectCount
            inline += page.entries.count { $0.chunks.isEmpty }
        } while page.hasNext
        #expect(found == Data(expected.joined()))
        #expect(objects == 4 && inline == 1)
    }

    @Test mutating func `a repair is queued once, and only while its object exists`() throws {
        let chunk = try put("a")[0]
        for _ in 0..<2 { try record("a", chunk) { [node] in $0.lacking = [node] } }
        #expect(try repairs.map(\.isUnreferenced) == [false])
        _ = try put("a")
        #expect(try repairs.map(\.isUnreferenced) == [true])
        #expect(try record("a", chunk) { $0.damage = .noCopy }.findings.outdated == [0])
        let rows = try repairs.map(\.row)
        #expect(try status.repairsLeft == 1)
        _ = try store.apply(make.range { $0.repairDone.rows = rows })
        #expect(try (status.repairsLeft, status.repairsQueued, status.damaged) == (0, 1, 0))
    }

    @Test mutating func `a write's repair of a lost chunk ends with its object`() throws {
        var command = make.put("a")
        let chunk = command.putObject.body.chunkIDs[0]
        command.putObject.missing = [.with { [node] in ($0.chunk, $0.node) = (chunk, node) }]
        _ = try store.apply(command)
        #expect(try store.runQuery { $0.findQueued.chunks = [chunk] }.queued.chunks == [chunk])
        try record("a", chunk) { $0.damage = .noCopy }
        #expect(try (status.damaged, status.unreadable) == (1, 1))
        _ = try store.apply(make.delete("a"))
        #expect(try repairs.map(\.isUnreferenced) == [true])
        #expect(try (status.damaged, status.unreadable) == (0, 0))
    }

    @Test mutating func `a census neither replaces nor clears damage that a read has found`() throws
    {
        let chunks = try put("a", chunks: 2)
        try record("a", chunks[0]) { $0.damage = .corrupt }
        try record("a", chunks[1]) { $0.damage = .noCopy }
        try record("a", chunks[0]) { $0.clears = .noCopy }
        try record("a", chunks[1]) { $0.clears = .corrupt }
        #expect(try damaged.map(\.damage) == [.corrupt])
        try record("a", chunks[0]) { $0.clears = .corrupt }
        #expect(try damaged.isEmpty)
    }

    @Test mutating func `a damaged part marks the completed object only if it is used`() throws {
        for used: UInt32 in [1, 2] {
            let (id, chunks) = try upload("m", parts: 2)
            try record("m", chunks[3]) { ($0.address.upload, $0.damage) = (id, .noCopy) }
            #expect(try damaged.map(\.address.upload) == [id])
            try complete(id, "m", parts: used)
            let object = ProtoBodyAddress(bucket: 1, key: Data("m".utf8), part: 2)
            #expect(try damaged.map(\.address) == (used == 2 ? [object] : []))
        }
    }

    @Test mutating func `invalid findings and an older request change nothing`() throws {
        _ = try put("a")
        #expect(try record("a", Data()) { $0.damage = .noCopy }.failure == .invalidCommand)
        for request: UInt64 in [9, 5] {
            _ = try store.apply(make.range { $0.finishCensus.request = request })
        }
        #expect(try (status.last.request, status.damaged) == (9, 0))
    }
}
