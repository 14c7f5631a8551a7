import Core
import Logging
import Messages

/// `StaleUploadWorker`'s position in the scan of one range's multipart uploads.
struct StaleUploadCursor {
    /// The last upload examined; empty at the start of a scan.
    var after = ProtoAbortUpload()
    /// The range's sweep fence, a replicated time that trails the clocks and serves here as a check
    /// on this node's clock. In seconds, from the last response; 0 before the first. The fence only
    /// rises, so an outdated value can only delay an expiry.
    var fence: UInt32 = 0
}

/// Aborts multipart uploads that have been idle for too long, in the ranges that this node leads.
/// Their clients are gone, and their parts take up space that no object listing shows. A witness (a
/// second catalogue replica) must confirm that the uploads are stale.
struct StaleUploadWorker: Sendable {
    let consensus: any Consensus
    let witnesses: any Witnessing
    let clocks: any Clocks
    let logger: Logger
    /// How long an upload may be idle (`STALE_UPLOADS_EXPIRY`); `nil` if uploads never expire.
    let expiryMilliseconds: Int64?
    /// How far the sweep fence lags behind the clocks (`SWEEP_AGE`).
    let sweepAgeMilliseconds: Int64

    /// Examines the next page of uploads.
    ///
    /// - Returns: The number of uploads aborted.
    func round(_ range: RangeID, _ cursor: inout StaleUploadCursor) async throws -> Int {
        guard let expiryMilliseconds else { return 0 }
        let now = Self.time(
            clock: clocks.wall.milliseconds, fence: cursor.fence,
            sweepAgeMilliseconds: sweepAgeMilliseconds)
        let query = ProtoRangeQuery.with {
            $0.listStaleUploads.idleSinceMs = now - expiryMilliseconds
            $0.listStaleUploads.after = cursor.after
            $0.listStaleUploads.limit = UInt32(CoordinatorLimits.uploadsPerRound)
        }
        guard let list = try await consensus.queryAsLeader(range, query)?.staleUploads else {
            return 0
        }
        if !list.uploads.isEmpty {
            try await witnesses.confirm(query, of: range) {
                Set($0.staleUploads.uploads).isSuperset(of: list.uploads)
            }
        }
        cursor.fence = list.fenceS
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
            // The outcome is unknown, so the next round reads the same page again.
            guard let result else { return count }
            // The upload may have been completed or aborted meanwhile.
            if result.failure == .none { count += 1 }
        }
        cursor.after = list.last
        return count
    }

    /// A lower bound on the current time, in milliseconds since 1970. The sweep fence was set to
    /// `SWEEP_AGE` before the earlier of two nodes' clocks, so a single clock that is ahead cannot
    /// expire an upload early.
    static func time(clock: Int64, fence: UInt32, sweepAgeMilliseconds: Int64) -> Int64 {
        min(clock, Int64(fence) * 1000 + sweepAgeMilliseconds)
    }
}
