import CSQLite

/// An in-process replacement for the locks on a write-ahead log's shared memory. No other process
/// uses a simulation's files, and a system call for each lock is a large part of a read's cost.
///
/// See "xShmLock" in SQLite's documentation of VFS methods: slots are held by many connections
/// shared or by one alone.
struct SharedMemoryLocks {
    private struct Slot {
        var shared: [Int] = []
        var exclusive: Int?

        var isFree: Bool { shared.isEmpty && exclusive == nil }
    }

    private var slots = [Slot](repeating: Slot(), count: Int(SQLITE_SHM_NLOCK))

    var isFree: Bool { slots.allSatisfy(\.isFree) }

    /// - Parameter handle: The connection.
    /// - Returns: A result code of SQLite.
    mutating func change(_ range: Range<Int>, flags: Int32, by handle: Int) -> Int32 {
        guard slots.indices.contains(range.lowerBound), range.upperBound <= slots.count else {
            return SQLITE_MISUSE
        }
        if flags & SQLITE_SHM_UNLOCK != 0 {
            for number in range { release(number, handle) }
            return SQLITE_OK
        }
        let isShared = flags & SQLITE_SHM_SHARED != 0
        let isFree = slots[range].allSatisfy { slot in
            (slot.exclusive == nil || slot.exclusive == handle)
                && (isShared || slot.shared.allSatisfy { $0 == handle })
        }
        guard isFree else { return SQLITE_BUSY }
        for number in range {
            if isShared {
                slots[number].shared.append(handle)
            } else {
                slots[number].exclusive = handle
            }
        }
        return SQLITE_OK
    }

    /// Releases all locks of a connection that closes.
    mutating func release(_ handle: Int) { for number in slots.indices { release(number, handle) } }

    private mutating func release(_ number: Int, _ handle: Int) {
        slots[number].shared.removeAll { $0 == handle }
        if slots[number].exclusive == handle { slots[number].exclusive = nil }
    }
}
