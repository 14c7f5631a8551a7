#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#elseif canImport(Darwin)
    import Darwin
#endif

/// Small files that are replaced as a whole: after a crash there is the old content or the new.
package enum DurableFile {
    package enum Step: Equatable, Sendable {
        /// The bytes are in the file, and no sync covers them yet.
        case wrote(String)
        /// The file's bytes are durable, or a directory's names.
        case synced(String)
        /// The first file is about to be renamed over the second.
        case renames(String, to: String)
        /// The file's content is durable, even if an earlier sync failed.
        case rewritten(String)
    }

    /// Called for each step. Simulations of a power cut use it to discard the writes that no sync
    /// covers.
    package static let observer = Hook<Step>()

    private static func notifyObserver(_ step: Step) { observer.callback?(step) }

    /// Writes a temporary file, syncs it, renames it to `path`, and syncs the directory. When it
    /// returns, the bytes are on stable storage. Blocks.
    ///
    /// - Parameter mode: File permissions. By default, only the owner can read the file, as secrets
    ///   and identities require.
    package static func replace(
        _ path: String, with bytes: [UInt8], mode: mode_t = 0o600
    ) throws(DurableFileError) {
        let temporary = path + ".new"
        let file = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode)
        guard file >= 0 else { throw DurableFileError("open", temporary) }
        do throws(DurableFileError) {
            try write(bytes, to: file, path: temporary)
            notifyObserver(.wrote(temporary))
            if !Mutation.isOnForTest(.smallFileUnsynced) {
                guard fsync(file) == 0 else { throw DurableFileError("fsync", temporary) }
                notifyObserver(.synced(temporary))
            }
        } catch {
            close(file)
            unlink(temporary)
            throw error
        }
        close(file)
        notifyObserver(.renames(temporary, to: path))
        guard rename(temporary, path) == 0 else { throw DurableFileError("rename", path) }
        let slash = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        if Mutation.isOnForTest(.smallFileUnsynced) { return }
        try syncDirectory(slash.isEmpty ? "/" : slash)
    }

    /// Makes the directory's entries durable: new, renamed and removed files.
    package static func syncDirectory(_ path: String) throws(DurableFileError) {
        let directory = openWaiting(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard directory >= 0 else { throw DurableFileError("open", path) }
        defer { close(directory) }
        guard fsync(directory) == 0 else { throw DurableFileError("fsync", path) }
        notifyObserver(.synced(path))
    }

    /// Makes the file's content durable, even if an earlier sync failed. Does nothing if the file
    /// does not exist.
    ///
    /// For use at startup. Pages that the previous process failed to sync are still readable and
    /// marked clean, but are lost in a power cut (Rebello et al. 2020, "Can Applications Recover
    /// from fsync Failures?"). So all bytes are written again, in place.
    ///
    /// The file must not be open elsewhere: locks on it would be lost. Blocks: O(bytes).
    package static func rewriteAndSync(_ path: String) throws(DurableFileError) {
        if Mutation.isOnForTest(.walNotConfirmed) { return }
        let file = open(path, O_RDWR | O_CLOEXEC)
        if file < 0, errno == ENOENT { return }
        guard file >= 0 else { throw DurableFileError("open", path) }
        defer { close(file) }
        try rewriteInPlace(file, path)
        guard fsync(file) == 0 else { throw DurableFileError("fsync", path) }
        notifyObserver(.rewritten(path))
    }

    private static func rewriteInPlace(_ file: Int32, _ path: String) throws(DurableFileError) {
        var piece = [UInt8](repeating: 0, count: 1 << 20)
        var offset = 0
        while true {
            var count = pread(file, &piece, piece.count, off_t(offset))
            if count == 0 { return }
            if count > 0 { count = pwrite(file, piece, count, off_t(offset)) }
            if count < 0 {
                if errno == EINTR { continue }
                // Only copy-on-write file systems need free space for an overwrite, and they
                // discard the pages that they could not write.
                if errno == ENOSPC || errno == EDQUOT { return }
                throw DurableFileError("rewrite", path)
            }
            offset += count
        }
    }

    private static func write(
        _ bytes: [UInt8], to file: Int32, path: String
    ) throws(DurableFileError) {
        var offset = 0
        while offset < bytes.count {
            let written = bytes.withUnsafeBytes {
                #if canImport(Glibc)
                    Glibc.write(file, $0.baseAddress! + offset, bytes.count - offset)
                #elseif canImport(Musl)
                    Musl.write(file, $0.baseAddress! + offset, bytes.count - offset)
                #else
                    Darwin.write(file, $0.baseAddress! + offset, bytes.count - offset)
                #endif
            }
            if written < 0 {
                if errno == EINTR { continue }
                throw DurableFileError("write", path)
            }
            offset += written
        }
    }
}

/// A system call on a small file failed. The caller exits, or reports it to the operator.
package struct DurableFileError: Error, Equatable, CustomStringConvertible {
    package let call: String
    package let path: String
    package let code: Int32

    fileprivate init(_ call: String, _ path: String) {
        self.call = call
        self.path = path
        self.code = errno
    }

    package var description: String { "\(call) \(path): \(String(cString: strerror(code)))" }
}
