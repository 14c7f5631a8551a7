import Core
import Logging
import Messages

/// Where the search for a range's stale uploads has got to.
struct StaleUploadPlace {
    /// The last upload looked at; empty at the beginning.
    var after = ProtoAbortUpload()
    /// The range's sweep fence in seconds, as the last answer had it. It only rises, so an older
    /// one errs on the safe side; 0 is that of a leader that has not asked yet.
    var fence: UInt32 = 0
}

/// Aborts uploads in parts to which nothing was added for long, of the ranges that this node leads:
/// their clients are gone, and no list of objects shows what they hold.
struct StaleUploadWorker: Sendable {
    let consensus: any Consensus
    let witnesses: any Witnessing
    let clocks: any Clocks
    let logger: Logger
    /// STALE_UPLOADS_EXPIRY; `nil`: never.
    let expiryMilliseconds: Int64?
    /// SWEEP_AGE.
    let sweepAgeMilliseconds: Int64

    /// Looks at one page of uploads, behind the one of the round before.
    ///
    /// - Returns: Uploads aborted.
    func round(_ range: RangeID, _ place: inout StaleUploadPlace) async throws -> Int {
        guard let expiryMilliseconds else { return 0 }
        let now = Self.time(
            clock: clocks.wall.milliseconds, fence: place.fence,
            sweepAgeMilliseconds: sweepAgeMilliseconds)
        let query = ProtoRangeQuery.with {
            $0.listStaleUploads.idleSinceMs = now - expiryMilliseconds
            $0.listStaleUploads.after = place.after
            $0.listStaleUploads.limit = UInt32(CoordinatorLimits.uploadsPerRound)
        }
        guard let list = try await consensus.ask(range, query)?.staleUploads else { return 0 }
        if !list.uploads.isEmpty {
            try await witnesses.confirm(query, of: range) {
                Set($0.staleUploads.uploads).isSuperset(of: list.uploads)
            }
        }
        place.fence = list.fenceS
        var count = 0
        defer {
            if count > 0 {
                logger.notice(
                    "aborted multipart uploads idle for longer than STALE_UPLOADS_EXPIRY",
                    metadata: ["count": "\(count)", "range": "\(range)"])
            }
        }
        for upload in list.uploads {
            let result = await SystemProposal.propose(range, consensus, clocks, logger) {
                $0.abortUpload = upload
            }
            // The next round looks at the same page again.
            guard let result else { return count }
            // It may have been completed, or aborted, meanwhile.
            if result.failure == .none { count += 1 }
        }
        place.after = list.last
        return count
    }

    /// What time it is at least, in milliseconds since 1970: the fence was raised to SWEEP_AGE
    /// before the earlier of two clocks, so that one that is ahead alone makes no upload old.
    static func time(clock: Int64, fence: UInt32, sweepAgeMilliseconds: Int64) -> Int64 {
        min(clock, Int64(fence) * 1000 + sweepAgeMilliseconds)
    }
}
