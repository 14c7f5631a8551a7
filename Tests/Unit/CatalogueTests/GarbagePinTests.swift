import Core
import Foundation
import Messages
import Testing

@testable import Catalogue

struct GarbagePinTests {
    private let scratch: ScratchDirectory
    private let store: RangeStore
    private var make = CommandMaker()

    init() throws {
        scratch = try ScratchDirectory()
        store = try RangeStore.open(path: scratch.file("range"), range: RangeID(rawValue: 1))
    }

    private mutating func finalize() throws {
        _ = try store.apply(make.raiseFeatureVersion(to: FeatureVersion.recovery))
    }

    @discardableResult
    private mutating func pin(_ backup: String) throws -> ProtoCatalogueFailure {
        try store.apply(make.range { $0.pinGarbage.backup = backup }).failure
    }

    private mutating func unpin(_ backup: String) throws {
        #expect(try store.apply(make.range { $0.unpinGarbage.backup = backup }).failure == .none)
    }

    private mutating func discard(bytes: Int) throws {
        _ = try store.apply(make.put("k", size: bytes))
        _ = try store.apply(make.delete("k"))
    }

    private func held(in store: RangeStore) throws -> [String: UInt64] {
        let pins = try store.runQuery { (query: inout ProtoRangeQuery) in query.listPins = .init() }
            .pins
        return Dictionary(uniqueKeysWithValues: pins.pins.map { ($0.backup, $0.heldBytes) })
    }

    @Test mutating func `pins need their feature version and an ID`() throws {
        #expect(try pin("a") == .invalidCommand)
        #expect(try held(in: store).isEmpty)
        try finalize()
        #expect(try pin("") == .invalidCommand)
        #expect(try pin("a") == .none)
    }

    @Test mutating func `a snapshot's chunks are listed by age, without garbage`() throws {
        try finalize()
        try discard(bytes: 100_000)
        var expected: [[UInt8]] = []
        for key in ["c", "a", "b"] {
            var command = make.put(key, size: 400 * Limits.chunkBytesMax)
            var body = command.putObject.body.chunked
            (body.key.nonce, body.key.ciphertext) = (Data(count: 12), Data(count: 48))
            command.putObject.body.chunked = body
            #expect(try store.apply(command).failure == .none)
            expected += zip(0..., body.chunks).compactMap {
                ListedChunk($1, at: $0, key: body.key)?.row
            }
        }
        expected.sort {
            ReferencedChunks.key($0).lexicographicallyPrecedes(ReferencedChunks.key($1))
        }
        _ = try store.writeUncheckedSnapshot(to: scratch.file("copy"))
        let chunks = try SnapshotChunks(
            of: scratch.file("copy"), sortingIn: scratch.file("runs"), rowsPerRun: 300)
        while try chunks.collect() {}
        #expect(chunks.count == 1_200)
        #expect(try chunks.next() == Array(expected.joined()))
        #expect(try chunks.next() == nil)
    }

    @Test mutating func `the oldest pin decides which rows are collected`() throws {
        try finalize()
        try discard(bytes: 100_000)
        try pin("a")
        try discard(bytes: 20_000)
        try pin("b")
        try discard(bytes: 30_000)
        try pin("a")
        #expect(try store.garbage().count == 1)
        #expect(try held(in: store) == ["a": 50_000, "b": 30_000])
        try unpin("a")
        #expect(try store.garbage().count == 2)
        try unpin("b")
        try unpin("b")
        #expect(try store.garbage().count == 3)
    }

    @Test mutating func `a pin on an empty queue holds overwritten objects and parts`() throws {
        try finalize()
        _ = try store.apply(make.put("k", size: 100_000))
        let (create, upload) = make.createUpload("m")
        _ = try store.apply(create)
        _ = try store.apply(make.putPart(1, of: upload, key: "m", size: 20_000, etag: "a"))
        try pin("a")
        _ = try store.apply(make.putInline("k", "inline objects hold no chunks"))
        _ = try store.apply(make.delete("k"))
        _ = try store.apply(make.putPart(1, of: upload, key: "m", size: 30_000, etag: "b"))
        _ = try store.apply(make.complete(upload, key: "m", parts: [(1, "b")], size: 30_000))
        _ = try store.apply(make.delete("m"))
        #expect(try store.garbage().isEmpty)
        #expect(try held(in: store) == ["a": 150_000])
    }

    @Test mutating func `an unchecked snapshot holds its pin, and damage is found later`() throws {
        try finalize()
        try pin("a")
        try discard(bytes: 100_000)
        let path = scratch.file("snapshot")
        let snapshot = try store.writeUncheckedSnapshot(to: path)
        try CatalogueSnapshot.check(at: path)
        var bytes = try Data(contentsOf: URL(fileURLWithPath: path))
        let other = try RangeStore.open(path: scratch.file("other"), range: store.range)
        #expect(try other.install(snapshot: path) == snapshot)
        #expect(try held(in: other) == ["a": 100_000])
        bytes.resetBytes(in: bytes.count / 2..<bytes.count)
        try bytes.write(to: URL(fileURLWithPath: path))
        #expect(throws: CatalogueError.self) { try CatalogueSnapshot.check(at: path) }
    }
}
