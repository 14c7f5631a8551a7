import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Placement
import Wire

/// Removes the pools of erasure profiles that are no longer used, by carrying out
/// ``PoolRetirement`` on the system range's leader. A pool is the set of partitions of one profile.
/// It is first *fenced* (closed to writes), and removed if it is still empty then. The fence is
/// recorded in the cluster map, so a new leader continues from there.
struct PoolController: Sendable {
    let context: CoordinatorContext

    private static let pause = Duration.seconds(2)
    private static let probeTimeout = TimeAmount.seconds(15)

    /// Runs until cancelled.
    func run() async throws {
        while !Task.isCancelled {
            try await context.clocks.tick(every: Self.pause)
            guard context.consensus.isLeader(.system) else { continue }
            for profile in context.mirror.localState.codedPartitions.keys.sorted() {
                if await step(profile) { _ = await step(profile) }
            }
        }
    }

    /// - Returns: Whether it has fenced the pool, so that the next step can follow at once.
    private func step(_ profile: ErasureProfile) async -> Bool {
        let before = PoolRetirement(state: context.mirror.localState, profile: profile)
        let emptyAt = await isEmpty(before) ? before.state.epoch : nil
        // Reread the map: partitions of other pools may have moved during the probes.
        let after = PoolRetirement(state: context.mirror.localState, profile: profile)
        guard let command = after.command(emptyAt: emptyAt) else { return false }
        let result = await SystemProposal.propose(context.consensus, context.clocks, context.logger)
        {
            $0.changePartitions = command
        }
        guard let result, result.failure == .none else { return false }
        await context.mirror.waitFor(revision: result.revision)
        if command.retirePool != 0 {
            context.logger.notice(
                "erasure profile retired: no fragment of it is left",
                metadata: ["profile": "\(profile)"])
        }
        return !command.begin.isEmpty
    }

    /// Probes one node at a time, because the first response usually shows that the pool still has
    /// data.
    private func isEmpty(_ retirement: PoolRetirement) async -> Bool {
        guard let nodes = retirement.nodesToProbe else { return false }
        let request = ProtoProbePoolRequest.with {
            $0.profile = UInt32(retirement.profile.code)
            // With an epoch, a node responds only after the writes begun before the fence have
            // ended.
            $0.atEpoch = retirement.isFenced ? retirement.state.epoch.rawValue : 0
        }
        for node in nodes {
            do {
                let reply = try await context.pool.call(
                    .poolProbe, to: node, request, deadline: context.pool.now + Self.probeTimeout,
                    as: ProtoProbePoolReply.self)
                guard reply.status == .done, reply.isEmpty else { return false }
            } catch {
                context.logger.debug(
                    "cannot ask a node for the fragments of an unused erasure profile",
                    metadata: ["node": "\(node)", "error": "\(error)"])
                return false
            }
        }
        return true
    }
}
