/// Turns keys that finish in any order into a cursor. Pure.
///
/// It has one entry for each key in progress, however far the pass runs ahead of a slow one.
struct PassLedger {
    /// A key in progress, and the finished keys between it and the next such key.
    private struct Entry {
        let key: [UInt8]
        let versions: Int
        var last: [UInt8]
        var counts = PassCounts()
    }

    private var entries: [Entry] = []
    private(set) var cursor: [UInt8] = []
    /// Of the keys up to the cursor.
    private(set) var counts = PassCounts()
    /// Of the keys in progress.
    private(set) var versions = 0

    /// Keys begin in ascending order.
    mutating func begin(_ key: [UInt8], versions: Int) {
        entries.append(Entry(key: key, versions: versions, last: key))
        self.versions += versions
    }

    /// - Returns: Whether the cursor has advanced.
    mutating func finish(_ key: [UInt8], _ own: PassCounts) -> Bool {
        guard let index = entries.lastIndex(where: { $0.key == key }) else {
            preconditionFailure("a key finishes once, after it has begun")
        }
        let entry = entries.remove(at: index)
        versions -= entry.versions
        if index == 0 {
            cursor = entry.last
            counts += own + entry.counts
        } else {
            entries[index - 1].last = entry.last
            entries[index - 1].counts += own + entry.counts
        }
        return index == 0
    }
}
