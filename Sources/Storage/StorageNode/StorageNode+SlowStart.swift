import ChunkStore
import ClusterView
import Core
import Messages

/// A full hard disk can take longer to open than `REPAIR_DELAY`. The node tells the cluster that it
/// is starting, so that a reboot does not cause a rebuild.
extension StorageNode {
    func announcingSlowStart(_ open: () async throws -> ChunkStore) async throws -> ChunkStore {
        guard dependencies.cluster != nil else { return try await open() }
        async let _: Void = announceStart()
        return try await open()
    }

    /// Runs until cancelled. It has a follower of its own, because the node's follower feeds
    /// components that need the store.
    private func announceStart() async {
        let clocks = dependencies.clocks
        guard (try? await clocks.sleep(for: StorageNodeLimits.slowStart)) != nil else { return }
        let follower = ClusterFollower(
            pool: dependencies.pool, addresses: dependencies.addresses, clocks: clocks,
            logger: dependencies.logger, seeds: dependencies.seeds,
            featureVersion: configuration.featureVersion,
            diskCount: dependencies.disk?.diskCount ?? 1)
        async let _: Void = follower.run()
        let heartbeats = Heartbeats(
            node: .of(configuration, dependencies.disk), pool: dependencies.pool,
            follower: follower, logger: dependencies.logger
        ) { [diskMark] in
            var report = Heartbeats.Report()
            report.typedProblems = [ProtoNodeProblem(.starting, RepairDelay.startingProblem)]
            report.diskMark = diskMark.value
            return report
        }
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                defer { group.cancelAll() }
                group.addTask { try await heartbeats.runAsStopped() }
                // A start that waits for a broken disk must not put off the rebuild.
                group.addTask { [dependencies] in
                    while !dependencies.isDiskFaulty() {
                        try await clocks.tick(every: StorageNodeLimits.maintenancePause)
                    }
                }
                try await group.next()
            }
        } catch {
            guard !Task.isCancelled else { return }
            // The node's own heartbeats get the same refusal once the store is open, and act on it.
            dependencies.logger.warning(
                "cannot tell the cluster that this node is starting",
                metadata: ["reason": "\(error)"])
        }
    }
}
