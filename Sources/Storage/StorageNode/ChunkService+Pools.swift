import ChunkStore
import Core
import Messages
import Wire

extension ChunkService {
    /// Handles `pool.probe`: reports whether this node has no fragment of an erasure profile. If
    /// the request gives an epoch at which the pool is fenced (closed to writes), an empty pool
    /// stays empty.
    func probePool(_ request: ProtoProbePoolRequest) async throws -> ProtoProbePoolReply {
        guard let profile = ErasureProfile(code: request.profile) else {
            throw WireFailure(.badRequest, "there is no erasure profile \(request.profile)")
        }
        let epoch = Epoch(rawValue: request.atEpoch)
        for partition in PartitionID.all(of: profile) where request.atEpoch > 0 {
            guard await gate.fence(partition, at: epoch, atMost: StorageNodeLimits.fenceWait) else {
                return .with { $0.status = .staleEpoch }
            }
        }
        let result = await store.onRepairThread { () throws(ChunkStoreError) in
            for partition in PartitionID.all(of: profile)
            where try !store.list(partition, after: nil, limit: 1).chunks.isEmpty {
                return false
            }
            return true
        }
        switch result {
        case .success(let isEmpty):
            return .with {
                $0.status = .done
                $0.isEmpty = isEmpty
            }
        case .failure(let error):
            let status = ChunkStatus(error)
            return .with {
                $0.status = status.status
                $0.detail = status.detail
            }
        }
    }
}
