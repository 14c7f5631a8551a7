import ClusterView
import Core
import Logging
import Messages

/// Completes an increase of the replication factor, on the system range's leader. Once
/// ``PartitionMover`` has given every partition its additional nodes, this requests a census (a
/// check that every chunk is on its replica nodes) and waits until ``ReplicationCheck`` passes. A
/// new leader requests its own census.
struct ReplicationController: Sendable {
    let context: CoordinatorContext

    private static let pause = Duration.seconds(1)

    /// Runs until cancelled.
    func run() async throws {
        var check: ReplicationCheck?
        while !Task.isCancelled {
            try await context.clocks.tick(every: Self.pause)
            check = await step(check)
        }
    }

    private func step(_ check: ReplicationCheck?) async -> ReplicationCheck? {
        let state = context.mirror.localState
        guard state.isRaisingReplication, context.consensus.isLeader(.system),
            state.widenedPartitionCount == state.partitions.count
        else { return nil }
        let factor = state.targetReplicationFactor
        guard var check, check.factor == factor else {
            return await propose(.requestCensus(.with { $0.isByOperator = true }))
                .map { ReplicationCheck(factor: factor, request: $0) }
        }
        for range in state.ranges.map(\.range) {
            guard let status = await census(of: range),
                check.isComplete(range, status, alarm: state.censusAlarm)
            else { return check }
        }
        let finish = ProtoFinishReplication.with {
            $0.factor = UInt32(factor)
            $0.epoch = state.epoch.rawValue
        }
        if await propose(.finishReplication(finish)) != nil {
            context.logger.notice("replication factor raised", metadata: ["copies": "\(factor)"])
        }
        return check
    }

    /// Reads the local replica. If that lags, the result is only delayed.
    private func census(of range: RangeID) async -> ProtoCensusStatus? {
        do {
            let query = ProtoRangeQuery.with { $0.getCensus = ProtoGetCensus() }
            let bytes = try await context.consensus.localQuery(range, try query.serializedBytes())
            return try ProtoRangeResponse(serializedBytes: bytes).census
        } catch {
            context.logger.debug(
                "cannot read the census of a range",
                metadata: ["range": "\(range)", "error": "\(error)"])
            return nil
        }
    }

    /// - Returns: The revision after the command; `nil` if the next step must try again.
    private func propose(_ kind: ProtoSystemCommand.OneOf_Kind) async -> UInt64? {
        let result = await SystemProposal.propose(context.consensus, context.clocks, context.logger)
        {
            $0.kind = kind
        }
        guard let result, result.failure == .none else { return nil }
        return result.revision
    }
}

/// Decides whether every chunk has its copies after the partitions were given more nodes. Pure.
struct ReplicationCheck {
    let factor: Int
    /// The number of the census request that was made once every partition had `factor` nodes.
    /// Later requests have higher numbers.
    let request: UInt64
    /// The last row of each range's repair queue after its census. The census skips missing copies
    /// that a recent write has queued, so these rows must be repaired too. Later rows do not count,
    /// so that a busy cluster also finishes.
    private var lastRows: [RangeID: UInt64] = [:]

    init(factor: Int, request: UInt64) {
        self.factor = factor
        self.request = request
    }

    /// Whether a recent enough census of the range found every copy, and the repairs queued until
    /// then are done.
    ///
    /// - Parameter alarm: The newest census request that was made because copies may be missing.
    mutating func isComplete(_ range: RangeID, _ status: ProtoCensusStatus, alarm: UInt64) -> Bool {
        let last = status.last
        guard last.request >= max(request, alarm), last.nodes.isEmpty, last.unverified == 0,
            status.damaged == 0, status.repairsLeft == 0
        else {
            lastRows[range] = nil
            return false
        }
        let lastRow = lastRows[range] ?? status.newestRow
        lastRows[range] = lastRow
        return status.oldestRepair == 0 || status.oldestRepair > lastRow
    }
}
