import CSQLite
import Core
import Foundation

/// How SQLite opens files, for the whole process.
package enum SQLiteFiles {
    /// Makes SQLite's writers wait for a free descriptor. A read that finds none fails and is
    /// retried by its caller. To be called before any database is opened.
    package static func waitForDescriptors() {
        typealias Open = @convention(c) (UnsafePointer<CChar>, Int32, mode_t) -> Int32
        let replacement: Open = { path, flags, mode in
            flags & O_RDWR == 0 ? open(path, flags, mode) : openWaiting(path, flags, mode)
        }
        let vfs = sqlite3_vfs_find("unix")
        let code = vfs?.pointee.xSetSystemCall(
            vfs, "open", unsafeBitCast(replacement, to: sqlite3_syscall_ptr.self))
        precondition(code == SQLITE_OK, "SQLite's unix VFS has a replaceable open")
    }
}
