import Core
import Logging
import Messages
import NIOCore
import Wire

/// Finds the cluster that a storage node or gateway belongs to: asks the coordinators that
/// discovery finds until one belongs to a cluster.
package struct ClusterFinder: Sendable {
    private let pool: WirePool
    private let addresses: AddressBook
    private let clocks: any Clocks
    private let logger: Logger
    private let seeds: @Sendable () async -> [String]
    private let onWaiting: @Sendable (ContactProblem) -> Void

    /// - Parameter onWaiting: Called with the reason why no cluster has been found yet, whenever it
    ///   changes.
    package init(
        pool: WirePool, addresses: AddressBook, clocks: any Clocks, logger: Logger,
        seeds: @escaping @Sendable () async -> [String],
        onWaiting: @escaping @Sendable (ContactProblem) -> Void
    ) {
        self.pool = pool
        self.addresses = addresses
        self.clocks = clocks
        self.logger = logger
        self.seeds = seeds
        self.onWaiting = onWaiting
    }

    /// - Throws: `CancellationError`.
    package func findCluster() async throws -> ClusterID {
        var lastReason: ContactProblem = ""
        let began = clocks.monotonic.milliseconds
        while true {
            try Task.checkCancellation()
            let (cluster, reason) = await probe(await seeds())
            if let cluster { return cluster }
            if reason != lastReason {
                let prefix: String = "waiting for a cluster to join: "
                logger.info("\(prefix + reason.text)")
                onWaiting(ContactProblem(text: prefix + reason.text, brief: prefix + reason.brief))
                lastReason = reason
            }
            let waited = clocks.monotonic.milliseconds - began
            try await clocks.sleep(for: ClusterViewLimits.startingPause(after: waited))
        }
    }

    private func probe(_ seeds: [String]) async -> (ClusterID?, ContactProblem) {
        if seeds.isEmpty {
            return (nil, "discovery finds no coordinator; `dstnode discover` shows why")
        }
        // A coordinator of this process comes first among the seeds, and needs no TLS handshake.
        if !pool.localCoordinators.isEmpty, case (let cluster?, _) = await probe(seeds[0]) {
            return (cluster, "")
        }
        return await withTaskGroup(of: (ClusterID?, ContactProblem).self) { group in
            for address in seeds { group.addTask { await probe(address) } }
            var reasons: [ContactProblem] = []
            for await (cluster, reason) in group {
                if let cluster {
                    group.cancelAll()
                    return (cluster, "")
                }
                reasons.append(reason)
            }
            return (nil, ContactProblem(joining: reasons))
        }
    }

    private func probe(_ address: String) async -> (ClusterID?, ContactProblem) {
        do {
            let response = try await pool.call(
                .formationProbe, address: address, ProtoProbeRequest(),
                deadline: pool.now + ClusterViewLimits.watchDeadline, as: ProtoProbeReply.self)
            guard response.peer.role == .coordinator else {
                return (nil, "\(address) is a \(response.peer.role.rawValue), not a coordinator")
            }
            addresses.set(address, of: response.peer.node)
            guard response.reply.phase == .formed,
                let cluster = ClusterID(bytes: response.reply.proposal.cluster)
            else { return (nil, "coordinator \(address) is not in a cluster yet") }
            return (cluster, "")
        } catch {
            return (nil, ContactProblem(error, at: address))
        }
    }
}
