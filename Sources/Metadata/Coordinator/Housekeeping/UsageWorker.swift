import Core
import Logging
import Messages

/// Backfills bucket usage with the objects and uploads that were written before feature version 3
/// (`FeatureVersion.recovery`), which introduced usage counters. `Housekeeper` runs it for the
/// ranges that this node leads. The position is part of the range's replicated state, so a new
/// leader continues from it.
struct UsageWorker: Sendable {
    enum Progress { case unknown, counting, done }

    let consensus: any Consensus
    let clocks: any Clocks
    let logger: Logger

    /// Counts the next page of rows, unless the backfill is complete.
    ///
    /// - Returns: 1 if a page was counted, otherwise 0.
    func round(_ range: RangeID, _ progress: inout Progress) async throws -> Int {
        guard progress != .done,
            case .usage(let usage) = try await consensus.queryAsLeader(
                range, .with { $0.usage = .init() })?
                .kind
        else { return 0 }
        guard usage.isCounting else {
            if progress == .counting {
                logger.notice("bucket usage counted", metadata: ["range": "\(range)"])
            }
            progress = .done
            return 0
        }
        progress = .counting
        let result = await SystemProposal.propose(range, consensus, clocks, logger) {
            $0.countUsage.limit = UInt32(CoordinatorLimits.usageRowsPerRound)
        }
        return result?.failure == ProtoCatalogueFailure.none ? 1 : 0
    }
}
