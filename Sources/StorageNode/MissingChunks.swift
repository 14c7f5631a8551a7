import ChunkStore
import ClusterView
import Core
import Logging
import Messages

/// Copies chunks here that another holder of their partition has, and that this node lacks without
/// knowing: they could not be read when the store was opened, or their segment is gone, or the disk
/// is as it was some time ago.
///
/// The other holders are asked what they have (decision 21). What was deleted here has a tombstone
/// and stays away; a copy of what nothing names any more may be made again where there is none, and
/// the sweep removes it.
struct MissingChunks: Sendable {
    let me: NodeID
    let store: ChunkStore
    let gate: WriteGate
    let puller: ChunkPuller
    let care: StorageNode.Care
    let found: ChunkCount
    let clocks: any Clocks
    let logger: Logger

    /// Goes on until cancelled.
    func run() async throws {
        // What is missing mostly is so since the start.
        var pause = care.firstComparison
        while !Task.isCancelled {
            try await clocks.sleep(for: pause * StorageNode.Care.jitter())
            guard gate.map.revision > 0 else { continue }
            pause = try await round() ? care.comparison : care.comparison / 8
        }
    }

    /// Compares every partition that this node holds with what its other holders have.
    ///
    /// - Returns: Whether all holders answered, and all that they have is here now.
    func round() async throws -> Bool {
        var isComplete = true
        let occupied = Mutation.isOn(.emptyNotCompared) ? store.partitions : nil
        for partition in PartitionID.all {
            if occupied?.contains(partition) == false { continue }
            // What is missing would not fit, or not be kept.
            guard store.failure == nil, store.usage.freeBytes > StorageNodeLimits.freeBytesMin
            else { return false }
            let place = gate.map[partition]
            guard place.nodes.contains(me) else { continue }
            let others = place.nodes.filter { $0 != me }
            // One that moves is compared by its move, though perhaps not with this node.
            guard place.next.isEmpty, !others.isEmpty else {
                isComplete = false
                continue
            }
            for other in others where await !compare(partition, with: other, others) {
                isComplete = false
            }
            try await clocks.sleep(for: StorageNodeLimits.comparisonPause)
        }
        if isComplete { store.noteComplete() }
        return isComplete
    }

    /// - Returns: Whether it answered, and all that it has is here now.
    private func compare(
        _ partition: PartitionID, with other: NodeID, _ sources: [NodeID]
    ) async -> Bool {
        guard case .chunks(let chunks) = await puller.list(partition, on: other, epoch: 0) else {
            return false
        }
        var isComplete = true
        for start in stride(from: 0, to: chunks.count, by: StorageNodeLimits.chunksPerPull) {
            let end = min(start + StorageNodeLimits.chunksPerPull, chunks.count)
            guard let missing = await missing(of: chunks[start..<end]) else { return false }
            if !missing.isEmpty, await !copy(missing, from: sources) { isComplete = false }
        }
        return isComplete
    }

    /// - Returns: `nil` where the store can't say: it has failed, and its node's status tells why,
    ///   or has too much to do.
    private func missing(of chunks: ArraySlice<ChunkID>) async -> [ChunkID]? {
        // What is younger may be on its way here, or wait for repair.
        let youngest = clocks.wall.milliseconds - Int64(care.youth.wholeMilliseconds)
        let old = chunks.filter { Int64($0.born) * 1000 < youngest }
        let store = self.store
        let found = await store.onReadThread { () throws(ChunkStoreError) in
            var missing: [ChunkID] = []
            for chunk in old {
                if try !store.contains(chunk), try !store.isDeleted(chunk) { missing.append(chunk) }
            }
            return missing
        }
        return try? found.get()
    }

    private func copy(_ chunks: [ChunkID], from sources: [NodeID]) async -> Bool {
        let request = ProtoPullChunksRequest.with {
            $0.chunks = chunks.map(\.data)
            $0.sources = sources.map(\.data)
        }
        do {
            let reply = try await puller.pull(request)
            guard reply.status == .done, reply.failed.isEmpty else {
                logger.warning(
                    "copies missing on this node could not be repaired yet",
                    metadata: [
                        "count": "\(chunks.count)", "first": "\(chunks[0])",
                        "reason":
                            "\(reply.detail.isEmpty ? "no replica node returned them" : reply.detail)",
                    ])
                return false
            }
            found.add(chunks.count)
            logger.notice(
                "repaired copies that were missing on this node",
                metadata: ["count": "\(chunks.count)", "first": "\(chunks[0])"])
            return true
        } catch is CancellationError {
            return false
        } catch {
            logger.warning(
                "repair of copies missing on this node failed", metadata: ["error": "\(error)"])
            return false
        }
    }
}
