import ChunkStore
import ClusterView
@_spi(ChunkPartition) import Core
import Messages
import StorageNode

/// Checks the guarantees that storage nodes give in their responses; see chunk.proto.
extension ResponseChecker {
    /// A node that acknowledges a chunk must have it, and must be one of its replica nodes.
    func write(
        _ request: ProtoWriteChunkRequest, to node: SimulatedNode
    ) -> ((ProtoWriteChunkReply) -> Void)? {
        guard let view = StorageView(node), let chunk = ChunkID(bytes: request.chunk) else {
            return nil
        }
        let wasNonReplica = isNonReplica(view.id, to: chunk.partition)
        return { [self] reply in
            guard reply.status == .done else { return }
            if view.lacks(chunk) {
                monitor.failed("\(node.name) acknowledges chunk \(chunk), and lacks it")
            }
            if let slot = view.slot(of: chunk), slot != request.fragment.slot {
                monitor.failed(
                    "\(node.name) acknowledges another slot of chunk \(chunk) than it has")
            }
            if wasNonReplica, isNonReplica(view.id, to: chunk.partition) {
                monitor.failed("\(node.name) acknowledges chunk \(chunk) of others' partition")
            }
        }
    }

    func deletion(
        _ request: ProtoDeleteChunksRequest, on node: SimulatedNode
    ) -> ((ProtoDeleteChunksReply) -> Void)? {
        guard let view = StorageView(node) else { return nil }
        return { [monitor] reply in
            guard reply.status == .done else { return }
            for chunk in request.chunks.compactMap({ ChunkID(bytes: $0) }) {
                let copy = view.copy(of: chunk)
                if copy == .present || copy == .absent {
                    monitor.failed("\(node.name) has deleted chunk \(chunk), and has no tombstone")
                }
            }
        }
    }

    /// A listing for a move must be final: with an older map, the node would still accept chunks.
    func list(
        _ request: ProtoListChunksRequest, on node: SimulatedNode
    ) -> ((ProtoListChunksReply) -> Void)? {
        guard let storage = node.process?.storage else { return nil }
        return { [monitor] reply in
            let epoch = storage.map.epoch
            guard reply.status == .done, epoch.rawValue < request.atEpoch else { return }
            monitor.failed("\(node.name) lists for epoch \(request.atEpoch), and is at \(epoch)")
        }
    }

    /// The node must have every chunk that it does not report as failed, and every copy that it had
    /// before, even a corrupt one.
    func pull(
        _ request: ProtoPullChunksRequest, by node: SimulatedNode
    ) -> ((ProtoPullChunksReply) -> Void)? {
        guard let destination = StorageView(node) else { return nil }
        let chunks = request.chunks.compactMap { ChunkID(bytes: $0) }
        let before = Set(Set(chunks.map(\.partition)).flatMap(destination.chunks))
        return { [self] reply in
            for chunk in chunks {
                let isReportedPulled = reply.status == .done && !reply.failed.contains(chunk.data)
                if isReportedPulled || before.contains(chunk), destination.lacks(chunk),
                    isWanted(chunk)
                {
                    monitor.failed("\(node.name) has pulled chunk \(chunk), and lacks it")
                }
            }
        }
    }

    /// The sources drop their copies because of this response, so the destination must have all of
    /// them. With fragments, that holds only for the source that it replaces.
    func move(
        _ request: ProtoPullPartitionRequest, to node: SimulatedNode
    ) -> ((ProtoPullPartitionReply) -> Void)? {
        guard let destination = StorageView(node),
            let partition = PartitionID(rawValue: UInt16(clamping: request.partition))
        else { return nil }
        let offers = nodes.compactMap(StorageView.init).filter {
            request.sources.contains($0.id.data)
        }
        .filter { partition.profile == nil || destination.replaces($0.id, in: partition) }
        .map { (source: $0, chunks: $0.chunks(of: partition)) }
        return { [self] reply in
            guard reply.status == .done, reply.unreachable.isEmpty else { return }
            for (source, chunks) in offers where source.isRunning && !source.node.hasCorruptChunks {
                for chunk in chunks
                where destination.lacks(chunk) && source.copy(of: chunk) == .present
                    && isWanted(chunk)
                {
                    monitor.failed(
                        "\(node.name) has pulled \(partition), and lacks chunk \(chunk) of "
                            + source.node.name)
                }
            }
        }
    }

    /// Whether it is certain that no node has a tombstone for the chunk. A single tombstone is a
    /// valid reason not to copy it.
    private func isWanted(_ chunk: ChunkID) -> Bool {
        nodes.filter { $0.role == .storage }.allSatisfy {
            let copy = StorageView($0)?.copy(of: chunk)
            return copy == .present || copy == .absent
        }
    }

    /// Whether the node is no replica node of the partition, by the newest map of any storage node.
    private func isNonReplica(_ node: NodeID, to partition: PartitionID) -> Bool {
        let maps = nodes.compactMap { $0.process?.storage?.map }
        return maps.max { $0.revision < $1.revision }?[partition].nodes.contains(node) == false
    }
}

/// A view of one storage node's process, taken when a request arrives.
private struct StorageView {
    enum Copy {
        /// Intact or corrupt.
        case present
        case deleted
        case absent
        /// The store is closed, or has failed.
        case unknown
    }

    let node: SimulatedNode
    let id: NodeID
    private let storage: StorageNode
    private let store: ChunkStore
    private let formerMap: ClusterState

    init?(_ node: SimulatedNode) {
        guard let process = node.process, let storage = process.storage,
            let store = storage.openStore
        else { return nil }
        self.node = node
        self.storage = storage
        self.store = store
        id = process.identity.node
        formerMap = storage.map
    }

    /// False during a shutdown, since the store is about to close.
    var isRunning: Bool { node.isRunning && node.process?.storage === storage }

    func copy(of chunk: ChunkID) -> Copy {
        guard isRunning else { return .unknown }
        do {
            _ = try store.open(chunk)
            return .present
        } catch {
            return switch error {
            case .corrupt: .present
            case .deleted: .deleted
            case .notFound: .absent
            default: .unknown
            }
        }
    }

    /// `nil` without a readable fragment.
    func slot(of chunk: ChunkID) -> Int? {
        isRunning && chunk.profile != nil ? (try? store.open(chunk))?.fragment?.slot : nil
    }

    func replaces(_ node: NodeID, in partition: PartitionID) -> Bool {
        zip(formerMap[partition].nodes, formerMap[partition].next).contains { $0 == (node, id) }
    }

    /// Whether the copy is missing. False if it may have been dropped as a stray since the request.
    func lacks(_ chunk: ChunkID) -> Bool {
        let map = storage.map
        let partition = chunk.partition
        return map.epoch(of: partition) == formerMap.epoch(of: partition)
            && (map[partition].nodes + map[partition].next).contains(id)
            && copy(of: chunk) == .absent
    }

    /// Empty if the store cannot be listed.
    func chunks(of partition: PartitionID) -> [ChunkID] {
        guard isRunning else { return [] }
        return (try? store.list(partition, limit: .max).chunks) ?? []
    }
}
