import Foundation

/// A file that SQLite opened, and what it did to it since the last sync.
///
/// Known by its inode, so that it stays the same file when somebody renames or links it. The number
/// stays taken while this value is in use: the file is held open here, without reading or writing,
/// which also (on Linux) does not touch the locks that SQLite holds on it.
struct TrackedFile {
    /// `open` for nothing but the file's status; the headers hide the name.
    #if os(Linux)
        private static let openFlags: Int32 = 0o10_000_000 | O_CLOEXEC
    #else
        private static let openFlags = O_EVTONLY | O_CLOEXEC
    #endif

    /// Oldest first.
    private(set) var changes: [FileChange] = []
    /// What the disk has of pages that a failed sync should have written, by number. They read as
    /// written and count as such, until somebody writes to them again.
    private var forgotten: [Int: [UInt8]] = [:]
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

    /// The last use of the value.
    func release() { close(pin) }

    /// Nobody can ask for it any more: closed and without a name, or with nothing to lose.
    var isOver: Bool {
        handleCount == 0 && (isDurable || (status?.st_nlink ?? 0) == 0)
    }

    /// Nothing of it would go with the power.
    var isDurable: Bool { changes.isEmpty && forgotten.isEmpty }

    mutating func append(_ change: FileChange) { changes.append(change) }

    mutating func synced() { changes.removeAll() }

    /// All that reads well has been written once more, and synced.
    mutating func confirmed() {
        changes.removeAll()
        forgotten.removeAll()
    }

    /// A sync failed.
    ///
    /// - Parameter content: The file as it is.
    mutating func forget(_ content: [UInt8]) {
        let onDisk = self.content(
            after: content,
            fates: Dictionary(uniqueKeysWithValues: changes.map { ($0.sequence, .lost) }))
        for start in stride(from: 0, to: content.count, by: Self.pageBytes) {
            let range = start..<min(start + Self.pageBytes, content.count)
            var old = Array(onDisk[range.clamped(to: onDisk.indices)])
            old += [UInt8](repeating: 0, count: range.count - old.count)
            if old[...] != content[range] { forgotten[start / Self.pageBytes] = old }
        }
        changes = []
    }

    /// Pages in the range that were forgotten: whoever writes there makes the next sync write them.
    mutating func remember(_ range: Range<Int>) -> [(range: Range<Int>, old: [UInt8])] {
        guard !forgotten.isEmpty, !range.isEmpty else { return [] }
        let pages = range.lowerBound / Self.pageBytes...(range.upperBound - 1) / Self.pageBytes
        return pages.compactMap { page in
            forgotten.removeValue(forKey: page).map { old in
                let start = page * Self.pageBytes
                return (start..<start + old.count, old)
            }
        }
    }

    /// What a dead process has left unsynced is still so for the next one.
    mutating func inherit(from other: TrackedFile) {
        changes = other.changes
        forgotten = other.forgotten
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
        for (page, old) in forgotten {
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
