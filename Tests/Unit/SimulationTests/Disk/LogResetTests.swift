import CSQLite
import Foundation
import Testing

@testable import SQLite

/// Runs in the middle of a checkpoint, between its two looks at the write-ahead log's header.
nonisolated(unsafe) private var duringCheckpoint: (() -> Void)?

extension DiskTests {
    /// SQLite's WAL-reset bug. Without our guard, a library before 3.51.3 loses rows here.
    struct LogResetTests {
        @Test func `a commit at the start of a checkpoint loses nothing`() throws {
            let directory = try ScratchDirectory()
            let path = directory.path + "/file"
            let writer = try SQLiteConnection(path: path, mode: .readWrite, cacheKiB: 64)
            try writer.execute("PRAGMA journal_mode = WAL; CREATE TABLE t (value)")
            writer.disableAutoCheckpoints()
            let copier = try SQLiteConnection(path: path, mode: .readWrite, cacheKiB: 64)
            #expect(try copier.integer("SELECT count(*) FROM t") == 0)
            func insert(_ count: Int) throws {
                for _ in 0..<count { try writer.execute("INSERT INTO t VALUES (zeroblob(3000))") }
            }
            try insert(20)
            #expect(try writer.checkpointPassively())
            let pages = writer.writeAheadPages

            var commits = 0
            duringCheckpoint = { commits += (try? insert(1)) == nil ? 0 : 1 }
            try Self.interposing(copier) { _ = try copier.checkpointPassively() }
            #expect(commits == 1)
            #expect(writer.writeAheadPages > pages, "the log was reset during the checkpoint")

            try insert(60)
            #expect(try copier.checkpointPassively())
            try insert(1)
            #expect(writer.writeAheadPages < 10, "the log is never reset")
            #expect(try copier.integer("SELECT count(*) FROM t") == 82)
            #expect(try copier.text("PRAGMA integrity_check") == "ok")
        }

        /// A checkpoint calls `xUnfetch` just after it has read a header that has changed.
        private static func interposing(_ connection: SQLiteConnection, _ body: () throws -> Void)
            throws
        {
            var file: UnsafeMutablePointer<sqlite3_file>?
            sqlite3_file_control(connection.handle, "main", SQLITE_FCNTL_FILE_POINTER, &file)
            let original = try #require(file?.pointee.pMethods)
            var methods = original.pointee
            methods.iVersion = 3
            methods.xUnfetch = { _, _, _ in
                duringCheckpoint.take()?()
                return SQLITE_OK
            }
            try withUnsafePointer(to: methods) {
                file?.pointee.pMethods = $0
                defer { file?.pointee.pMethods = original }
                try body()
            }
        }
    }
}
