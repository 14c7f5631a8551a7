import Synchronization

/// Metrics on this gateway's erasure-coded reads and writes since it started.
package final class ErasureCounters: Sendable {
    package struct Values: Equatable, Sendable {
        /// Chunks written as fragments.
        package var codedChunks: UInt64 = 0
        /// Chunks written as full copies because too few storage nodes were available for their
        /// bucket's erasure code.
        package var fallbackChunks: UInt64 = 0
        /// Blocks that reads reconstructed from other fragments.
        package var reconstructedBlocks: UInt64 = 0
        /// Fetches that were abandoned for other fragments because their node was slow.
        package var hedgedReads: UInt64 = 0
        /// Fetches of copies or fragments that were repeated on the verified path. A first fetch
        /// may skip the storage node's checksums and, with `DIRECT_READS`, TLS. If its bytes are
        /// wrong or incomplete, a second fetch uses both, to tell a bad copy from damage in
        /// transit.
        package var repeatedReads: UInt64 = 0
    }

    private let state = Mutex(Values())

    package var values: Values { state.withLock { $0 } }

    func count(_ change: (inout Values) -> Void) { state.withLock { change(&$0) } }
}
