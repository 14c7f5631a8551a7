import Core

/// Runs jobs under leases: acquire, renew, cancel on loss, release, retry.
package struct JobRunner: Sendable {
    private let clocks: any Clocks

    package init(clocks: any Clocks) { self.clocks = clocks }

    /// Runs the candidate's job each time it gets the lease, until it makes no further attempt or
    /// the task is cancelled.
    package func compete<Candidate: LeaseCandidate>(_ candidate: Candidate) async throws {
        var candidate = candidate
        while try await candidate.waitForAttempt() {
            var job: Candidate.Job?
            var attempt = LeaseAttempt<Candidate.Job>.notAcquired
            do {
                job = try await candidate.acquire()
                if let job { attempt = .finished(job, try await run(job)) }
            } catch {
                try Task.checkCancellation()
                attempt = .failed(job, error)
            }
            await candidate.record(attempt)
        }
    }

    /// Runs a job that holds its lease, and releases it.
    package func run<Job: LeasedJob>(_ job: Job) async throws -> Job.Outcome {
        let result: Result<Job.Outcome, any Error>
        do {
            result = .success(try await renewing(job) { try await job.work() })
        } catch {
            result = .failure(error)
        }
        return try await job.release(after: result)
    }

    /// Renews the job's lease during `work`. Returns only after both have ended.
    package func renewing<Value: Sendable>(
        _ job: some LeasedJob, during work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try await withThrowingTaskGroup(of: Value.self) { group in
            group.addTask {
                if job.renewsAtOnce { try await job.renew() }
                while true {
                    try await clocks.sleep(for: job.renewalInterval)
                    try await job.renew()
                }
            }
            group.addTask(operation: work)
            defer { group.cancelAll() }
            guard let value = try await group.next() else { throw CancellationError() }
            return value
        }
    }
}
