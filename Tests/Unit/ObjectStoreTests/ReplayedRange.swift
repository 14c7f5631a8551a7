import Catalogue
import Core
import Foundation
import Messages
import Synchronization
import Testing

@testable import ObjectStore
@testable import ObjectStoreModel

/// A real data range that can go back to an earlier state, and salvage's view of it.
final class ReplayedRange: CatalogueClient, SalvageClient {
    let losesResponses = Atomic(false)
    /// Runs once, before the next command.
    let beforeCommand = Mutex<(@Sendable () async throws -> Void)?>(nil)
    private let fixture: StoreFixture
    private let state = Mutex<(store: RangeStore?, log: [CatalogueEntry])>((nil, []))
    private let directory = FileManager.default.temporaryDirectory.path + "/range-\(UUID())"

    init(_ fixture: StoreFixture) throws {
        self.fixture = fixture
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        try restore(to: 0)
        _ = try apply(
            .with {
                ($0.id, $0.timeMs) = (Data(count: 16), fixture.clocks.wall.milliseconds)
                $0.raiseFeatureVersion.version = UInt32(FeatureVersion.integrity)
            })
    }

    deinit {
        state.withLock { $0.store?.close() }
        try? FileManager.default.removeItem(atPath: directory)
    }

    var position: Int { state.withLock { $0.log.count } }

    func restore(to position: Int) throws {
        try state.withLock { state in
            state.store?.close()
            let store = try RangeStore.open(
                path: directory + "/\(UUID())", range: RangeID(rawValue: 1))
            state = (store, Array(state.log.prefix(position)))
            if position > 0 { _ = try store.apply(state.log, note: nil) }
        }
    }

    /// Deletes the chunks of the garbage queue from all nodes.
    func collectGarbage() throws {
        let rows = try localQuery(.with { $0.listGarbage.knownRow = .max }).garbage.rows
        fixture.chunks.discard(
            rows.flatMap(\.chunks).compactMap { ChunkID(bytes: $0) }, on: fixture.nodes)
    }

    func localQuery(_ query: ProtoRangeQuery) throws -> ProtoRangeResponse {
        let store = try #require(state.withLock { $0.store })
        return try ProtoRangeResponse(serializedBytes: store.runQuery(query.serializedBytes()))
    }

    private func apply(_ command: ProtoRangeCommand) throws -> ProtoRangeResult {
        try state.withLock { state in
            let entry = CatalogueEntry(
                index: UInt64(state.log.count + 1), payload: try command.serializedBytes())
            state.log.append(entry)
            return try ProtoRangeResult(
                serializedBytes: state.store?.apply([entry], note: nil)[0] ?? [])
        }
    }

    // MARK: CatalogueClient

    func propose(
        _ command: ProtoRangeCommand, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResult {
        let result: ProtoRangeResult
        do {
            try await beforeCommand.withLock { $0.take() }?()
            result = try apply(command)
        } catch { throw .unavailable("\(error)") }
        if losesResponses.load(ordering: .relaxed) { throw .uncertain("no response") }
        return result
    }

    func query(
        _ query: ProtoRangeQuery, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResponse {
        do { return try localQuery(query) } catch { throw .unavailable("\(error)") }
    }

    func propose(
        system command: ProtoSystemCommand, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResult {
        try await fixture.catalogue.propose(system: command, deadline: deadline)
    }

    func query(
        system query: ProtoSystemQuery, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResponse {
        try await fixture.catalogue.query(system: query, deadline: deadline)
    }

    // MARK: SalvageClient

    func chunks(on node: NodeID, after: ChunkID?) -> (chunks: [ChunkID], isTruncated: Bool) {
        let all = fixture.chunks.state.withLock { $0.nodes[node]?.chunks.keys.sorted() ?? [] }
        return (all.filter { chunk in after.map { chunk > $0 } ?? true }, false)
    }

    func owners(of chunks: [ChunkID], on node: NodeID) -> [ChunkID: [UInt8]] {
        fixture.chunks.state.withLock { $0.nodes[node]?.owners ?? [:] }.filter {
            chunks.contains($0.key)
        }
    }

    func unreferenced(_ chunks: [ChunkID]) throws -> [ChunkID] {
        let query = ProtoFindUnreferenced.with {
            ($0.chunks, $0.ignoresFence) = (chunks.map(\.data), true)
        }
        return try localQuery(.with { $0.findUnreferenced = query }).unreferenced.chunks.compactMap
        {
            ChunkID(bytes: $0)
        }
    }
}
