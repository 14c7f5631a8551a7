import ChunkStore
import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Wire

/// The background job that drops *strays*: local copies of partitions that have moved to other
/// nodes.
///
/// A stray is dropped only after every current replica node has read its own copy in full. To that
/// end it is *offered*: each replica node gets a `chunk.pull` with this node among the sources. A
/// node that returns after a long time may have the only copy of a chunk, which the replica nodes
/// then fetch first. A stray fragment of an erasure-coded chunk needs confirmation only from the
/// node that has its slot (position).
struct StrayChunks: Sendable {
    let me: NodeID
    let store: ChunkStore
    /// Has the cluster map, and makes moves to this node wait for a drop in flight.
    let gate: WriteGate
    let pool: WirePool
    let clocks: any Clocks
    let logger: Logger
    /// How long to keep strays after the move, because readers may still use an older map.
    let graceMilliseconds: UInt64

    /// Runs rounds until cancelled.
    func run() async throws {
        var straySince: [PartitionID: UInt64] = [:]
        var waitingCount = 0
        var lastMapVersion: (timeline: UInt64, revision: UInt64) = (0, 0)
        while !Task.isCancelled {
            try await clocks.tick(every: StorageNodeLimits.strayPause)
            let map = gate.map
            guard map.revision > 0 else { continue }
            let now = clocks.monotonic.milliseconds
            if exchange(&lastMapVersion, with: (map.timeline, map.revision)) != (
                map.timeline, map.revision
            ) {
                let strayPartitions = map.allPartitions.filter { isStray($0, in: map) }
                straySince = Dictionary(
                    uniqueKeysWithValues: strayPartitions.map { ($0, straySince[$0] ?? now) })
            }
            guard straySince.values.contains(where: { now - $0 >= graceMilliseconds }) else {
                continue
            }
            let due = store.partitions.filter { partition in
                guard let since = straySince[partition] else { return false }
                return now - since >= graceMilliseconds
            }
            let left = await clear(due)
            if left != waitingCount { logWaiting(left) }
            waitingCount = left
        }
    }

    private func logWaiting(_ waitingCount: Int) {
        guard waitingCount > 0 else { return }
        logger.info(
            "keeping stray chunks until the replica nodes have verified their copies",
            metadata: ["partitions": "\(waitingCount)"])
    }

    /// Whether the partition belongs to other nodes and is not moving.
    private func isStray(_ partition: PartitionID, in map: ClusterState) -> Bool {
        let place = map[partition]
        let isHeld =
            Mutation.isOnForTest(.strayDropsHeld)
            ? place.nodes.first == me : place.nodes.contains(me)
        return !place.nodes.isEmpty && !isHeld && place.next.isEmpty
    }

    /// Offers the strays of the partitions, and drops those that the replica nodes have verified.
    ///
    /// All replica nodes must verify a replicated chunk, so nothing is offered while one of them is
    /// unresponsive: the others would reread everything in every round, to no effect.
    ///
    /// The round starts at a random partition. A node that cannot fetch one chunk in time also
    /// counts as unresponsive, so a fixed order would skip the same later partitions every time.
    ///
    /// - Returns: The number of partitions that still have strays here.
    func clear(_ partitions: [PartitionID]) async -> Int {
        var unresponsive = Set(gate.map.liveness.filter { $0.value.state != .up }.keys)
        var random = Randomness.system
        let first = partitions.indices.randomElement(using: &random) ?? 0
        var left = 0
        for partition in partitions[first...] + partitions[..<first]
        where await !clear(partition, &unresponsive) { left += 1 }
        return left
    }

    /// - Parameter unresponsive: The unresponsive nodes. Nodes that fail to respond are added.
    /// - Returns: Whether no chunk of the partition is left here.
    private func clear(_ partition: PartitionID, _ unresponsive: inout Set<NodeID>) async -> Bool {
        let store = self.store
        let limit = StorageNodeLimits.straysPerOffer
        var after: ChunkID?
        var isClear = true
        repeat {
            guard
                partition.profile != nil || unresponsive.isDisjoint(with: gate.map[partition].nodes)
            else { return false }
            let last = after
            let listed = await store.onRepairThread { () throws(ChunkStoreError) in
                try store.list(partition, after: last, limit: limit)
            }
            guard case .success(let (chunks, isTruncated)) = listed else { return false }
            if !chunks.isEmpty {
                // A batch that must stay does not prevent dropping the following ones.
                if await !drop(chunks, of: partition, &unresponsive) { isClear = false }
            }
            after = isTruncated ? chunks.last : nil
        } while after != nil
        return isClear
    }

