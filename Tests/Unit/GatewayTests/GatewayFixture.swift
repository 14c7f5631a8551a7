import AdminAPI
import ClusterClient
import ClusterView
import Core
import Glibc
import Logging
import NIOCore
import NIOPosix
import NodeSettings
import ObjectStore
import Placement
import S3
import Synchronization
import Wire

@testable import AdminServer
@testable import Access
@testable import HTTPServer
@testable import Gateway
@testable import ObjectStoreModel

/// A gateway on a real port, with models behind its doors.
final class GatewayFixture: Sendable {
    static let rootKey = (
        id: "ROOTKEYROOTKEYROOTK1", secret: "root/secret+root/secret+root/secret+root"
    )

    let port: Int
    let chunks = MemoryChunks()
    let catalogue = ModelCatalogue()
    let errors = ErrorLog()
    let keys: AccessKeys
    let access: AccessStore
    private let listener: PortListener
    let service: HTTPService
    private let runner: Task<Void, Never>
    let signer = SigV4Signer(
        accessKey: rootKey.id, secret: rootKey.secret, region: "eu-test-1")

    /// Runs `body` against a gateway of its own.
    static func with(
        region: String? = "eu-test-1", domain: String = "", inFlightMax: Int = 64,
        keepAliveInterval: Duration = GatewayLimits.keepAliveInterval,
        _ body: (GatewayFixture) async throws -> Void
    ) async throws {
        var settings = NodeSettings()
        settings[.s3.region] = region
        settings[.s3.domain] = domain
        var configuration = GatewayContext.Configuration(settings)
        (configuration.requestsInFlightMax, configuration.keepAliveInterval) = (
            inFlightMax, keepAliveInterval
        )
        let fixture = try await GatewayFixture(configuration)
        do { try await body(fixture) } catch {
            await fixture.stop()
            throw error
        }
        await fixture.stop()
    }

    private init(_ configuration: GatewayContext.Configuration) async throws {
        let clocks = SystemClocks()
        let logger = Logger(label: "test", factory: { [errors] _ in errors })
        let objects = ObjectService(
            cluster: StaticCluster(catalogue), catalogue: catalogue, chunks: chunks,
            keys: KeyRing(current: [UInt8](repeating: 7, count: 32)), clocks: clocks)
        keys = AccessKeys(
            root: Self.rootKey,
            secretEncryptionKeys: {
                AccessKeyEncryption.keys(of: [[UInt8](repeating: 9, count: 32)])
            })
        access = AccessStore(
            catalogue: catalogue, clocks: clocks, logger: logger, waitUntil: { _ in false },
            barrier: { _ in })
        var admin = AdminRouter([
            AdminKeys(
                catalogue: AdminCatalogue(catalogue: catalogue, clocks: clocks), keys: keys,
                clocks: clocks, logger: logger,
                cluster: { ClusterState() }, barrier: { _ in })
        ])
        admin.on(adminAPI.cluster.status) { _ in
            StatusReport.make([], state: .init(), isFresh: true)
        }
        // The hold's routes stand for an operation that fails inside the gateway.
        admin.on(adminAPI.hold.show) { _ in throw IOError(errnoCode: EIO, reason: "write") }
        admin.on(adminAPI.hold.release) { _ in throw CatalogueClientError.unavailable("no leader") }
        let fresh = FreshFlag()
        let gate = AccessGate(
            authenticator: Authenticator(keys: keys, region: configuration.region, clocks: clocks),
            access: access, isFresh: { fresh.value.load(ordering: .relaxed) })
        let context = GatewayContext(
            configuration: configuration, objects: objects, gate: gate, logger: logger,
            clocks: clocks)
        let application = RequestRouter(
            s3: S3Handler(context: context), admin: admin, iam: nil,
            identityProviders: .init(clocks: clocks, logger: logger) { [] },
            recorder: RequestRecorder(context: context, metrics: RequestMetrics()))
        self.fresh = fresh
        let service = HTTPService(
            endpoints: NodeEndpoints(
                health: { .ok }, readiness: { .problem("no leader") },
                metrics: { "dst_up 1\n" }),
            application: application, logger: logger, clocks: clocks)
        self.service = service
        var listening = PortListener.Configuration(
            address: "127.0.0.1:0", group: MultiThreadedEventLoopGroup.singleton, logger: logger)
        listening.http = service.initializer
        listener = try await PortListener.bind(listening)
        port = listener.port
        runner = Task { await objects.run() }
    }

