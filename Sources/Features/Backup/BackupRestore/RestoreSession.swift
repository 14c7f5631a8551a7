import Messages

/// Carries a restore's requests to the cluster. Each is safe to repeat.
package protocol RestoreTransport: Sendable {
    func send(
        _ request: ProtoRestoreRequest, to endpoint: RestoreEndpoint
    ) async throws -> ProtoRestoreReply
}

package enum RestoreEndpoint: Sendable { case cluster, bucket, chunks }

/// The requests of one restore process.
package struct RestoreSession: Sendable {
    private let transport: any RestoreTransport
    /// A bucket takes rows only from the process that opened it last.
    private let token = UInt64.random(in: 1 ... .max)

    package init(_ transport: any RestoreTransport) { self.transport = transport }

    package func state() async throws -> ProtoRestoreReply {
        try await transport.send(ProtoRestoreRequest(), to: .cluster)
    }

    @discardableResult
    package func change(
        _ step: ProtoChangeRestore.OneOf_Step, of backup: String
    ) async throws -> ProtoRestoreReply {
        var request = ProtoRestoreRequest()
        request.change = .with { ($0.backup, $0.step) = (backup, step) }
        return try await transport.send(request, to: .cluster)
    }

    @discardableResult
    func step(
        _ step: ProtoRestoreBucket.OneOf_Step, in bucket: ProtoBucket,
        documents: [ProtoDocument] = [], consumers: [ProtoSetConsumers] = []
    ) async throws -> ProtoRestoreState {
        var request = request(for: bucket)
        request.command.step = step
        (request.documents, request.consumers) = (documents, consumers)
        return try await transport.send(request, to: .bucket).state
    }

    func store(
        _ chunks: [ProtoChunkToRestore], in bucket: ProtoBucket
    ) async throws -> [ProtoRestoredChunk] {
        var request = request(for: bucket)
        request.chunks = chunks
        let stored = try await transport.send(request, to: .chunks).chunks
        guard stored.count == chunks.count else {
            throw RestoreError("the gateway confirmed \(stored.count) of \(chunks.count) chunks")
        }
        return stored
    }

    /// Deletes a bucket whose restore is unfinished. Each step removes some of its rows.
    package func discard(_ bucket: ProtoBucket, output: any RestoreProgress.Type) async throws {
        var progress = output.init()
        while try await step(.discard(true), in: bucket).phase == .discarding {
            progress.show("deleting \(bucket.name)")
        }
        output.end()
    }

    private func request(for bucket: ProtoBucket) -> ProtoRestoreRequest {
        var request = ProtoRestoreRequest()
        request.bucketName = bucket.name
        request.command = .with { ($0.bucket, $0.token) = (bucket.id, token) }
        return request
    }
}
