import Core
import Foundation
import Messages
import SQLite
import Testing

@testable import Catalogue

struct PageChecksumTests {
    private let range = SampleRange.range

    private func unlessDamaged<Value>(_ body: () throws -> Value) throws -> Value? {
        do { return try body() } catch let error as CatalogueError where error.isDamage {
            return nil
        }
    }

    private func expectRightOrDamaged(_ path: String, _ sample: SampleRange) throws {
        guard
            let store = try unlessDamaged({
                try SQLiteStore.open(range, at: path, opening: .unchecked)
            })
        else { return }
        defer { store.close() }
        for (key, response) in zip(sample.keys, sample.responses) {
            #expect(try unlessDamaged { try store.get(key) } ?? response == response)
        }
        #expect(try unlessDamaged { try store.check() } == nil)
        #expect(try unlessDamaged { try store.writeSnapshot(to: path + ".snapshot") } == nil)
    }

    @Test func `damage to any page gives errors, and never a wrong result`() throws {
        let sample = try SampleRange()
        var random = SeededRandom(seed: 1)
        for page in sample.pages {
            try expectRightOrDamaged(sample.copy(zeroing: page), sample)
            let offset = page * 4096 + Int.random(in: 0..<4096, using: &random)
            try expectRightOrDamaged(sample.copy { $0[offset] ^= 4 }, sample)
        }
        for bit in 0..<800 where (16..<24).contains(bit / 8) || bit % 33 == 0 {
            try expectRightOrDamaged(sample.copy { $0[bit / 8] ^= 1 << (bit % 8) }, sample)
        }
        try expectRightOrDamaged(sample.copy { $0[8192..<12288] = $0[12288..<16384] }, sample)
        try expectRightOrDamaged(sample.copy { $0.removeLast(4096) }, sample)
    }

    @Test(arguments: [FileSpace.kept, .returned(writeAheadBytesMax: 64 << 10)])
    func `a conversion keeps the writes that come during it`(space: FileSpace) throws {
        let sample = try SampleRange(hasChecksums: false)
        let store = try RangeStore.open(path: sample.scratch.file("a"), range: range, space: space)
        for command in sample.commands[..<50] { _ = try store.apply(command) }
        try store.addChecksums {
            for command in sample.commands[50..<100] { _ = try store.apply(command) }
        }
        for command in sample.commands[100...] { _ = try store.apply(command) }
        #expect(store.hasChecksums)
        #expect(
            try store.contentDigest()
                == RangeStore.open(path: sample.path, range: range).contentDigest())
        try store.check()
    }

    @Test func `a checkpoint does not hide the deletion of a converted file`() throws {
        let sample = try SampleRange(hasChecksums: false)
        let store = try RangeStore.open(path: sample.path, range: range)
        try store.addChecksums {}
        #expect(unlink(sample.path) == 0)
        _ = try store.checkpoint()
        #expect(try unlessDamaged { try store.checkFileExists() } == nil)
    }

    @Test(arguments: ["NONE", "FULL"])
    func `new tables, spills and rollbacks raise no false alarm`(vacuum: String) throws {
        let scratch = try ScratchDirectory(isInMemory: true)
        try SQLiteConnection(path: scratch.file("a"), mode: .readWrite, cacheKiB: 40)
            .execute("PRAGMA auto_vacuum = \(vacuum); CREATE TABLE first (a)")
        try SQLiteConnection.copyAddingChecksums(
            of: scratch.file("a"), to: scratch.file("b"), until: Interruption())
        let file = try SQLiteConnection(path: scratch.file("b"), mode: .readWrite, cacheKiB: 40)
        try file.execute("PRAGMA journal_mode = WAL; PRAGMA secure_delete = OFF")
        for round in 0..<40 {
            let insert = "INSERT INTO first VALUES (zeroblob(\(round * 7_001 + 9_000)))"
            try file.execute(
                """
                BEGIN; \(insert); CREATE TABLE t\(round) (a); SAVEPOINT s; \(insert); ROLLBACK TO s;
                \(insert); DELETE FROM first WHERE rowid % 3 != \(round % 4);
                \(round % 5 == 4 ? "ROLLBACK" : "COMMIT")
                """)
            try file.checkpointFully()
            #expect(try !file.verifyPages(1..<10_000))
        }
        try file.checkIntegrity(until: Interruption())
    }

    /// - Returns: The digest of each committed state, and both files after the checkpoint.
    private func writeAndCheckpoint(_ sample: SampleRange) throws -> (
        states: [[UInt8]], log: Data, checkpointed: [UInt8]
    ) {
        let store = try RangeStore.open(path: sample.path, range: range)
        defer { store.close() }
        var (make, states) = (CommandMaker(seed: 2), [try store.contentDigest()])
        for key in sample.keys.prefix(6) {
            _ = try store.apply(make.put(key))
            states.append(try store.contentDigest())
        }
        _ = try store.checkpoint()
        let log = try Data(contentsOf: URL(filePath: sample.path + "-wal"))
        let checkpointed = Array(try Data(contentsOf: URL(filePath: sample.path)))
        return (states, log, checkpointed)
    }

    @Test func `a damaged write-ahead log gives an earlier state or an error`() throws {
        let sample = try SampleRange()
        let (states, log, checkpointed) = try writeAndCheckpoint(sample)
        for main in [sample.bytes, checkpointed] {
            for offset in stride(from: 20, to: log.count, by: 4_000) {
                let path = try sample.copy { $0 = main }
                var damaged = log
                damaged[offset] ^= 1
                try damaged.write(to: URL(filePath: path + "-wal"))
                let state = try unlessDamaged {
                    try RangeStore.open(path: path, range: range).contentDigest()
                }
                #expect(state.map(states.contains) != false)
            }
        }
    }

    /// SQLite's checksum of a frame is the same with any trailer, so it does not detect this tear.
    @Test func `a power cut that loses only a frame's trailer gives an earlier state`() throws {
        let sample = try SampleRange()
        let (states, log, checkpointed) = try writeAndCheckpoint(sample)
        for frameEnd in stride(from: 32 + 4_120, through: log.count, by: 4_120) {
            var torn = log
            torn.resetBytes(in: frameEnd - 24..<frameEnd)
            func state(over main: [UInt8]) throws -> [UInt8] {
                let path = try sample.copy { $0 = main }
                try torn.write(to: URL(filePath: path + "-wal"))
                return try RangeStore.open(path: path, range: range).contentDigest()
            }
            #expect(try states.dropLast().contains(state(over: sample.bytes)))
            // A checkpoint syncs the log first, so here the tear is damage.
            #expect(
                try unlessDamaged { try state(over: checkpointed) }.map(states.contains) != false)
        }
    }

    @Test(arguments: [
        "DELETE FROM named WHERE chunk = (SELECT min(chunk) FROM named)",
        "DELETE FROM heads WHERE etag = 'key-101'", "DELETE FROM layouts",
        "UPDATE heads SET size = size + 1 WHERE etag = 'key-102'",
        "UPDATE heads SET body_row = body_row + 1 WHERE etag = 'key-103'",
    ])
    func `without checksums, tables that disagree fail the check and give no snapshot`(sql: String)
        throws
    {
        let sample = try SampleRange(hasChecksums: false)
        let store = try RangeStore.open(path: sample.path, range: range)
        try store.check()
        try SQLiteConnection(path: sample.path, mode: .readWrite, cacheKiB: 64).execute(sql)
        #expect(try unlessDamaged { try store.check() } == nil)
        #expect(try unlessDamaged { try store.writeSnapshot(to: sample.scratch.file("s")) } == nil)
    }
}
