import Core
import Foundation
import Messages
import SQLite
import Testing

@testable import Catalogue

@Suite struct SpanDigestTests {
    private let scratch: ScratchDirectory
    private let range = RangeID(rawValue: 1)

    init() throws { scratch = try ScratchDirectory() }

    /// A replica with enough objects for two spans.
    private func replica(_ name: String, batch: Int = 500, edit: String = "") throws -> RangeStore {
        var maker = CommandMaker()
        let commands =
            [maker.raiseFeatureVersion(to: FeatureVersion.recovery)]
            + (0..<SpanDigest.rowsMax + 100).map { maker.put("key-\($0)") }
        let entries = try commands.enumerated().map {
            CatalogueEntry(index: UInt64($0 + 1), payload: try $1.serializedBytes())
        }
        let store = try RangeStore.open(path: scratch.file(name), range: range)
        for start in stride(from: 0, to: entries.count, by: batch) {
            _ = try store.apply(Array(entries.dropFirst(start).prefix(batch)), note: [UInt8(1)])
        }
        store.close()
        try SQLiteConnection(path: scratch.file(name), mode: .readWrite, cacheKiB: 64).execute(edit)
        return try RangeStore.open(path: scratch.file(name), range: range)
    }

    /// Walks the spans that the first store picks.
    ///
    /// - Returns: The tables in which the two differ, and the rows of each table.
    private func compare(
        _ picker: RangeStore, _ other: RangeStore
    ) throws -> (differing: Set<String>, rows: [String: Int]) {
        var maker = CommandMaker(seed: 2)
        var (differing, rows) = (Set<String>(), [String: Int]())
        var (tables, span) = ([""], ProtoDigestSpan())
        while let table = tables.first {
            span.table = table
            span.token += 1
            let command = maker.range { $0.digestSpan = span }
            for store in [picker, other] { #expect(try store.apply(command).failure == .none) }
            let digest = try #require(picker.digest(token: span.token))
            if digest != other.digest(token: span.token) { differing.insert(table) }
            rows[table, default: 0] += Int(digest.rows)
            tables += digest.tables
            span.before = digest.next
            if digest.next.isEmpty { tables.removeFirst() }
        }
        return (differing, rows)
    }

    @Test func `replicas agree despite different batches, notes and stored error texts`() throws {
        let edit = """
            UPDATE facts SET value = x'02' WHERE name = 'note';
            UPDATE commands SET result = x'120178';
            INSERT INTO registers VALUES (63, 0)
            """
        let found = try compare(replica("a"), replica("b", batch: 7, edit: edit))
        #expect(found.differing == [])
        #expect(found.rows["heads"] == SpanDigest.rowsMax + 100)
    }

    @Test func `a copy from a snapshot agrees, and the discarded file is kept`() throws {
        let (good, bad) = (try replica("a"), try replica("b", edit: "DELETE FROM named"))
        _ = try good.writeSnapshot(to: scratch.file("snapshot"))
        _ = try bad.replace(
            withSnapshot: scratch.file("snapshot"), keepingOldAt: scratch.file("old"))
        #expect(try compare(good, bad).differing == [])
        let old = try SQLiteConnection(path: scratch.file("old"), mode: .readWrite, cacheKiB: 64)
        #expect(try old.integer("SELECT count(*) FROM named") == 0)
    }

    @Test(arguments: [
        ("heads", "UPDATE heads SET size = size + 1 WHERE key = CAST('key-0' AS BLOB)"),
        ("heads", "DELETE FROM heads WHERE key = CAST('key-999' AS BLOB)"),
        ("named", "INSERT INTO named VALUES (x'')"),
        ("named", "INSERT INTO named VALUES (x'ffffffffffffffffffffffffffffffffff')"),
        ("fences", "INSERT INTO fences VALUES (1, 1, 1)"),
        ("", "UPDATE registers SET value = value + 1 WHERE slot = 12"),
        ("", "DROP INDEX open_fences"),
    ])
    func `an edit is found, whichever replica picks the spans`(table: String, edit: String) throws {
        #expect(try compare(replica("a"), replica("b", edit: edit)).differing == [table])
        #expect(try compare(replica("c", edit: edit), replica("d")).differing == [table])
    }

    @Test func `a table that is added later is covered`() throws {
        let create = "CREATE TABLE later (value TEXT); INSERT INTO later VALUES "
        let found = try compare(
            replica("a", edit: create + "('a')"), replica("b", edit: create + "('b')"))
        #expect(found.differing == ["later"])
    }

    @Test func `a digest is taken at its own log index, and a read error affects nothing else`()
        throws
    {
        let (batched, single) = (try replica("a"), try replica("b"))
        // The root page of a table that the batch does not write to.
        let file = try SQLiteConnection(path: scratch.file("a"), mode: .readOnly, cacheKiB: 64)
        let page = try #require(
            try file.integer("SELECT rootpage FROM sqlite_schema WHERE name = 'parts'"))
        let handle = try FileHandle(forWritingTo: URL(filePath: scratch.file("a")))
        try handle.seek(toOffset: UInt64(page - 1) * 4096)
        try handle.write(contentsOf: Data(repeating: 0xFF, count: 4096))
        try handle.close()
        var maker = CommandMaker(seed: 3)
        var commands: [ProtoRangeCommand] = []
        for (token, table) in ["", "parts", "heads", ""].enumerated() {
            commands.append(maker.put("z\(token)"))
            commands.append(
                maker.range {
                    ($0.digestSpan.token, $0.digestSpan.table) = (UInt64(token + 1), table)
                })
        }
        let first = batched.appliedIndex + 1
        _ = try batched.apply(
            commands.enumerated().map {
                CatalogueEntry(index: first + UInt64($0), payload: try $1.serializedBytes())
            })
        for command in commands { _ = try single.apply(command) }
        #expect(batched.digest(token: 2)?.error.contains("malformed") == true)
        for token: UInt64 in [1, 3, 4] {
            let digest = try #require(batched.digest(token: token))
            #expect(digest == single.digest(token: token))
        }
    }

    @Test func `bad commands are refused or unreadable`() throws {
        let store = try replica("a")
        var maker = CommandMaker(seed: 4)
        #expect(
            try store.apply(maker.range { $0.digestSpan.table = "heads" }).failure
                == .invalidCommand)
        let odd = maker.range {
            ($0.digestSpan.token, $0.digestSpan.table) = (1, "x\"; DROP TABLE heads")
        }
        #expect(try store.apply(odd).failure == .none)
        #expect(store.digest(token: 1)?.error.contains("no such table") == true)
        #expect(try store.get("key-1").failure == .none)
    }
}
