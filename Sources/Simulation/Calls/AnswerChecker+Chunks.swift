import ChunkStore
import ClusterView
@_spi(ChunkPartition) import Core
import Messages
import StorageNode

/// What storage nodes promise by their answers: see chunk.proto.
extension AnswerChecker {
    /// Who acknowledges a chunk has it, and is one of those where readers will look for it.
    func write(
        _ request: ProtoWriteChunkRequest, to node: SimulatedNode
    ) -> ((ProtoWriteChunkReply) -> Void)? {
        guard let holder = Holder(node), let chunk = ChunkID(bytes: request.chunk) else {
            return nil
        }
        let wasStranger = isStranger(holder.id, to: chunk.partition)
        return { [self] reply in
            guard reply.status == .done else { return }
            if holder.lacks(chunk) {
                watch.failed("\(node.name) acknowledges chunk \(chunk), and lacks it")
            }
            if let slot = holder.slot(of: chunk), slot != request.fragment.slot {
                watch.failed("\(node.name) acknowledges another slot of chunk \(chunk) than it has")
            }
            if wasStranger, isStranger(holder.id, to: chunk.partition) {
                watch.failed("\(node.name) acknowledges chunk \(chunk) of others' partition")
            }
        }
    }

    func deletion(
        _ request: ProtoDeleteChunksRequest, on node: SimulatedNode
    ) -> ((ProtoDeleteChunksReply) -> Void)? {
        guard let holder = Holder(node) else { return nil }
        return { [watch] reply in
            guard reply.status == .done else { return }
            for chunk in request.chunks.compactMap({ ChunkID(bytes: $0) }) {
                let copy = holder.copy(of: chunk)
                if copy == .there || copy == .absent {
                    watch.failed("\(node.name) has deleted chunk \(chunk), and has no tombstone")
                }
            }
        }
    }

    /// A list for a move is final: by an older map the node would go on taking chunks.
    func list(
        _ request: ProtoListChunksRequest, on node: SimulatedNode
    ) -> ((ProtoListChunksReply) -> Void)? {
        guard let storage = node.process?.storage else { return nil }
        return { [watch] reply in
            let epoch = storage.map.epoch
            guard reply.status == .done, epoch.rawValue < request.atEpoch else { return }
            watch.failed("\(node.name) lists for epoch \(request.atEpoch), and is at \(epoch)")
        }
    }

    /// What is not told as failed is there, and so is what was there before, good or bad.
    func pull(
        _ request: ProtoPullChunksRequest, by node: SimulatedNode
    ) -> ((ProtoPullChunksReply) -> Void)? {
        guard let taker = Holder(node) else { return nil }
        let chunks = request.chunks.compactMap { ChunkID(bytes: $0) }
        let before = Set(Set(chunks.map(\.partition)).flatMap(taker.chunks))
        return { [self] reply in
            for chunk in chunks {
                let isPromised = reply.status == .done && !reply.failed.contains(chunk.data)
                if isPromised || before.contains(chunk), taker.lacks(chunk), isWanted(chunk) {
                    watch.failed("\(node.name) has pulled chunk \(chunk), and lacks it")
                }
            }
        }
    }

    /// The sources drop their copies on the strength of this answer: the taker has all of them.
    /// With fragments, that is true only of the source that it replaces.
    func move(
        _ request: ProtoPullPartitionRequest, to node: SimulatedNode
    ) -> ((ProtoPullPartitionReply) -> Void)? {
        guard let taker = Holder(node),
            let partition = PartitionID(rawValue: UInt16(clamping: request.partition))
        else { return nil }
        let offers = nodes.compactMap(Holder.init).filter { request.sources.contains($0.id.data) }
            .filter { partition.profile == nil || taker.replaces($0.id, in: partition) }
            .map { (source: $0, chunks: $0.chunks(of: partition)) }
        return { [self] reply in
            guard reply.status == .done, reply.unreachable.isEmpty else { return }
            for (source, chunks) in offers where source.isRunning && !source.node.hasRotted {
                for chunk in chunks
                where taker.lacks(chunk) && source.copy(of: chunk) == .there && isWanted(chunk) {
                    watch.failed(
                        "\(node.name) has pulled \(partition), and lacks chunk \(chunk) of "
                            + source.node.name)
                }
            }
        }
    }

    /// Whether no node has a tombstone of it, for certain: one is reason enough to copy nothing.
    private func isWanted(_ chunk: ChunkID) -> Bool {
        nodes.filter { $0.role == .storage }.allSatisfy {
            let copy = Holder($0)?.copy(of: chunk)
            return copy == .there || copy == .absent
        }
    }

    /// By the newest map that any storage node has.
    private func isStranger(_ node: NodeID, to partition: PartitionID) -> Bool {
        let maps = nodes.compactMap { $0.process?.storage?.map }
        return maps.max { $0.revision < $1.revision }?[partition].nodes.contains(node) == false
    }
}

/// A storage node's process, from the arrival of a request on.
private struct Holder {
    enum Copy {
        /// Good or bad.
        case there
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
        (self.node, self.storage, self.store) = (node, storage, store)
        id = process.identity.node
        formerMap = storage.map
    }

    /// Who is told to stop closes its store soon.
    var isRunning: Bool { node.isAtWork && node.process?.storage === storage }

    func copy(of chunk: ChunkID) -> Copy {
        guard isRunning else { return .unknown }
        do {
            _ = try store.open(chunk)
            return .there
        } catch {
            return switch error {
            case .corrupt: .there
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

    /// Not where it may have been dropped since, as a stray.
    func lacks(_ chunk: ChunkID) -> Bool {
        let (map, partition) = (storage.map, chunk.partition)
        return map.epoch(of: partition) == formerMap.epoch(of: partition)
            && (map[partition].nodes + map[partition].next).contains(id)
            && copy(of: chunk) == .absent
    }

    /// None where the store can't say.
    func chunks(of partition: PartitionID) -> [ChunkID] {
        guard isRunning else { return [] }
        return (try? store.list(partition, limit: .max).chunks) ?? []
    }
}