    /// - Returns: Whether all of the chunks were dropped.
    private func drop(
        _ chunks: [ChunkID], of partition: PartitionID, _ unresponsive: inout Set<NodeID>
    ) async -> Bool {
        // Each replica node reads its copy, and fetches it from here if it is missing or corrupt.
        // An entry in its index would not prove that the copy is readable.
        let map = gate.map
        guard isStray(partition, in: map) else { return false }
        if partition.profile != nil {
            let confirmed = await offerFragments(chunks, to: map[partition].nodes, &unresponsive)
            guard !confirmed.isEmpty else { return false }
            return await remove(confirmed, of: partition, map) && confirmed.count == chunks.count
        }
        for replicaNode in map[partition].nodes where replicaNode != me {
            // Name the other replica nodes as sources too, because the stray may also be corrupt.
            let others = map[partition].nodes.filter { $0 != me && $0 != replicaNode }
            switch await offer(chunks, to: replicaNode, sources: [me] + others) {
            case true?: continue
            case false?: return false
            case nil:
                unresponsive.insert(replicaNode)
                return false
            }
        }
        return await remove(chunks, of: partition, map)
    }

    /// - Parameter owners: The partition's nodes, indexed by slot.
    /// - Returns: The chunks for which one of them has verified the slot that is here, or has a
    ///   tombstone (a record that the chunk was deleted).
    private func offerFragments(
        _ chunks: [ChunkID], to owners: [NodeID], _ unresponsive: inout Set<NodeID>
    ) async -> [ChunkID] {
        let lookup = await store.onRepairThread { () throws(ChunkStoreError) in
            try store.lookUp(chunks)
        }
        guard case .success(let found) = lookup else { return [] }
        var confirmed: [ChunkID] = []
        for (slot, owner) in owners.enumerated() where !unresponsive.contains(owner) {
            let offered = zip(chunks, found).filter { $1.slot == slot }.map(\.0)
            if offered.isEmpty { continue }
            let held = await FragmentPeers(pool: pool)
                .readBack(offered, on: owner, sources: [me] + owners)
            if held == nil { unresponsive.insert(owner) }
            confirmed += offered.filter { held?[$0] == .slot(slot) || held?[$0] == .tombstone }
            // The owner has another slot, so look for a node that keeps this one in its place.
            for chunk in offered where held?[chunk]?.slot ?? slot != slot {
                let others = owners.filter { $0 != owner && !unresponsive.contains($0) }
                if await isKept(chunk, slot: slot, byOneOf: others) { confirmed.append(chunk) }
            }
        }
        return confirmed
    }

    /// Whether a node holds the slot in place of its owner, and has read it back.
    private func isKept(_ chunk: ChunkID, slot: Int, byOneOf nodes: [NodeID]) async -> Bool {
        let peers = FragmentPeers(pool: pool)
        for node in nodes where await peers.probe([chunk], on: node) == [.slot(slot)] {
            return await peers.readBack([chunk], on: node, sources: [me] + nodes)?[chunk]
                == .slot(slot)
        }
        return false
    }

    /// - Parameter map: The map under which the chunks were offered.
    private func remove(
        _ chunks: [ChunkID], of partition: PartitionID, _ map: ClusterState
    ) async -> Bool {
        // Recheck under the gate's lock. Nothing may be dropped on the basis of a stale map, or
        // while a move back to this node is verifying the local copies.
        let mayDrop = gate.beginDrop(partition) {
            isStray(partition, in: $0) && $0[partition].nodes == map[partition].nodes
        }
        guard mayDrop else { return false }
        defer { gate.end(partition) }
        do {
            try await store.drop(chunks)
            logger.debug(
                "chunks of a partition that moved away were dropped",
                metadata: ["partition": "\(partition)", "count": "\(chunks.count)"])
            return true
        } catch {
            logger.warning(
                "cannot delete the stray chunks of a moved partition",
                metadata: ["partition": "\(partition)", "error": "\(error)"])
            return false
        }
    }

    /// - Returns: Whether the replica node now has a good copy or a tombstone of every chunk; `nil`
    ///   without a response.
    private func offer(
        _ chunks: [ChunkID], to replicaNode: NodeID, sources: [NodeID]
    ) async -> Bool? {
        let request = ProtoPullChunksRequest.with {
            $0.chunks = chunks.map(\.data)
            $0.sources = sources.map(\.data)
        }
        do {
            let reply = try await pool.call(
                .chunkPull, to: replicaNode, request,
                deadline: pool.now + CopyLimits.throttledDeadline,
                as: ProtoPullChunksReply.self)
            return reply.status == .done && reply.failed.isEmpty
        } catch {
            return nil
        }
    }
}
