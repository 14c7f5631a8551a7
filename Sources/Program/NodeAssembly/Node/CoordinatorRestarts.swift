import Catalogue
import ClusterView
import Coordinator
import Core
import ServiceLifecycle
import Wire

/// Runs a coordinator, and starts it again within the process after damage that a start repairs.
enum CoordinatorRestarts {
    private static let pause: Duration = .seconds(1)
    /// Longer than the others take to notice that a leader has stopped.
    private static let quorumMilliseconds: UInt64 = 4_000
    /// A process without other roles then exits.
    private static let quorumWaitMilliseconds: UInt64 = 30_000
    /// The previous identity keeps the name until it counts as down.
    private static let nameWaitMilliseconds: UInt64 = 60_000
    /// Damage that returns sooner is not repaired again.
    private static let repeatMilliseconds: UInt64 = 5_000
    private static let repairsMax: Int = 3
    private static let windowMilliseconds: UInt64 = 3_600_000

    static func run(_ first: NodeBase) async throws {
        var base: NodeBase = first
        var repairs: [UInt64] = []
        var now: UInt64 { first.clocks.monotonic.milliseconds }
        while true {
            do {
                defer { base.host.resetMetrics() }
                return try await CoordinatorAssembly.run(base)
            } catch let error where !Task.isCancelled && !Task.isShuttingDownGracefully {
                repairs.removeAll { $0 + windowMilliseconds < now }
                let sinceRepair: UInt64 = repairs.last.map { now - $0 } ?? .max
                switch error {
                case let refusal as HeartbeatRefused
                where !refusal.isFinal && sinceRepair < nameWaitMilliseconds:
                    try await base.clocks.sleep(for: pause * 2)
                case _ where repairs.count >= repairsMax: throw error
                case RaftHostError.catalogue(.system, .damaged)
                where sinceRepair > repeatMilliseconds:
                    repairs.append(now)
                case _ where Rejoin.resolves(error):
                    guard try await rejoin(base.renewed(), after: error) else { return }
                    repairs.append(now)
                default: throw error
                }
            }
            base = try base.renewed()
        }
    }

    /// The files stay in place until the others are seen to have a quorum without them.
    ///
    /// - Returns: `false` at a graceful shutdown.
    /// - Throws: `damage` if no quorum is to be expected.
    private static func rejoin(_ base: NodeBase, after damage: any Error) async throws -> Bool {
        base.logger.error(
            "the Raft log is unusable: rejoining as a new member once the others have a quorum",
            metadata: ["error": "\(damage)"])
        let repair: @Sendable () async throws -> Void = {
            let proposal = try await cancelWhenGracefulShutdown {
                try await awaitQuorum(base, for: quorumMilliseconds, or: damage)
            }
            try Rejoin(base.directory).reset(for: proposal)
        }
        do {
            if let shared = base.shared {
                try await shared.whileRepairing(base, after: "\(ExitReason(damage))", repair)
            } else {
                try await base.serve(
                    NodeChecks(isOpen: { true }, problem: { nil }, unreadiness: { "\(damage)" }),
                    repair)
            }
        } catch is CancellationError where Task.isShuttingDownGracefully {
            return false
        }
        base.logger.warning(
            "rejoining as a new member: delete the old files once the cluster is healthy",
            metadata: ["path": "\(base.directory.path(of: Rejoin.folder))"])
        return true
    }

    /// Waits until the other coordinators have had a quorum for so many milliseconds.
    static func awaitQuorum(
        _ base: NodeBase, for duration: UInt64, or failure: any Error
    ) async throws -> FormationProposal {
        let own: String = base.configuration.advertiseAddress.description
        var now: UInt64 { base.clocks.monotonic.milliseconds }
        let begun: UInt64 = now
        var since: UInt64?
        while true {
            let addresses: [String] =
                await (base.shared?.peers() ?? []) + base.host.findCandidates()
            let others: [String] = Set(addresses).subtracting([own]).sorted()
            if let proposal = await Rejoin(base.directory).findQuorum(at: others, by: base.pool) {
                since = since ?? now
                if let since, now >= since + duration { return proposal }
            } else {
                since = nil
                let isAlone: Bool = others.isEmpty && base.pool.localCoordinators.isEmpty
                if isAlone, now >= begun + quorumMilliseconds { throw failure }
                if base.shared == nil, now >= begun + quorumWaitMilliseconds { throw failure }
            }
            try await base.clocks.sleep(for: pause)
        }
    }
}

extension NodeBase {
    /// With new connections, and the identity that the directory has now.
    func renewed() throws -> NodeBase { try NodeBase(host, directory: directory, shared: shared) }
}
