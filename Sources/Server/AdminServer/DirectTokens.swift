import ClusterClient
import ClusterView
import Core
import Logging
import NIOCore
import Synchronization
import Wire

/// Manages join tokens directly on the coordinators, for an operator with `CLUSTER_SECRET`. If
/// gateways join by tokens, no gateway exists yet that could create the first one.
///
/// To the coordinators it looks like a gateway that never registers, and disconnects after the
/// response.
package struct DirectTokens: Sendable {
    /// No coordinator of a cluster was found in time. The operator must correct the secret or the
    /// addresses, or wait until the cluster has formed.
    package struct NoCluster: Error, CustomStringConvertible {
        package let description: String
    }

    private final class DiscoveryState: Sendable {
        let cluster = Mutex<ClusterID?>(nil)
        let reason = Mutex("no coordinator has answered yet")
    }

    private let pool: WirePool
    private let addresses: AddressBook
    private let discovery: DiscoveryState
    private let seeds: [String]
    private let clocks: any Clocks
    private let logger: Logger

    /// - Parameters:
    ///   - secrets: CLUSTER_SECRET: one, or two while one replaces the other.
    ///   - seeds: Addresses of coordinators; one that answers is enough.
    /// - Throws: `TrustError`.
    package init(
        secrets: [[UInt8]], seeds: [String], group: any EventLoopGroup, clocks: any Clocks,
        logger: Logger
    ) throws {
        var random = SystemRandomNumberGenerator()
        let identity = PeerIdentity(node: NodeID.random(using: &random), role: .gateway)
        let addresses = AddressBook()
        let discovery = DiscoveryState()
        pool = WirePool(
            WirePool.Configuration(
                certificates: try NodeCertificates(
                    identity: identity, secrets: secrets, clocks: clocks),
                group: group, logger: logger, cluster: { discovery.cluster.withLock { $0 } },
                addressOf: { addresses.address(of: $0) }))
        self.addresses = addresses
        self.discovery = discovery
        self.seeds = seeds
        self.clocks = clocks
        self.logger = logger
    }

    /// Runs `body` once, and closes all connections after it.
    ///
    /// - Throws: ``NoCluster``, and the errors of `body`, which are `S3Error`s as in the admin API.
    package func run<Output: Sendable>(
        _ body: @escaping @Sendable (AdminTokens) async throws -> Output
    ) async throws -> Output {
        let result: Result<Output, any Error>
        do { result = .success(try await connectAndRun(body)) } catch { result = .failure(error) }
        await pool.shutdown()
        return try result.get()
    }

    private func connectAndRun<Output: Sendable>(
        _ body: @escaping @Sendable (AdminTokens) async throws -> Output
    ) async throws -> Output {
        let cluster = try await findCluster()
        discovery.cluster.withLock { $0 = cluster }
        let follower = ClusterFollower(
            pool: pool, addresses: addresses, clocks: clocks, logger: logger,
            seeds: { [seeds] in seeds })
        let tokens = AdminTokens(
            catalogue: AdminCatalogue(
                catalogue: RemoteCatalogueClient(follower: follower, clocks: clocks), clocks: clocks
            ),
            clocks: clocks, logger: logger, fingerprint: { pool.authorityFingerprint })
        return try await withThrowingTaskGroup(of: Output?.self) { group in
            group.addTask {
                await follower.run()
                return nil
            }
            group.addTask { try await body(tokens) }
            defer { group.cancelAll() }
            while let output = try await group.next() {
                if let output { return output }
            }
            throw CancellationError()
        }
    }

    private func findCluster() async throws -> ClusterID {
        let finder = ClusterFinder(
            pool: pool, addresses: addresses, clocks: clocks, logger: logger,
            seeds: { [seeds] in seeds },
            onWaiting: { [discovery] reason in discovery.reason.withLock { $0 = reason.text } })
        let clocks = clocks
        let found: ClusterID? = try await withThrowingTaskGroup(of: ClusterID?.self) { group in
            group.addTask { try await finder.findCluster() }
            group.addTask {
                try await clocks.sleep(for: AdminLimits.directFindTimeout)
                return nil
            }
            defer { group.cancelAll() }
            return try await group.next() ?? nil
        }
        guard let found else { throw NoCluster(description: discovery.reason.withLock { $0 }) }
        return found
    }
}
