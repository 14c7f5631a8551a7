import AdminAPI
import AdminServer
import ArgumentParser
import Core
import Discovery
import Foundation
import Logging
import NIOPosix
import NodeAssembly
import NodeConfiguration
import S3
import Wire

/// Creates, lists and revokes join tokens for `dstnode token`, through a gateway or directly at the
/// coordinators.
enum JoinTokenClient: Sendable {
    /// Uses a gateway's admin API.
    case gateway(SignedClient)
    /// Authenticates with CLUSTER_SECRET. Used if the environment has a coordinator's settings and
    /// no gateway is named.
    case coordinators(DirectTokens)

    init(_ options: ClientOptions) async throws {
        let environment = SettingText.environment
        if LocalNode.isCoordinator(environment), !options.namesGateway(environment) {
            self = .coordinators(try await Self.direct(environment))
        } else {
            self = .gateway(try options.client())
        }
    }

    /// A client for the local coordinator, and for the addresses that its discovery finds.
    private static func direct(_ environment: [String: String]) async throws -> DirectTokens {
        let configuration = try SettingFlags.parse([]).load().configuration
        let plan = configuration.discoveryPlan
        let group = MultiThreadedEventLoopGroup.singleton
        let clocks = SystemClocks()
        return try await exitingOnError {
            let plugins = DiscoveryAssembly.plugins(
                plan,
                clouds: try DiscoveryAssembly.clouds(plan.discovery, environment: environment),
                clocks: clocks)
            let found = DiscoverCommand.peers(await CombinedDiscovery.query(plugins))
            let seeds = [LocalNode.address()] + found.filter(\.isCandidate).map(\.address)
            try await requireReachable(seeds)
            return try DirectTokens(
                secrets: configuration.clusterSecrets.map(\.value), seeds: seeds.map { "\($0)" },
                group: group, clocks: clocks,
                logger: Logger(label: "tokens") { _ in SwiftLogNoOpLogHandler() })
        }
    }

    /// Waits briefly for one of the addresses to respond: the local coordinator may be starting.
    private static func requireReachable(_ seeds: [HostPort]) async throws {
        let deadline = ContinuousClock.now + EndpointConnection.unreachableAfter
        let failures: [String]? = try await withThrowingTaskGroup(of: String?.self) { group in
            for seed in Set(seeds) {
                group.addTask { try await failure(of: seed, until: deadline) }
            }
            defer { group.cancelAll() }
            var failures: [String] = []
            for try await failure in group {
                guard let failure else { return nil }
                failures.append(failure)
            }
            return failures
        }
        guard let failures else { return }
        throw CommandFailure(
            "cannot reach a coordinator: \(failures.sorted().joined(separator: ", ")); check that "
                + "the coordinators are running")
    }

    /// - Returns: `nil` once the address responds.
    private static func failure(
        of seed: HostPort, until deadline: ContinuousClock.Instant
    ) async throws -> String? {
        let pause = Duration.milliseconds(200)
        while true {
            let result = await PlainGet.getOnThread(seed, "/health", within: deadline - .now)
            guard case .failure(let failure) = result else { return nil }
            guard .now + pause * 2 < deadline else { return "\(seed) (\(failure))" }
            try await Task.sleep(for: pause)
        }
    }

    func create(_ request: NewJoinToken) async throws -> CreatedJoinToken {
        switch self {
        case .gateway(let client):
            try await client.call(adminAPI.tokens.create.sending(request))
        case .coordinators(let tokens):
            try await Self.exitingOnError { try await tokens.run { try await $0.create(request) } }
        }
    }

    func list() async throws -> JoinTokenList {
        switch self {
        case .gateway(let client):
            try await client.call(adminAPI.tokens.list)
        case .coordinators(let tokens):
            try await Self.exitingOnError { try await tokens.run { try await $0.list() } }
        }
    }

    func revoke(_ id: String) async throws {
        switch self {
        case .gateway(let client): try await client.call(adminAPI.tokens.revoke[id])
        case .coordinators(let tokens):
            try await Self.exitingOnError { try await tokens.run { try await $0.revoke(id) } }
        }
    }

    /// Runs `body`, and turns its error into a message that ends the command.
    private static func exitingOnError<Response>(
        _ body: () async throws -> Response
    ) async throws -> Response {
        do {
            return try await body()
        } catch let error as S3Error {
            Terminal.printError("\(error.code.rawValue): \(error.message)")
        } catch let error as DirectTokens.NoCluster {
            Terminal.printError("\(error)")
        } catch let error as TrustError {
            Terminal.printError("\(error)")
        }
        throw ExitCode(1)
    }
}
