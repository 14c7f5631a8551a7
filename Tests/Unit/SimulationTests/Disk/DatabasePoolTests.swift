import Core
import Foundation
import SQLite
import Synchronization
import Testing

@testable import Simulation

extension DiskTests {
    /// The shim under the connection pool of the chunk index.
    @Suite struct DatabasePoolTests {
        private static func open(_ path: String) throws -> SQLitePool {
            SimulatedFiles.install()
            return try SQLitePool(path: path, readerCountMax: 4, cacheKiB: 64)
        }

        @Test func `readers and a writer share one file`() throws {
            let scratch = try ScratchDirectory()
            let pool = try Self.open(scratch.path + "/index")
            try pool.write { db in
                try db.execute("CREATE TABLE t (a INTEGER, b INTEGER)")
            }
            let tornCount = Atomic(0)
            DispatchQueue.concurrentPerform(iterations: 5) { thread in
                for turn in 0..<200 {
                    if thread == 0 {
                        try? pool.write { db in
                            try db.statement("INSERT INTO t VALUES (?, ?)")
                                .bind(1, turn).bind(2, 1).run()
                            try db.statement("INSERT INTO t VALUES (?, ?)")
                                .bind(1, turn).bind(2, -1).run()
                        }
                    } else {
                        let sum = try? pool.read { db in
                            try db.integer("SELECT coalesce(sum(b), 0) FROM t")
                        }
                        if sum != 0 { tornCount.add(1, ordering: .relaxed) }
                    }
                }
            }
            #expect(tornCount.load(ordering: .relaxed) == 0)
            #expect(try pool.read { try $0.integer("SELECT count(*) FROM t") } == 400)
            #expect(SimulatedFiles.counters(under: scratch.path).bytesWritten > 400_000)
            pool.close()
        }

        @Test func `a failed write is rolled back, and a closed pool refuses calls`() throws {
            let scratch = try ScratchDirectory()
            let pool = try Self.open(scratch.path + "/index")
            try pool.write { try $0.execute("CREATE TABLE t (x INTEGER PRIMARY KEY)") }
            #expect(throws: SQLiteError.self) {
                try pool.write {
                    try $0.execute("INSERT INTO t VALUES (1); INSERT INTO t VALUES (1)")
                }
            }
            #expect(try pool.write { try $0.integer("SELECT count(*) FROM t") } == 0)
            pool.close()
            #expect(throws: SQLiteError.self) { try pool.read { _ in } }
            #expect(throws: SQLiteError.self) { try pool.write { _ in } }
            #expect(throws: SQLiteError.self) { try pool.checkpoint() }
        }

        @Test func `an unfinished statement keeps no snapshot`() throws {
            let scratch = try ScratchDirectory()
            let pool = try Self.open(scratch.path + "/index")
            try pool.write { try $0.execute("CREATE TABLE t (x); INSERT INTO t VALUES (1), (2)") }
            #expect(try pool.read { try $0.statement("SELECT x FROM t").step() })
            try pool.write { try $0.execute("DELETE FROM t") }
            try pool.checkpoint()
            #expect(try pool.read { try $0.integer("SELECT count(*) FROM t") } == 0)
            pool.close()
        }

        @Test(arguments: 0..<10 as Range<UInt64>)
        func `a pool survives power cuts`(seed: UInt64) throws {
            let scratch = try ScratchDirectory()
            var random = SeededRandom(seed: seed)
            var directory = try scratch.directory("0")
            var count: Int64 = 0
            for generation in 1...4 {
                let pool = try Self.open(directory + "/index")
                try pool.write { db in
                    try db.execute("CREATE TABLE IF NOT EXISTS t (x INTEGER PRIMARY KEY)")
                }
                let found = try pool.read { try $0.integer("SELECT count(*) FROM t") }
                #expect(found! >= count)
                #expect(
                    try pool.read { try $0.integer("SELECT max(x) FROM t") } ?? 0
                        == found)
                count = found!
                for _ in 0..<10 {
                    count += 1
                    try pool.write { [count] db in
                        try db.statement("INSERT INTO t VALUES (?)")
                            .bind(1, count).run()
                    }
                }
                try pool.checkpoint()
                for more: Int64 in 1...10 {
                    try pool.write { [count] db in
                        try db.statement("INSERT INTO t VALUES (?)")
                            .bind(1, count + more).run()
                    }
                }
                let copy = scratch.path + "/\(generation)"
                try SimulatedFiles.powerCut(from: directory, to: copy, using: &random)
                directory = copy
                pool.close()
            }
        }
    }
}
