import Core
import Synchronization

/// The files of interrupted snapshot transfers, at most one for each range. ``SnapshotSender`` and
/// ``SnapshotReceiver`` keep them until they expire, so that a transfer can resume.
final class KeptFiles<Value: Sendable>: Sendable {
    struct Entry: Sendable {
        let path: String
        let value: Value
        /// Monotonic milliseconds.
        let expiry: UInt64
    }

    private let entries: Mutex<[RangeID: Entry]> = Mutex([:])

    var isEmpty: Bool { entries.withLock { $0.isEmpty } }

    /// Deletes the file previously kept for the range. Blocks.
    func keep(_ entry: Entry, of range: RangeID) {
        let former: Entry? = entries.withLock { $0.updateValue(entry, forKey: range) }
        if let former, former.path != entry.path { SnapshotFile.remove(former.path) }
    }

    /// The caller must delete the file or `keep` it again.
    func take(_ range: RangeID) -> Entry? { entries.withLock { $0.removeValue(forKey: range) } }

    /// Removes the files that expire by `time`. Blocks.
    func expire(by time: UInt64) {
        let expired: [Entry] = entries.withLock { entries in
            defer { entries = entries.filter { $0.value.expiry > time } }
            return entries.values.filter { $0.expiry <= time }
        }
        for path in expired.map(\.path).sorted() { SnapshotFile.remove(path) }
    }
}
