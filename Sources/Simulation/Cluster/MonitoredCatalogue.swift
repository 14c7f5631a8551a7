import Core
import Messages
import ObjectStore

/// Wraps a gateway's catalogue client to check that every committed chunk has its write quorum. It
/// can also drop commits, to leave orphaned fragments.
struct MonitoredCatalogue: CatalogueClient {
    private let wrapped: any CatalogueClient
    private let monitor: ClusterMonitor

    init(_ wrapped: any CatalogueClient, _ monitor: ClusterMonitor) {
        self.wrapped = wrapped
        self.monitor = monitor
    }

    func propose(
        _ command: ProtoRangeCommand, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResult {
        let chunks = Self.chunks(of: command)
        for chunk in chunks { monitor.checkWriteQuorum(chunk) }
        if monitor.fragments.dropsCommits {
            monitor.fragments.orphans.formUnion(chunks.filter { $0.profile != nil })
            throw .uncertain("the simulation has dropped the command")
        }
        let result: ProtoRangeResult
        do {
            result = try await wrapped.propose(command, bucket: bucket, deadline: deadline)
        } catch {
            if case .uncertain = error {
                monitor.uncertainCommands[bucket, default: []].append(
                    .with { ($0.id, $0.timeMs) = (command.id, command.timeMs) })
            }
            throw error
        }
        if case .swapChunk(let swap) = command.kind, result.failure == .none,
            let old = ChunkID(bytes: swap.oldChunk), let new = chunks.first
        {
            monitor.fragments.swapped(old, for: new)
        }
        return result
    }

    private static func chunks(of command: ProtoRangeCommand) -> [ChunkID] {
        let body: ProtoBody
        switch command.kind {
        case .putObject(let put): body = put.body
        case .importVersion(let version): body = version.body
        case .storeReplica(let replica): body = replica.version.body
        case .commitCopy(let copy): body = copy.step.body
        case .putPart(let put): body = put.part.body
        case .swapChunk(let swap): return [ChunkID(bytes: swap.newChunk)].compactMap { $0 }
        default: return []
        }
        guard case .chunked(let chunked) = body.kind else { return [] }
        return chunked.chunks.compactMap { ChunkID(bytes: $0.id) }
    }

    func query(
        _ query: ProtoRangeQuery, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResponse {
        try await wrapped.query(query, bucket: bucket, deadline: deadline)
    }

    func propose(
        system command: ProtoSystemCommand, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResult {
        try await wrapped.propose(system: command, deadline: deadline)
    }

    func query(
        system query: ProtoSystemQuery, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResponse {
        try await wrapped.query(system: query, deadline: deadline)
    }
}
