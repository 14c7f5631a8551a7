/// What entitles a job to run. A job ends with its lease, so none outlives its owner.
package enum JobLease: Sendable {
    /// Recorded in the catalogue, and renewed for as long as the job runs. `renew` throws only if
    /// the lease is lost, which cancels the job.
    case catalogue(renewEvery: Duration, renew: @Sendable () async throws -> Void)
    /// Held by a client, whose polls call ``JobControl/renewLease()``. Without a poll for a whole
    /// term, the job stops at its next check.
    case client(termMilliseconds: UInt64)
}
