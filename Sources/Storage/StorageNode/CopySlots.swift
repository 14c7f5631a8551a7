import Core
import Synchronization

/// A FIFO counting semaphore that limits the concurrent chunk transfers to this node. A *slot* here
/// is one permit, not a fragment's position.
///
/// The queue of waiters is bounded by the number of calls that are served at once. Last copies
/// (chunks that one more failure would make unreadable) have a pool of their own.
package final class CopySlots: Sendable {
    private struct Pool {
        let count: Int
        var taken = 0
        var waiters: [(count: Int, continuation: CheckedContinuation<Void, Never>)] = []
    }

    private let other: Mutex<Pool>
    private let lastCopy: Mutex<Pool>

    /// Kept here because, like the slots, it is shared by all of a node's pullers.
    let fragmentExchanges = FragmentExchanges()

    /// - Parameter divisor: Lowers the limits, for a process with many disks or little memory.
    package init(divisor: Int = 1) {
        other = Mutex(Pool(count: max(1, CopyLimits.copiesAtOnce / divisor)))
        lastCopy = Mutex(Pool(count: max(1, CopyLimits.lastCopySlots / divisor)))
    }

    var takenCount: Int { with(.other) { $0.taken } + with(.lastCopy) { $0.taken } }

    private func with<Value: Sendable>(
        _ kind: RepairPacer.Class, _ body: (inout Pool) -> Value
    ) -> Value {
        kind == .lastCopy ? lastCopy.withLock { body(&$0) } : other.withLock { body(&$0) }
    }

    /// Waits for `count` slots and takes them atomically. Transfers that each held some of the
    /// slots that they need could deadlock.
    ///
    /// - Parameter count: One for each source that is read concurrently; capped at the pool's size.
    func acquire(_ kind: RepairPacer.Class = .other, count: Int = 1) async {
        await withCheckedContinuation { continuation in
            let isFree = with(kind) { pool in
                let count = min(count, pool.count)
                guard pool.waiters.isEmpty, pool.taken + count <= pool.count else {
                    pool.waiters.append((count, continuation))
                    return false
                }
                pool.taken += count
                return true
            }
            if isFree { continuation.resume() }
        }
    }

    func release(_ kind: RepairPacer.Class = .other, count: Int = 1) {
        let admitted = with(kind) { pool in
            pool.taken -= min(count, pool.count)
            var admitted: [CheckedContinuation<Void, Never>] = []
            while let next = pool.waiters.first, pool.taken + next.count <= pool.count {
                pool.taken += next.count
                admitted.append(pool.waiters.removeFirst().continuation)
            }
            return admitted
        }
        for continuation in admitted { continuation.resume() }
    }
}

/// The erasure-coded chunks for which this node is exchanging fragments: it has a good fragment of
/// one position, but the map assigns it another. Before it overwrites the fragment, it makes the
/// node assigned to that position pull its own, which may cause further pulls. A second pull of
/// such a chunk here fails at once, so the chain visits no node twice, and no node relies on a
/// fragment that is about to be overwritten.
final class FragmentExchanges: Sendable {
    private let chunks = Mutex<Set<ChunkID>>([])

    func contains(_ chunk: ChunkID) -> Bool { chunks.withLock { $0.contains(chunk) } }

    /// - Returns: `false` if an exchange of this chunk is already in progress.
    func begin(_ chunk: ChunkID) -> Bool { chunks.withLock { $0.insert(chunk).inserted } }

    func end(_ chunk: ChunkID) { chunks.withLock { _ = $0.remove(chunk) } }
}
