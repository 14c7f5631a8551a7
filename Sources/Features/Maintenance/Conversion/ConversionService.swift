import AdminAPI
import ClusterClient
import ClusterView
import Core
import Jobs
import Logging
import Messages
import ObjectStore
import Synchronization

/// Watches the ranges' conversion queues, and works them off while this gateway holds the lease.
/// The lease only avoids duplicate work and makes the rate cluster-wide; safety does not need it.
package final class ConversionService: Worker {
    static let defaultBytesPerSecond = 64 << 20
    /// Between two surveys while there is work, and between two renewals of the lease.
    private static let interval = Duration.seconds(1)
    private static let idleIntervals = 5
    /// Each failed run doubles the pause, up to this many intervals.
    private static let backoffIntervalsMax = 16

    private struct State {
        var status: ConversionStatus?
        /// With the progress by then: any later progress outdates it.
        var failure: (reason: String, progress: UInt64)?
        var control: JobControl<Void>?
    }

    private let catalogue: ConversionCatalogue
    private let keyCheck: EncryptionKeyCheck
    private let shared = Mutex(State())

    private var context: any JobContext { catalogue.context }
    private var gateway: NodeID { context.pool.identity.node }

    package init(_ context: any JobContext, keyCheck: EncryptionKeyCheck) {
        catalogue = ConversionCatalogue(context: context)
        self.keyCheck = keyCheck
    }

    // MARK: Status

    /// By the last survey; `nil` in a cluster without erasure coding.
    package var status: ConversionStatus? { isNeeded ? shared.withLock { $0.status } : nil }

    private var isNeeded: Bool {
        !context.follower.state.codedPartitions.isEmpty
            || shared.withLock { $0.status?.isComplete == false }
    }

    /// Surveys the ranges now.
    package func currentStatus() async throws -> ConversionStatus {
        let state = context.follower.state
        // Older coordinators do not know the queries.
        if context.follower.isFresh, state.featureVersion < FeatureVersion.interoperability {
            return ConversionSurvey(state: state, control: ProtoConversionControl()).status()
        }
        return publish(try await catalogue.synchronize())
    }

    /// The report has other lines for a catalogue that does not respond.
    package func describe(in report: inout ClusterReport) async {
        guard isNeeded, context.follower.isFresh else { return }
        do {
            report.conversion = publish(
                try await ConversionCatalogue(context: context, timeoutSeconds: 1).survey())
        } catch {
            logUnavailable(error)
        }
    }

    @discardableResult
    private func publish(_ survey: ConversionSurvey) -> ConversionStatus {
        var status = survey.status()
        if let failure = shared.withLock({ $0.failure }), status.state == .running,
            failure.progress == status.progress
        {
            status = survey.status(failure: failure.reason)
        }
        shared.withLock { $0.status = status }
        return status
    }

    private func logUnavailable(_ error: any Error) {
        context.logger.debug("cannot read the state of conversion", metadata: ["error": "\(error)"])
    }

    // MARK: The job

    /// Goes on until cancelled.
    package func run() async throws {
        var lease = LeaseWatch()
        var (idleFor, backoff) = (Self.idleIntervals, 1)
        while true {
            if backoff > 1 { try await context.clocks.sleep(for: Self.interval * (backoff - 1)) }
            try await context.clocks.tick(every: Self.interval)
            guard isNeeded, context.follower.isFresh else { continue }
            idleFor += 1
            guard idleFor >= Self.idleIntervals || status?.state == .running else { continue }
            idleFor = 0
            do {
                let survey = try await catalogue.synchronize()
                publish(survey)
                var hasFailed = false
                if lease.isAvailable(survey.control, to: gateway, at: context.clocks.monotonic),
                    survey.canRun && keyCheck.refusal == nil || !survey.control.holder.isEmpty
                {
                    // Without work, this only releases the lease of a gateway that has stopped.
                    hasFailed = try await !hold(after: survey.control)
                }
                if hasFailed { idleFor = Self.idleIntervals }
                backoff = hasFailed ? min(2 * backoff, Self.backoffIntervalsMax) : 1
            } catch {
                logUnavailable(error)
            }
        }
    }

    /// Takes the lease, works, and releases it.
    ///
    /// - Returns: `false` if the work failed.
    private func hold(after record: ProtoConversionControl) async throws -> Bool {
        let lease = ProtoConversionLease.with {
            ($0.gateway, $0.expiredRenewals) = (gateway.data, record.renewals)
        }
        guard try await catalogue.change(.lease(lease)) else { return true }
        let control = JobControl(
            (), lease: .catalogue(renewEvery: Self.interval) { await self.renew() },
            clocks: context.clocks, obstacle: { self.obstacle })
        control.throttle(to: record.rateLimit)
        shared.withLock { $0.control = control }
        defer { shared.withLock { $0.control = nil } }
        var hasSucceeded = true
        do {
            try await control.run { try await self.work(control) }
        } catch let stop as JobStopped {
            context.logger.info("conversion stopped", metadata: ["reason": "\(stop)"])
        } catch {
            try Task.checkCancellation()
            let reason = Salvage.text(error)
            context.logger.warning(
                "conversion failed and will be retried", metadata: ["error": "\(reason)"])
            shared.withLock { $0.failure = (reason, $0.status?.progress ?? 0) }
            hasSucceeded = false
        }
        try await catalogue.change(.release(gateway.data))
        return hasSucceeded
    }

    private var obstacle: String? {
        guard context.follower.isFresh else { return "no contact with the coordinators" }
        guard keyCheck.refusal == nil else { return "this gateway lacks the encryption key" }
        return ConversionObstacles(state: context.follower.state).reason
    }

    /// Stops the job instead of cancelling it, so that the chunks in flight are finished.
    private func renew() async {
        guard let control = shared.withLock({ $0.control }) else { return }
        do {
            guard try await catalogue.change(.lease(.with { $0.gateway = gateway.data })) else {
                return control.stop(because: "another gateway has taken the lease")
            }
            let survey = try await catalogue.survey()
            publish(survey)
            control.throttle(to: survey.control.rateLimit)
            if survey.control.isPaused { control.stop(because: "paused by an operator") }
        } catch {
            control.stop(because: "\(error)")
        }
    }

    /// One page of each due task in turn, until none is left or all of them fail.
    private func work(_ control: JobControl<Void>) async throws {
        let job = ConversionJob(catalogue: catalogue, control: control)
        while true {
            let survey = try await catalogue.synchronize()
            publish(survey)
            guard survey.canRun else { return }
            let tasks = survey.dueTasks
            var failures = 0
            for (range, task) in tasks {
                do {
                    try await job.advance(task, in: range)
                } catch let error as ObjectStoreError {
                    try Task.checkCancellation()
                    failures += 1
                    if failures == tasks.count { throw error }
                    context.logger.info(
                        "conversion task postponed", metadata: ["error": "\(Salvage.text(error))"])
                }
            }
        }
    }
}

extension ConversionStatus {
    /// Rises with each chunk and each page.
    fileprivate var progress: UInt64 { examinedBytes &+ convertedBytes }
}

extension LeaseWatch {
    mutating func isAvailable(
        _ control: ProtoConversionControl, to gateway: NodeID, at now: MonotonicTime
    ) -> Bool {
        isAvailable(
            holder: NodeID(bytes: control.holder), renewals: control.renewals, to: gateway, at: now)
    }
}
