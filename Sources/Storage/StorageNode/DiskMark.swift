import ChunkStore
import Core
import Synchronization

/// Detects a disk that was rolled back, for example by restoring a volume snapshot.
///
/// The disk mark is a durable counter that rises as the node stores chunks. Heartbeats report it,
/// and the cluster remembers the highest value, so a disk with a lower one is an older copy. Only
/// synced values are reported, so a power cut cannot look like a rollback.
final class DiskMark: Sendable {
    private struct State {
        /// The mark that is durable on this disk.
        var synced: UInt64 = 0
        /// The highest mark that the cluster remembers. `nil` before the first heartbeat response;
        /// until then the mark must not rise.
        var clusterMark: UInt64?
        /// The ``clusterMark`` for which a rollback was last recorded in the store.
        var recorded: UInt64 = 0
        /// The store's count of written chunks that `synced` covers; `nil` after a reopening.
        var written: UInt64? = 0
    }

    private let files: NodeFiles
    private let state = Mutex(State())

    init(_ files: NodeFiles) { self.files = files }

    var value: UInt64 { state.withLock { $0.synced } }

    /// A missing or corrupt file counts as 0.
    func load() async throws {
        let value = try await files.run { [files] () -> UInt64 in
            guard let bytes = files.diskMark.read(), bytes.count == 8 else { return 0 }
            // The last process may have been killed between its rename and its sync.
            try DurableFile.syncDirectory(files.directory + "/chunks")
            return bytes.reduce(0) { $0 << 8 | UInt64($1) }
        }
        state.withLock { $0.synced = value }
    }

    /// Makes the next `advance` rewrite the file, which may have been deleted with the store's
    /// files.
    func noteReopened() { state.withLock { $0.written = nil } }

    /// Records the mark that the cluster remembers for this node, from a heartbeat's response.
    func noteReply(_ clusterMark: UInt64) {
        state.withLock { $0.clusterMark = max($0.clusterMark ?? 0, clusterMark) }
    }

    /// If the disk is an older copy, records in `store` that copies may be lost (*damage*), which
    /// starts a repair.
    ///
    /// - Returns: Whether this call detected a new rollback.
    func detectRollback(in store: ChunkStore) async -> Bool {
        let clusterMark = state.withLock { state in
            state.clusterMark.flatMap { $0 > max(state.synced, state.recorded) ? $0 : nil }
        }
        guard let clusterMark else { return false }
        await store.recordDamage("the disk is an older copy")
        state.withLock { $0.recorded = clusterMark }
        return true
    }

    /// Raises the mark if chunks were stored. After a rollback, raises it past the cluster's value,
    /// but only once the record of the damage is durable, so that a restart still repairs it.
    ///
    /// - Returns: Whether it rose.
    @discardableResult
    func advance(with store: ChunkStore) async throws -> Bool {
        let written = store.counters.chunksWritten
        if state.withLock({ $0.written == written && $0.clusterMark ?? 0 <= $0.synced }) {
            return false
        }
        return try await files.run { [self] in
            let now = state.withLock { $0 }
            let written = store.counters.chunksWritten
            guard let clusterMark = now.clusterMark else { return false }
            if clusterMark > now.synced {
                guard now.recorded >= clusterMark, store.damage?.isDurable != false else {
                    return false
                }
            } else if written == now.written {
                return false
            }
            let next = min(max(clusterMark, now.synced), .max - 1) + 1
            try files.diskMark.write(next.bigEndianBytes)
            state.withLock {
                $0.synced = next
                $0.written = written
            }
            return true
        }
    }
}
