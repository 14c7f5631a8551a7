import Core
import Logging
import Messages

/// Counts the objects and uploads from before feature version 3 into their buckets' usage, in the
/// ranges that this node leads. The position is in the range, so a new leader continues.
struct UsageWorker: Sendable {
    enum Progress { case unknown, counting, done }

    let consensus: any Consensus
    let clocks: any Clocks
    let logger: Logger

    /// - Returns: 1 if a page was counted.
    func round(_ range: RangeID, _ progress: inout Progress) async throws -> Int {
        guard progress != .done, consensus.rules(of: range) >= FeatureVersion.recovery,
            case .usage(let usage) = try await consensus.ask(range, .with { $0.usage = .init() })?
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
