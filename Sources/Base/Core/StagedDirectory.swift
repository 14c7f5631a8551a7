import Foundation

/// Replaces the content of a data directory, and the node's identity, as one step.
///
/// The new content is built in `recovery.new/`. Replacing `node.json` with a marker commits it.
/// Before that the old content is intact; after it, ``finish()`` moves the new content in, and can
/// be repeated. ``DataDirectory`` refuses the directory for as long as `recovery.new/` exists, and
/// release 0.1.0 refuses the marker as an unknown format.
///
/// Blocks. The caller holds an ``OfflineLock``.
package struct StagedDirectory: Sendable {
    package static let name = "recovery.new"
    private static let marker = Array("{\"format\": 0, \"unfinished\": \"\(name)\"}\n".utf8)

    /// The data directory.
    package let path: String
    /// Called after each change on disk. Tests throw here, as if the process had been killed.
    package var afterStep: @Sendable (String) throws -> Void = { _ in }

    package init(path: String) { self.path = path }

    /// Where the new content is built.
    package var stagingPath: String { path + "/" + Self.name }
    private var identityPath: String { path + "/" + DataDirectory.fileName }

    package var exists: Bool { FileManager.default.fileExists(atPath: stagingPath) }

    /// Whether the replacement is committed, and the new content is not yet in place.
    package var isCommitted: Bool {
        get throws(DataDirectoryError) {
            try DataDirectory.identityBytes(in: path).map { $0.elementsEqual(Self.marker) } ?? false
        }
    }

    /// Creates an empty staging directory, in place of one that an interrupted run left.
    package func begin() throws {
        precondition((try? isCommitted) != true, "the staged content is the only one")
        // Emptied, not removed: a node must not start in between.
        try makeDirectory(stagingPath)
        for name in try DataDirectory.files(in: stagingPath) {
            try remove(stagingPath + "/" + name)
        }
        try afterStep("begin")
    }

    /// Creates a directory of the new content.
    package func makeDirectory(_ directory: String) throws(DataDirectoryError) {
        do { try SystemFile.makeDirectory(directory) } catch {
            throw DataDirectory.translate(error, path: path)
        }
    }

    /// Copies a file into the new content, and syncs the copy.
    package func copy(_ source: String, to target: String) throws(DataDirectoryError) {
        let from = FileHandleOwner(open(source, O_RDONLY | O_CLOEXEC))
        guard from.isOpen else { throw failure("open \(source)") }
        let to = FileHandleOwner(open(target, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600))
        guard to.isOpen else { throw failure("create \(target)") }
        var piece = [UInt8](repeating: 0, count: 1 << 20)
        var offset = 0
        while true {
            var count = pread(from.descriptor, &piece, piece.count, off_t(offset))
            if count < 0, errno == EIO {
                count = pread(from.descriptor, &piece, 4096, off_t(offset))
                // The copy has zeros for an unreadable page, which its checks then find.
                if count < 0, errno == EIO, offset < lseek(from.descriptor, 0, SEEK_END) {
                    count = 4096
                    piece.replaceSubrange(0..<count, with: repeatElement(0, count: count))
                }
            }
            if count == 0 { break }
            if count > 0 { count = pwrite(to.descriptor, piece, count, off_t(offset)) }
            if count < 0, errno != EINTR { throw failure("copy \(source)") }
            offset += max(0, count)
        }
        guard fsync(to.descriptor) == 0 else { throw failure("sync \(target)") }
        withExtendedLifetime((from, to)) {}
    }

    /// Removes the staging directory, unless it is committed.
    package func abandon() throws {
        guard exists, try !isCommitted else { return }
        try remove(stagingPath)
        try DurableFile.syncDirectory(path)
    }

    /// Makes the staged content, which must be synced, that of the node `identity`.
    package func commit(as identity: NodeIdentity) throws {
        try DataDirectory.write(identity, to: stagingPath)
        try adoptOwner()
        try afterStep("stage the identity")
        try DurableFile.replace(identityPath, with: Self.marker, mode: 0o644)
        try afterStep("commit")
        try finish()
    }

    /// Moves committed content into place. Files that it does not replace stay.
    package func finish() throws {
        let names = try DataDirectory.files(in: stagingPath)
        guard names.contains(DataDirectory.fileName) else {
            throw DataDirectoryError.damaged(path: path, reason: "\(Self.name) is incomplete")
        }
        // A run that was killed may have left the marker in the page cache alone.
        try DurableFile.syncDirectory(path)
        for name in names where name != DataDirectory.fileName {
            try remove(path + "/" + name)
            try afterStep("remove \(name)")
            try move(name)
        }
        try move(DataDirectory.fileName)
        try remove(stagingPath)
        try DurableFile.syncDirectory(path)
    }

    private func move(_ name: String) throws {
        guard rename(stagingPath + "/" + name, path + "/" + name) == 0 else {
            throw failure("rename \(name)")
        }
        try DurableFile.syncDirectory(path)
        try DurableFile.syncDirectory(stagingPath)
        try afterStep("move \(name)")
    }

    private func remove(_ item: String) throws(DataDirectoryError) {
        var status = stat()
        if lstat(item, &status) != 0, errno == ENOENT { return }
        do { try FileManager.default.removeItem(atPath: item) } catch {
            throw .failed(
                path: path, operation: "remove \(item)", reason: "\(error)")
        }
    }

    /// Files that root creates go to the directory's owner, who runs the service.
    private func adoptOwner() throws(DataDirectoryError) {
        var status = stat()
        guard geteuid() == 0, stat(path, &status) == 0, status.st_uid != 0 else { return }
        let staged = FileManager.default.subpaths(atPath: stagingPath) ?? []
        for item in ["."] + staged
        where lchown(stagingPath + "/" + item, status.st_uid, status.st_gid) != 0 {
            throw failure("chown \(item)")
        }
    }

    private func failure(_ operation: String) -> DataDirectoryError {
        DataDirectory.translate(SystemFile.Failure(operation: operation, code: errno), path: path)
    }
}
