import Backup
import Core
import Foundation
import Messages
import NIOCore

/// Copies chunks from a backup to a gateway. Small ones share a request.
struct ChunkTransfer: Sendable {
    struct Item: Sendable {
        /// Its row in the batch.
        let row: Int
        /// In the backup.
        let id: Data
        /// Without the ciphertext.
        let chunk: ProtoChunkToRestore
    }

    enum Outcome: Sendable {
        case stored(ProtoRestoredChunk)
        case damaged(String)
    }

    struct Pace: Sendable {
        let requestsMax: Int
        let bytesPerSecond: Int?
    }

    private static let readsMax = 32

    let client: RestoreSession
    let pace: Pace
    let chunks: BackupChunks

    /// - Parameter receive: Called once for each item, in any order.
    func copy(
        _ items: [Item], to bucket: ProtoBucket, receive: (Item, Outcome) throws -> Void
    ) async throws {
        let start = ContinuousClock.now
        var limiter = RateLimiter()
        try await withThrowingTaskGroup(of: [(Item, Outcome)].self) { group in
            for (number, request) in Self.requests(of: items).enumerated() {
                if number >= pace.requestsMax { try await group.next()?.forEach(receive) }
                if let rate = pace.bytesPerSecond {
                    let bytes = request.reduce(0) { $0 + Double($1.chunk.plainBytes) }
                    let (cost, now) = (bytes / Double(rate), start.duration(to: .now) / .seconds(1))
                    limiter.reserve(cost, at: now, burst: cost)
                    try await Task.sleep(for: .seconds(limiter.delay(at: now)))
                }
                group.addTask { try await send(request, to: bucket) }
            }
            for try await outcomes in group { try outcomes.forEach(receive) }
        }
    }

    private static func requests(of items: [Item]) -> [[Item]] {
        var requests: [[Item]] = []
        var bytesLeft = 0
        for item in items {
            let bytes = Int(item.chunk.plainBytes)
            if bytes > bytesLeft || requests.last?.count ?? .max >= RestoreLimits.chunksMax {
                requests.append([])
                bytesLeft = Limits.chunkBytesMax
            }
            requests[requests.count - 1].append(item)
            bytesLeft -= bytes
        }
        return requests
    }

    private func send(_ items: [Item], to bucket: ProtoBucket) async throws -> [(Item, Outcome)] {
        let loaded = try await items.concurrentMap(Self.readsMax / pace.requestsMax) {
            try await load($0)
        }
        let intact = loaded.filter { $0.damage == nil }
        let stored = try await client.store(intact.map(\.chunk), in: bucket)
        return zip(intact, stored).map { ($0.item, .stored($1)) }
            + loaded.compactMap { one in one.damage.map { (one.item, .damaged($0)) } }
    }

    private struct Loaded: Sendable {
        let item: Item
        var chunk: ProtoChunkToRestore
        var damage: String?
    }

    /// A target that cannot be reached is an error, and never counts as damage.
    private func load(_ item: Item) async throws -> Loaded {
        var loaded = Loaded(item: item, chunk: item.chunk)
        do {
            if let id = ChunkID(bytes: item.id), let bytes = try await chunks.read(id) {
                loaded.chunk.ciphertext = bytes.withUnsafeReadableBytes { Data($0) }
            } else {
                loaded.damage = "a chunk was unreadable when the backup was created"
            }
        } catch let error as BackupError {
            switch error {
            case .altered(let file, let detail), .truncated(let file, let detail):
                loaded.damage = "\(file) \(detail)"
            default: throw error
            }
        }
        return loaded
    }
}
