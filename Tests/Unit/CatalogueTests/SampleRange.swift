import Core
import Foundation
import Messages
import SQLite

@testable import Catalogue

/// The closed file of a range with objects of every kind, for tests that damage copies of it.
struct SampleRange {
    static let range = RangeID(rawValue: 1)

    let scratch: ScratchDirectory
    let keys = (0..<120).map { "key-\($0 + 100)" } + ["parts"]
    /// For each key.
    let responses: [ProtoRangeResponse]
    let commands: [ProtoRangeCommand]
    let objectCount: UInt64
    let bytes: [UInt8]

    var path: String { scratch.file("sample") }
    var pages: Range<Int> { 0..<bytes.count / 4096 }

    init(hasChecksums: Bool = true, isVersioned: Bool = false) throws {
        scratch = try ScratchDirectory(isInMemory: true)
        let store = try RangeStore.open(path: scratch.file("sample"), range: Self.range)
        var make = CommandMaker()
        var commands = [make.raiseFeatureVersion(to: FeatureVersion.integrity)]
        if isVersioned {
            commands.append(
                make.range {
                    ($0.setVersioning.bucket, $0.setVersioning.versioning) = (1, .enabled)
                })
        }
        for (number, key) in keys.dropLast().enumerated() {
            let text = String(repeating: key, count: number == 1 ? 1_000 : 60)
            if number % 5 == 0 { commands.append(make.put(key, etag: "replaced")) }
            commands.append(
                number % 2 == 0 ? make.put(key, etag: key) : make.putInline(key, text, etag: key))
            if number % 7 == 0 { commands.append(make.delete(key)) }
        }
        let (create, upload) = make.createUpload("parts")
        var complete = make.complete(upload, key: "parts", parts: [(1, "00")], size: 70_000)
        complete.completeUpload.head.etag = Hex.encode(Digest.of([0], .md5)) + "-1"
        commands += [
            create, make.putPart(1, of: upload, key: "parts", size: 70_000, etag: "00"), complete,
        ]
        if hasChecksums { try store.addChecksums() }
        for command in commands { _ = try store.apply(command) }
        self.commands = commands
        responses = try keys.map { try store.get($0) }
        objectCount = try store.usage().objectCount
        store.close()
        try FileSync.remove(store.path + "-wal")
        bytes = Array(try Data(contentsOf: URL(filePath: store.path)))
    }

    func copy(_ damage: (inout [UInt8]) -> Void) throws -> String {
        var bytes = bytes
        damage(&bytes)
        try SQLiteStore.remove(path: scratch.file("copy"))
        try Data(bytes).write(to: URL(filePath: scratch.file("copy")))
        return scratch.file("copy")
    }

    func copy(zeroing page: Int) throws -> String {
        try copy { $0.replaceSubrange(page * 4096..<(page + 1) * 4096, with: Data(count: 4096)) }
    }
}

extension SQLiteStore {
    func addChecksums(meanwhile: () throws -> Void = {}) throws {
        let conversion = beginConversion()
        try conversion.prepare(until: Interruption())
        try meanwhile()
        try conversion.finish()
        try conversion.cleanUp()
    }
}
