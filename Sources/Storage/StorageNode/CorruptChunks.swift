import ChunkStore
import ClusterView
import Core
import Logging
import Messages
import Placement

/// The background job that replaces corrupt local copies with good ones from the other replica
/// nodes, whether a client's read, a repair or the scrub (the periodic verification of all copies)
/// found them. The list of corrupt copies survives restarts.
///
/// If no node can replace a copy, the job requests a census (the coordinators' check of all
/// referenced chunks), which takes over reporting it. The copy is still retried occasionally.
struct CorruptChunks: Sendable {
    enum Outcome {
        /// A good copy is here now, or this node no longer needs one.
        case replaced
        /// Every other replica node has responded, and none has a good copy, or too few have good
        /// fragments to reconstruct this one.
        case irreparable
        /// A node is unreachable, the partition is moving or the store refused the copy. Retry
        /// later.
        case postponed
    }

    let me: NodeID
    let store: ChunkStore
    /// Used here only for `gate.map`, this node's copy of the cluster map.
    let gate: WriteGate
    let puller: ChunkPuller
    let census: CensusRequests
    let clocks: any Clocks
    let logger: Logger

    /// Loads the list of corrupt copies that the previous process saved, 16 bytes per chunk id,
    /// into `store`.
    static func load(into store: ChunkStore, from files: NodeFiles) async throws {
        try await files.run {
            let bytes = files.corrupt.read() ?? []
            files.listsNoCorruptChunks.store(bytes.isEmpty, ordering: .relaxed)
            try store.markCorrupt(
                stride(from: 0, to: bytes.count - 15, by: 16).compactMap {
                    ChunkID(bytes: bytes[$0..<$0 + 16])
                })
        }
    }

    /// Writes the list of corrupt copies if it has changed.
    static func save(from store: ChunkStore, to files: NodeFiles) async throws {
        let bytes = store.corruptChunks.flatMap(\.bytes)
        if bytes.isEmpty, files.listsNoCorruptChunks.load(ordering: .relaxed) { return }
        try await files.run {
            files.listsNoCorruptChunks.store(false, ordering: .relaxed)
            if bytes != files.corrupt.read() ?? [] { try files.corrupt.write(bytes) }
            files.listsNoCorruptChunks.store(bytes.isEmpty, ordering: .relaxed)
        }
    }

    /// Runs rounds until cancelled.
    func run() async throws {
        // Irreparable copies for which a census was requested, and which this node still reports as
        // a problem until the census has had time to start.
        var handedOver: [ChunkID] = []
        for round in 1... {
            try await clocks.tick(every: StorageNodeLimits.corruptPause)
            if census.isSettled {
                store.markIrreparable(handedOver)
                handedOver = []
            }
            let known = store.irreparableChunks.union(handedOver)
            let isRetry = round % StorageNodeLimits.irreparableRetryRounds == 0
            var found: [ChunkID] = []
            for chunk in store.corruptChunks where isRetry || !known.contains(chunk) {
                try Task.checkCancellation()
                if await replace(chunk) == .irreparable, !known.contains(chunk) {
                    found.append(chunk)
                }
            }
            // Cancellation makes a copy look as if no node had it.
            try Task.checkCancellation()
            guard let first = found.first else { continue }
            logger.error(
                "corrupt copies on this node have no good copy on another node",
                metadata: ["count": "\(found.count)", "first": "\(first)"])
            census.request()
            handedOver = Array((handedOver + found).suffix(ChunkStoreLimits.corruptCountMax))
        }
    }

    func replace(_ chunk: ChunkID) async -> Outcome {
        let place = gate.map.place(of: chunk)
        // A move verifies the partition's copies anyway, and may take the partition off this node.
        guard !place.nodes.isEmpty, place.next.isEmpty else { return .postponed }
        guard place.nodes.contains(me) else { return .replaced }
        let sourcesMax = Mutation.isOnForTest(.corruptAsksFirstReplica) ? 1 : place.nodes.count
        let sources = place.nodes.prefix(sourcesMax).filter { $0 != me }
        switch await puller.repair([chunk: sources])[chunk] {
        case .settled, .present: return .replaced
        case .failed, .partial: return .irreparable
        case .unreachable, .refused, nil: return .postponed
        }
    }
}
