import AdminAPI
import BackupRestore
import Core
import Foundation
import Messages
import NIOCore
import Synchronization

/// The admin API's routes for a restore. Each request is safe to repeat, so they outlast an
/// election or a restart of the gateway.
struct RestoreClient: RestoreTransport {
    private let client: SignedClient

    /// Fails at once if the gateway is unreachable or refuses the caller.
    init(_ client: SignedClient) async throws {
        let probe = adminAPI.restore.cluster.sending(bytes: [])
        try client.check(await client.send(probe), of: probe.target)
        self.client = client
    }

    func send(
        _ request: ProtoRestoreRequest, to endpoint: RestoreEndpoint
    ) async throws -> ProtoRestoreReply {
        let route =
            switch endpoint {
            case .cluster: adminAPI.restore.cluster
            case .bucket: adminAPI.restore.bucket
            case .chunks: adminAPI.restore.chunks
            }
        let (path, body): (String, [UInt8]) = (route.target, try request.serializedBytes())
        var retrying = RetryingClient(client: client, hasResponded: true)
        let received = Mutex(Data())
        _ = try await retrying.response(of: path) {
            received.withLock { $0 = Data() }
            // With a receiver there is no liveness probe, which would queue behind the uploads.
            return try await client.send(route.sending(bytes: body)) { piece in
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
