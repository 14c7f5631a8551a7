import Core
import Synchronization

/// A cache of the chunks of moving partitions that ``ChunkPuller`` has recently written or
/// verified. When a move's pull is repeated, it rereads only the chunks that are not in the cache.
///
/// There are two generations. The older is discarded when the younger is full or has expired.
/// Expiry is checked only during a call, so an entry can be in the younger for almost twice
/// ``StorageNodeLimits/readBackMilliseconds``, and then in the older for that time once more.
/// Forgetting an entry is safe and only costs a read.
final class ReadBackChunks: Sendable {
    private struct State {
        var young: Set<ChunkID> = []
        var old: Set<ChunkID> = []
        var since: MonotonicTime
    }

    private let clocks: any Clocks
    private let state: Mutex<State>

    init(clocks: any Clocks) {
        self.clocks = clocks
        state = Mutex(State(since: clocks.monotonic))
    }

    func insert(_ chunk: ChunkID) {
        state.withLock { state in
            rotateIfDue(&state)
            state.young.insert(chunk)
        }
    }

    func remove(_ chunk: ChunkID) {
        state.withLock { state in
            state.young.remove(chunk)
            state.old.remove(chunk)
        }
    }

    /// - Returns: `true` only if the chunk was written or verified less than 15 minutes ago (three
    ///   times ``StorageNodeLimits/readBackMilliseconds``).
    func contains(_ chunk: ChunkID) -> Bool {
        state.withLock { state in
            rotateIfDue(&state)
            return state.young.contains(chunk) || state.old.contains(chunk)
        }
    }

    private func rotateIfDue(_ state: inout State) {
        let now = clocks.monotonic
        let age = now.milliseconds - state.since.milliseconds
        let isOld = age >= StorageNodeLimits.readBackMilliseconds
        guard isOld || state.young.count >= StorageNodeLimits.readBackCountMax else { return }
        // After so long without a call, the younger generation has expired too.
        let isVeryOld = age >= 2 * StorageNodeLimits.readBackMilliseconds
        state.old = isVeryOld ? [] : state.young
        state.young = []
        state.since = now
    }
}
