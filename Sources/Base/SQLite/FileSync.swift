import CSQLite
import Core

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// The few file operations that are done outside SQLite: sync, rename and remove.
package enum FileSync {
    package enum Operation: Equatable, Sendable {
        /// Of a file or a directory.
        case sync(String)
        case rename(String, to: String)
        case remove(String)
    }

    /// Called before and after each operation. Tests that simulate the disk below SQLite need it,
    /// because these operations bypass SQLite.
    package static let observer = Hook<(Operation, isDone: Bool)>()

    private static func notifyObserver(_ operation: Operation, isDone: Bool) {
        observer.callback?((operation, isDone))
    }

    /// Makes the file's content durable; `false` where there is no such file.
    package static func syncFile(_ path: String) throws(SQLiteError) -> Bool {
        notifyObserver(.sync(path), isDone: false)
        let file = openWaiting(path, O_RDONLY)
        if file < 0 {
            if errno == ENOENT { return false }
            throw failure(path, "open")
        }
        defer { close(file) }
        guard fsync(file) == 0 else { throw failure(path, "fsync") }
        notifyObserver(.sync(path), isDone: true)
        return true
    }

    /// Makes names in the file's directory durable.
    package static func syncDirectory(of path: String) throws(SQLiteError) {
        let slash = path.lastIndex(of: "/")
        let directory = slash.map { String(path[..<$0]) } ?? "."
        _ = try syncFile(directory.isEmpty ? "/" : directory)
    }

    package static func size(_ path: String) -> Int? {
        var status = stat()
        return stat(path, &status) == 0 ? Int(status.st_size) : nil
    }

    package static func rename(_ path: String, to target: String) throws(SQLiteError) {
        notifyObserver(.rename(path, to: target), isDone: false)
        #if canImport(Darwin)
            let result = Darwin.rename(path, target)
        #elseif canImport(Musl)
            let result = Musl.rename(path, target)
        #else
            let result = Glibc.rename(path, target)
        #endif
        guard result == 0 else { throw failure(path, "rename") }
        notifyObserver(.rename(path, to: target), isDone: true)
    }

    /// Removes the file if it is there.
    package static func remove(_ path: String) throws(SQLiteError) {
        notifyObserver(.remove(path), isDone: false)
        guard unlink(path) == 0 || errno == ENOENT else { throw failure(path, "unlink") }
    }

    /// Removes a temporary file that nothing reads any more. Freeing gigabytes at once would hold
    /// up the other syncs of its file system for seconds.
    package static func removeGradually(_ path: String) throws(SQLiteError) {
        let step: Int = 32 << 20
        var bytes: Int = size(path) ?? 0
        while bytes > step {
            bytes -= step
            guard truncate(path, off_t(bytes)) == 0 else { throw failure(path, "truncate") }
            _ = try syncFile(path)
        }
        try remove(path)
    }

    /// Removes a closed database with its companion files.
    package static func removeDatabase(_ path: String) throws(SQLiteError) {
        for suffix in ["-wal", "-shm", "-journal", ""] { try remove(path + suffix) }
    }

    static func failure(_ path: String, _ call: String) -> SQLiteError {
        let number = errno
        if number == ENOSPC { return .full }
        return SQLiteError(
            code: SQLITE_IOERR, message: "\(call) \(path): \(String(cString: strerror(number)))")
    }
}
