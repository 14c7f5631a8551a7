import AdminAPI
import Core
import Foundation
import Messages
import NIOCore
import Synchronization

/// The admin API's routes for a restore. Each request is safe to repeat, so they outlast an
/// election or a restart of the gateway.
struct RestoreClient: Sendable {
    private let client: SignedClient
    /// A bucket takes rows only from the process that opened it last.
    private let token = UInt64.random(in: 1 ... .max)

    /// Fails at once if the gateway is unreachable or refuses the caller.
    init(_ client: SignedClient) async throws {
        try await client.sendToNewRoute("POST", AdminPaths.restoreCluster)
        self.client = client
    }

    func state() async throws -> ProtoRestoreReply {
        try await send(ProtoRestoreRequest(), to: AdminPaths.restoreCluster)
    }

    @discardableResult
    func change(
        _ step: ProtoChangeRestore.OneOf_Step, of backup: String
    ) async throws -> ProtoRestoreReply {
        var request = ProtoRestoreRequest()
        request.change = .with { ($0.backup, $0.step) = (backup, step) }
        return try await send(request, to: AdminPaths.restoreCluster)
    }

    @discardableResult
    func step(
        _ step: ProtoRestoreBucket.OneOf_Step, in bucket: ProtoBucket,
        documents: [ProtoDocument] = [], consumers: [ProtoSetConsumers] = []
    ) async throws -> ProtoRestoreState {
        var request = request(for: bucket)
        request.command.step = step
        (request.documents, request.consumers) = (documents, consumers)
        return try await send(request, to: AdminPaths.restoreBucket).state
    }

    func store(
        _ chunks: [ProtoChunkToRestore], in bucket: ProtoBucket
    ) async throws -> [ProtoRestoredChunk] {
        var request = request(for: bucket)
        request.chunks = chunks
        let stored = try await send(request, to: AdminPaths.restoreChunks).chunks
        guard stored.count == chunks.count else {
            throw CommandFailure("the gateway confirmed \(stored.count) of \(chunks.count) chunks")
        }
        return stored
    }

    /// Deletes a bucket whose restore is unfinished. Each step removes some of its rows.
    func discard(_ bucket: ProtoBucket) async throws {
        var progress = ProgressLine()
        while try await step(.discard(true), in: bucket).phase == .discarding {
            progress.show("deleting \(bucket.name)")
        }
        Terminal.endProgress()
    }

    private func request(for bucket: ProtoBucket) -> ProtoRestoreRequest {
        var request = ProtoRestoreRequest()
        request.bucketName = bucket.name
        request.command = .with { ($0.bucket, $0.token) = (bucket.id, token) }
        return request
    }

    private func send(
        _ request: ProtoRestoreRequest, to path: String
    ) async throws -> ProtoRestoreReply {
        let body: [UInt8] = try request.serializedBytes()
        var retrying = RetryingClient(client: client, hasResponded: true)
        let received = Mutex(Data())
        _ = try await retrying.response(of: path) {
            received.withLock { $0 = Data() }
            // With a receiver there is no liveness probe, which would queue behind the uploads.
            return try await client.send("POST", path, body: body) { piece in
                try received.withLock {
                    $0.append(contentsOf: piece.readableBytesView)
                    guard $0.count <= EndpointConnection.responseBytesMax else {
                        throw CommandFailure("\(client.endpoint)\(path): the response is too large")
                    }
                }
            }
        }
        return try ProtoRestoreReply(serializedBytes: received.withLock { $0 })
    }
}
