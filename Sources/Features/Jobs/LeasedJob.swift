import ClusterClient
import Messages

/// Work under a lease that has been acquired, with the commands that keep and end that lease.
package protocol LeasedJob: Sendable {
    associatedtype Outcome: Sendable

    /// From the end of one renewal to the start of the next.
    var renewalInterval: Duration { get }
    /// Whether the first renewal starts with the work, instead of one interval later.
    var renewsAtOnce: Bool { get }

    func work() async throws -> Outcome

    /// Runs beside ``work()``. An error means that the lease is lost, and cancels the work. A job
    /// whose lease outlasts a failed renewal logs the failure and returns.
    func renew() async throws

    /// Called once, after work and renewals have both ended, even in a cancelled task.
    ///
    /// - Parameter result: Of the work, or the error of the renewal that cancelled it.
    /// - Returns: The outcome of the whole run.
    func release(after result: Result<Outcome, any Error>) async throws -> Outcome
}

extension LeasedJob {
    package var renewsAtOnce: Bool { false }
}

/// Decides when this gateway competes for a job's lease, and takes it.
package protocol LeaseCandidate {
    associatedtype Job: LeasedJob

    /// Waits until the next attempt is due.
    ///
    /// - Returns: `false` if there will be none.
    mutating func waitForAttempt() async throws -> Bool

    /// - Returns: `nil` if there is no work, or another gateway holds the lease.
    mutating func acquire() async throws -> Job?

    /// Logs how an attempt ended, and adjusts the next wait.
    mutating func record(_ attempt: LeaseAttempt<Job>) async
}

package enum LeaseAttempt<Job: LeasedJob> {
    case notAcquired
    case finished(Job, Job.Outcome)
    /// Without a job if ``LeaseCandidate/acquire()`` has thrown.
    case failed(Job?, any Error)
}

extension AdminCatalogue {
    /// - Returns: `false` if the lease is another gateway's, or its record is gone.
    package func changeLease(_ command: ProtoSystemCommand.OneOf_Kind) async throws -> Bool {
        let result = try await result(of: command)
        if result.failure == .preconditionFailed { return false }
        try Self.check(result.failure, result.detail)
        return true
    }
}
