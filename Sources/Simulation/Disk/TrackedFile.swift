import Foundation

/// A file that SQLite opened, and what it did to it since the last sync.
///
/// It is identified by its inode, so that it stays the same file after a rename or link. To keep
/// the inode number from being reused, it holds the file open without read or write access, which
/// (on Linux) also leaves SQLite's locks alone.
struct TrackedFile {
    /// Opens a file only for its status. On Linux this is `O_PATH`, which Swift does not import.
    #if os(Linux)
        private static let openFlags: Int32 = 0o10_000_000 | O_CLOEXEC
    #else
        private static let openFlags = O_EVTONLY | O_CLOEXEC
    #endif

    /// Oldest first.
    private(set) var changes: [FileChange] = []
    /// The on-disk content of pages whose sync failed, by page number. They read back as written
    /// and count as clean until they are written again.
    private var droppedPages: [Int: [UInt8]] = [:]
    private static let pageBytes = 4096
    var handleCount = 0
    private let pin: Int32

    /// - Returns: `nil` when there is no such file, or too many are open.
    static func open(_ path: String) -> (FileIdentity, TrackedFile)? {
        let pin = Foundation.open(path, openFlags)
        guard pin >= 0 else { return nil }
        let file = TrackedFile(pin: pin)
        guard let status = file.status else {
            close(pin)
            return nil
        }
        return (FileIdentity(status), file)
    }

    private init(pin: Int32) { self.pin = pin }

    /// Closes the descriptor. The value must not be used afterwards.
    func release() { close(pin) }

    /// Whether tracking can end: the file is closed, and either unlinked or fully durable.
    var isPrunable: Bool {
        handleCount == 0 && (isDurable || (status?.st_nlink ?? 0) == 0)
    }

    /// Whether a power cut would lose nothing.
    var isDurable: Bool { changes.isEmpty && droppedPages.isEmpty }

    mutating func append(_ change: FileChange) { changes.append(change) }

    mutating func synced() { changes.removeAll() }

    /// Records that the whole content has been rewritten and synced.
    mutating func confirmed() {
        changes.removeAll()
        droppedPages.removeAll()
    }

    /// Records a failed sync, which marks the changed pages clean without writing them.
    ///
    /// - Parameter content: The file as it is.
    mutating func dropDirtyPages(_ content: [UInt8]) {
        let onDisk = self.content(
            after: content,
            fates: Dictionary(uniqueKeysWithValues: changes.map { ($0.sequence, .lost) }))
        for start in stride(from: 0, to: content.count, by: Self.pageBytes) {
            let range = start..<min(start + Self.pageBytes, content.count)
            var old = Array(onDisk[range.clamped(to: onDisk.indices)])
            old += [UInt8](repeating: 0, count: range.count - old.count)
            if old[...] != content[range] { droppedPages[start / Self.pageBytes] = old }
        }
        changes = []
    }

    /// Returns the pages in the range whose sync had failed. A write makes them dirty again, so
    /// that the next sync covers them.
    mutating func redirtyPages(_ range: Range<Int>) -> [(range: Range<Int>, old: [UInt8])] {
        guard !droppedPages.isEmpty, !range.isEmpty else { return [] }
        let pages = range.lowerBound / Self.pageBytes...(range.upperBound - 1) / Self.pageBytes
        return pages.compactMap { page in
            droppedPages.removeValue(forKey: page).map { old in
                let start = page * Self.pageBytes
                return (start..<start + old.count, old)
            }
        }
    }

    /// Takes over the unsynced changes that a killed process has left in `other`.
    mutating func inherit(from other: TrackedFile) {
        changes = other.changes
        droppedPages = other.droppedPages
    }

    private var status: stat? {
        var status = stat()
        return fstat(pin, &status) == 0 ? status : nil
    }

    /// The file as a power cut leaves it.
    ///
    /// - Parameter content: The file as it is.
    /// - Parameter fates: By the changes' sequence numbers, all of them.
    /// - Complexity: O(bytes of the file and of the changes).
    func content(after content: [UInt8], fates: [Int: ChangeFate]) -> [UInt8] {
        var content = content
        var newBytes: [[UInt8]] = []
        for change in changes.reversed() { newBytes.append(change.undo(in: &content)) }
        for (change, bytes) in zip(changes, newBytes.reversed()) {
            guard let fate = fates[change.sequence] else { preconditionFailure("no fate drawn") }
            change.redo(in: &content, newBytes: bytes, as: fate)
        }
        for (page, old) in droppedPages {
            let range = (page * Self.pageBytes..<page * Self.pageBytes + old.count)
                .clamped(to: content.indices)
            content.replaceSubrange(range, with: old[..<range.count])
        }
        return content
    }
}

extension FileIdentity {
    init(_ status: stat) {
        // Signed on Darwin, unsigned on Linux.
        device = UInt64(truncatingIfNeeded: status.st_dev)
        number = UInt64(status.st_ino)
    }

    /// - Returns: `nil` when there is no such file.
    init?(path: String) {
        var status = stat()
        guard stat(path, &status) == 0 else { return nil }
        self.init(status)
    }
}
