import Core
import Foundation
import Messages
import ObjectStore
import Synchronization

/// The catalogue as a dictionary: stupid and obviously right. It can refuse and be uncertain. For
/// the tests of what stands on it.
package final class ModelCatalogue: CatalogueClient {
    enum Fault: Sendable {
        case none
        case unavailable
        /// Does it, or does not, and tells nobody.
        case uncertain(applies: Bool)
        /// Did it long ago, and has forgotten.
        case forgotten
    }

    struct Upload: Sendable {
        var bucket: UInt64
        var upload: ProtoUpload
        var parts: [UInt32: ProtoPart] = [:]
        var isCompleted = false
    }

    struct State: Sendable {
        var buckets: [String: ProtoBucket] = [:]
        var bucketsMax = Int.max
        var limitDetail = "buckets"
        var fenced: Set<UInt64> = []
        var confirmed: Set<UInt64> = []
        var contents: [UInt64: ModelBucket] = [:]
        var uploads: [Data: Upload] = [:]
        var missing: [ProtoMissingCopy] = []
        var nextFault = Fault.none
        /// Happens once, before the next command is applied.
        var between: (@Sendable () async throws -> Void)?
        var queries = 0
        var commandBytesPeak = 0

        /// Of all versions.
        var bodies: [ProtoBody] {
            contents.values.flatMap { $0.keys.values.joined().compactMap(\.body) }
        }
    }

    let state = Mutex(State())

    package init() {}

    /// Somebody else's change that comes between what is read and the next command.
    func beforeNext(_ body: @escaping @Sendable () async throws -> Void) {
        state.withLock { $0.between = body }
    }

    func failNext(_ fault: Fault) { state.withLock { $0.nextFault = fault } }

    func bucket(named name: String) -> BucketInfo? {
        state.withLock { $0.buckets[name].map(BucketInfo.init) }
    }

    /// Every chunk that something names, with the nodes that are known to lack it.
    var referenced: [ChunkID] {
        state.withLock { state in
            let bodies =
                state.bodies
                + state.uploads.values.flatMap { $0.parts.values.map(\.body) }
            return bodies.flatMap { $0.chunked.chunks }.compactMap { ChunkID(bytes: $0.id) }
        }
    }

    // MARK: CatalogueClient

    package func propose(
        _ command: ProtoRangeCommand, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResult {
        await Task.yield()
        var command = command
        command.leaderTimeMs = command.timeMs
        let between = state.withLock { state in
            defer { state.between = nil }
            return state.between
        }
        do { try await between?() } catch { throw .unavailable("what came between: \(error)") }
        return try state.withLock { state throws(CatalogueClientError) in
            let bytes: [UInt8]? = try? command.serializedBytes()
            state.commandBytesPeak = max(state.commandBytesPeak, bytes?.count ?? .max)
            let fault = state.nextFault
            state.nextFault = .none
            switch fault {
            case .none: return state.apply(command)
            case .unavailable: throw .unavailable("no leader")
            case .uncertain(let applies):
                if applies { _ = state.apply(command) }
                throw .uncertain("the leader has gone")
            case .forgotten:
                _ = state.apply(command)
                return ProtoRangeResult.with { $0.failure = .commandTooOld }
            }
        }
    }

    package func query(
        _ query: ProtoRangeQuery, bucket: BucketID, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoRangeResponse {
        await Task.yield()
        return state.withLock { $0.respond(query) }
    }

    package func propose(
        system command: ProtoSystemCommand, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResult {
        await Task.yield()
        return state.withLock { state in
            var result = ProtoSystemResult()
            switch command.kind {
            case .createBucket(let creation):
                if let bucket = state.buckets[creation.name] {
                    result.failure = .bucketAlreadyExists
                    result.bucket = bucket
                    return result
                }
                guard state.buckets.count < state.bucketsMax else {
                    result.failure = .tooMany
                    result.detail = state.limitDetail
                    return result
                }
                let bucket = ProtoBucket.with {
                    $0.id = creation.id
                    $0.name = creation.name
                    $0.owner = creation.owner
                    $0.createdMs = command.timeMs
                }
                state.buckets[creation.name] = bucket
                result.bucket = bucket
            case .deleteBucket(let removal):
                guard let bucket = state.buckets.values.first(where: { $0.id == removal.id })
                else {
                    result.failure = .noSuchBucket
                    return result
                }
                precondition(state.fenced.contains(removal.id), "fenced first")
                state.buckets[bucket.name] = nil
            default: result.failure = .invalidCommand
            }
            return result
        }
    }

    package func query(
        system query: ProtoSystemQuery, deadline: MonotonicTime
    ) async throws(CatalogueClientError) -> ProtoSystemResponse {
        await Task.yield()
        return state.withLock { state in
            var response = ProtoSystemResponse()
            switch query.kind {
            case .getBucket(let query):
                guard let bucket = state.buckets[query.name] else {
                    response.failure = .noSuchBucket
                    return response
                }
                response.bucket = bucket
            case .listBuckets(let query):
                let all = state.buckets.values.filter {
                    $0.name > query.after && $0.name.hasPrefix(query.prefix)
                        && ["", UserName.user(ofOwner: $0.owner)].contains(query.owner)
                }.sorted { $0.name < $1.name }
                let limit = min(Int(query.limit), ObjectStoreLimits.pageEntriesMax)
                response.buckets.buckets = Array(all.prefix(limit))
                response.buckets.isTruncated = all.count > limit
            case .listAccessKeyUses: break
            default: response.failure = .invalidCommand
            }
            return response
        }
    }
}
