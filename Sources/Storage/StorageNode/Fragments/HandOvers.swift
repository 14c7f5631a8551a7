import Core
import Synchronization

/// The chunks of which this node is exchanging a good fragment for that of its own slot. A further
/// pull of such a chunk fails at once, so a chain of hand-overs visits no node twice, and no node
/// relies on a fragment that is about to be overwritten.
final class HandOvers: Sendable {
    private let chunks = Mutex<Set<ChunkID>>([])

    func contains(_ chunk: ChunkID) -> Bool { chunks.withLock { $0.contains(chunk) } }

    /// - Returns: `false` if one is in progress already.
    func begin(_ chunk: ChunkID) -> Bool { chunks.withLock { $0.insert(chunk).inserted } }

    func end(_ chunk: ChunkID) { chunks.withLock { _ = $0.remove(chunk) } }
}
