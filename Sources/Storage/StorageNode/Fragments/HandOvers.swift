import Core
import Synchronization

/// The chunks for which this node is replacing a good fragment of another slot with that of its
/// own. It first makes the other slot's owner pull, which may cause further pulls. A second pull of
/// such a chunk here fails at once, so the chain visits no node twice, and no node relies on a
/// fragment that is about to be overwritten.
final class HandOvers: Sendable {
    private let chunks = Mutex<Set<ChunkID>>([])

    func contains(_ chunk: ChunkID) -> Bool { chunks.withLock { $0.contains(chunk) } }

    /// - Returns: `false` if an exchange of this chunk is already in progress.
    func begin(_ chunk: ChunkID) -> Bool { chunks.withLock { $0.insert(chunk).inserted } }

    func end(_ chunk: ChunkID) { chunks.withLock { _ = $0.remove(chunk) } }
}
