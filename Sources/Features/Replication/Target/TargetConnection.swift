import Core
import HTTPTransport
import ObjectStore
import S3
import S3Client
import Synchronization

/// Signs and sends the requests to one target, and finds each bucket's region.
final class TargetConnection: Sendable {
    let settings: S3TargetSettings
    /// Streams that objects may borrow to send several parts at once.
    let lanes: TransferLanes
    private let transport: TargetTransport
    private let refusedClasses = Mutex<Set<String>>([])
    private let routes = Mutex<[String: S3Route]>([:])

    init(_ settings: S3TargetSettings) {
        self.settings = settings
        lanes = TransferLanes(idle: settings.streams(upTo: 4) - 1)
        transport = TargetTransport(settings)
    }

    /// Does not retry a failure.
    ///
    /// - Returns: The response, whatever its status.
    /// - Throws: ``ReplicationError/failed(_:)`` without a response, or the error of the body.
    func send(_ request: TargetRequest) async throws -> TargetResponse {
        guard let name = request.preferredClass, !refusedClasses.withLock({ $0.contains(name) })
        else { return try await sendToRegion(request) }
        var classified = request
        classified.headers.append((StorageClass.headerName, name))
        let response = try await sendToRegion(classified)
        guard response.fault?.refusesStorageClass == true else { return response }
        refusedClasses.withLock { _ = $0.insert(name) }
        return try await sendToRegion(request)
    }

    private func sendToRegion(_ request: TargetRequest) async throws -> TargetResponse {
        let route = routes.withLock { $0[request.bucket] } ?? settings.route
        let response = try await send(request, on: route)
        guard let moved = response.fault?.region.flatMap(route.moved) else { return response }
        routes.withLock {
            if $0.count >= ReplicationLimits.buckets { $0.removeAll() }
            $0[request.bucket] = moved
        }
        return try await send(request, on: moved)
    }

    private func send(_ request: TargetRequest, on route: S3Route) async throws -> TargetResponse {
        let payload =
            switch request.body {
            case .bytes(let bytes): Hex.encode(Digest.of(bytes, .sha256))
            case .stream: PayloadMode.unsignedText
            }
        return try await transport.send(request, to: route.endpoint) {
            var head = S3RequestHead(
                method: request.method, target: request.target,
                headers: S3Headers([("host", route.endpoint.authority)] + request.headers))
            SigV4Signer(
                accessKey: settings.accessKey, secret: settings.secretKey, region: route.region
            )
            .sign(&head, payload: payload, now: SystemClocks().wall)
            // Unsigned, because proxies may change them.
            head.headers.append("accept-encoding", "identity")
            head.headers.append("user-agent", "dstorage-replication")
            return head.headers
        }
    }
}

extension S3TargetSettings {
    /// Fewer under a low bandwidth limit, because stores close a request whose body is too slow.
    func streams(upTo count: Int) -> Int {
        bytesPerSecond == 0 ? count : min(count, max(1, bytesPerSecond / (64 << 10)))
    }
}
