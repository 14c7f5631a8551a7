import ClusterView
import Core
import Logging
import Messages
import NIOCore
import Wire

/// Completes bucket deletions that a gateway began but did not finish.
///
/// A deletion first writes a bucket fence, a record in the data range that closes the bucket
/// permanently. For each unconfirmed fence, this worker removes the bucket from the system range
/// and then confirms the fence. In that order, an interrupted attempt is found and repeated.
struct BucketFenceWorker: Sendable {
    let consensus: any Consensus
    let client: LeaderClient
    let clocks: any Clocks
    let logger: Logger

    /// - Returns: The number of fences confirmed.
    func round(_ range: RangeID) async throws -> Int {
        let query = ProtoRangeQuery.with {
            $0.listFences.limit = UInt32(CoordinatorLimits.fencesPerRound)
        }
        guard let buckets = try await consensus.queryAsLeader(range, query)?.fences.buckets else {
            return 0
        }
        var confirmed = 0
        for bucket in buckets {
            var random = Randomness.system
            let command = ProtoSystemCommand.with {
                $0.id = CommandID.random(using: &random).data
                $0.timeMs = clocks.wall.milliseconds
                $0.deleteBucket.id = bucket
            }
            let result: ProtoSystemResult = try await client.propose(
                command, to: .system, deadline: consensus.now + GarbageWorker.callDeadline)
            guard result.failure == .none || result.failure == .noSuchBucket else { continue }
            let response = await SystemProposal.propose(range, consensus, clocks, logger) {
                $0.confirmFence.bucket = bucket
            }
            if response != nil { confirmed += 1 }
        }
        return confirmed
    }
}