    private let fresh: FreshFlag

    func setFresh(_ isFresh: Bool) { fresh.value.store(isFresh, ordering: .relaxed) }

    private func stop() async {
        runner.cancel()
        await service.shutdown(atMost: .seconds(1))
        await listener.close()
    }

    // MARK: Requests

    /// The bytes of a signed request.
    func request(
        _ method: String, _ target: String, _ headers: [(String, String)] = [],
        body: [UInt8] = [], payload: String? = nil, host: String = "localhost",
        signer: SigV4Signer? = nil
    ) -> [UInt8] {
        var head = S3RequestHead(
            method: method, target: target, headers: S3Headers([("host", host)] + headers))
        let hash = payload ?? Hex.encode(Digest.of(body, .sha256))
        (signer ?? self.signer).sign(&head, payload: hash, now: SystemClocks().wall)
        return Self.bytes(head, body: body)
    }

    static func bytes(_ head: S3RequestHead, body: [UInt8] = []) -> [UInt8] {
        let query = head.query.isEmpty ? "" : "?\(head.query)"
        var text = "\(head.method) \(head.path)\(query) HTTP/1.1\r\n"
        for field in head.headers { text += "\(field.name): \(field.value)\r\n" }
        if !head.headers.has("content-length"), !body.isEmpty || head.method == "PUT" {
            text += "content-length: \(body.count)\r\n"
        }
        return Array((text + "\r\n").utf8) + body
    }

    /// One signed request on a connection of its own.
    func send(
        _ method: String, _ target: String, _ headers: [(String, String)] = [],
        body: [UInt8] = [], payload: String? = nil, host: String = "localhost",
        signer: SigV4Signer? = nil
    ) async throws -> RawConnection.Response {
        let connection = try await RawConnection.open(port)
        try await connection.send(
            request(
                method, target, headers, body: body, payload: payload, host: host,
                signer: signer))
        return try await connection.response(to: method)
    }
}

struct TimedOut: Error {}

/// Keeps what is logged at the level `error`.
struct ErrorLog: LogHandler {
    private final class Lines: Sendable { let all = Mutex<[String]>([]) }

    private let stored = Lines()
    var logLevel = Logger.Level.error
    var metadata: Logger.Metadata = [:]
    var lines: [String] { stored.all.withLock { $0 } }

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        stored.all.withLock { $0.append("\(event.message) \(event.metadata ?? [:])") }
    }
}

/// Waits until it is so.
func eventually(_ isSo: () -> Bool) async throws {
    let end = ContinuousClock.now + .seconds(20)
    while !isSo() {
        guard ContinuousClock.now < end else { throw TimedOut() }
        try await Task.sleep(for: .milliseconds(5))
    }
}

final class FreshFlag: Sendable {
    let value = Atomic<Bool>(true)
}

/// Three nodes that hold everything; buckets as the catalogue has them.
private final class StaticCluster: ClusterStateClient {
    let snapshot: ClusterSnapshot
    private let catalogue: ModelCatalogue

    init(_ catalogue: ModelCatalogue) {
        self.catalogue = catalogue
        let nodes = (1...3).map { NodeID(high: 1, low: $0) }
        snapshot = ClusterSnapshot(
            epoch: Epoch(rawValue: 1), replicationFactor: 3,
            partitions: PartitionID.all.map { _ in PartitionPlace(nodes: nodes) },
            health: Dictionary(
                uniqueKeysWithValues: nodes.map {
                    ($0, ClusterSnapshot.Health(state: .up, acceptsWrites: true))
                }))
    }

    func bucket(named name: String) -> BucketInfo? { catalogue.bucket(named: name) }
}
