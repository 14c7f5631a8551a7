import AdminAPI
import Core
import Jobs
import Logging
import Messages
import ObjectStore

/// Surveys the conversion queues, and takes the lease when a task is due.
struct ConversionCandidate: LeaseCandidate {
    private static let interval = ConversionService.interval
    private static let idleIntervals = 5

    private let service: ConversionService
    private var watch = LeaseExpiryTracker()
    private var idleFor = Self.idleIntervals
    private var backoff = Backoff(from: Self.interval, to: Self.interval * 16)

    private var clocks: any Clocks { service.context.clocks }

    init(service: ConversionService) { self.service = service }

    mutating func waitForAttempt() async throws -> Bool {
        while true {
            let extra = backoff.current - Self.interval
            if extra > .zero { try await clocks.sleep(for: extra) }
            try await clocks.tick(every: Self.interval)
            guard service.isNeeded, service.context.follower.isFresh else { continue }
            idleFor += 1
            guard idleFor >= Self.idleIntervals || service.status?.state == .running else {
                continue
            }
            idleFor = 0
            return true
        }
    }

    mutating func acquire() async throws -> ConversionLease? {
        let survey = try await service.catalogue.synchronize()
        service.publish(survey)
        // Without work, a run only releases the lease of a gateway that has stopped.
        guard watch.isAvailable(survey.control, to: service.gateway, at: clocks.monotonic),
            survey.canRun && service.keyCheck.refusal == nil || !survey.control.owner.isEmpty
        else { return nil }
        var lease = ProtoConversionLease()
        (lease.gateway, lease.expiredRenewals) = (service.gateway.data, survey.control.renewals)
        guard try await service.catalogue.change(.lease(lease)) else { return nil }
        let control = JobControl((), clocks: clocks, blocker: { [service] in service.blocker })
        control.throttle(to: survey.control.rateLimit)
        return ConversionLease(service: service, control: control)
    }

    mutating func record(_ attempt: LeaseAttempt<ConversionLease>) {
        switch attempt {
        case .notAcquired, .finished(_, .done): backoff.reset()
        case .finished(_, .failed):
            idleFor = Self.idleIntervals
            backoff.increase()
        case .failed(_, let error): service.logUnavailable(error)
        }
    }
}

/// Converts while this gateway holds the lease.
struct ConversionLease: LeasedJob {
    enum Outcome { case done, failed }

    let service: ConversionService
    let control: JobControl<Void>
    let renewalInterval = ConversionService.interval

    private var catalogue: ConversionCatalogue { service.catalogue }
    private var logger: Logger { service.context.logger }

    /// One page of each due task in turn, until none is left or all of them fail.
    func work() async throws -> Outcome {
        let job = ConversionJob(catalogue: catalogue, control: control)
        while true {
            let survey = try await catalogue.synchronize()
            service.publish(survey)
            guard survey.canRun else { return .done }
            let tasks = survey.dueTasks
            var failures = 0
            for (range, task) in tasks {
                do {
                    try await job.advance(task, in: range)
                } catch let error as ObjectStoreError {
                    try Task.checkCancellation()
                    failures += 1
                    if failures == tasks.count { throw error }
                    logger.info(
                        "conversion task postponed", metadata: ["error": "\(Salvage.text(error))"])
                }
            }
        }
    }

    /// Stops the job instead of cancelling it, so that the chunks in flight are finished.
    func renew() async {
        do {
            let lease = ProtoConversionLease.with { $0.gateway = service.gateway.data }
            guard try await catalogue.change(.lease(lease)) else {
                return control.stop(because: "another gateway has taken the lease")
            }
            let survey = try await catalogue.survey()
            service.publish(survey)
            control.throttle(to: survey.control.rateLimit)
            if survey.control.isPaused { control.stop(because: "paused by an operator") }
        } catch {
            control.stop(because: "\(error)")
        }
    }

    func release(after result: Result<Outcome, any Error>) async throws -> Outcome {
        var outcome = Outcome.done
        do {
            outcome = try result.get()
        } catch let stop as JobStopped {
            logger.info("conversion stopped", metadata: ["reason": "\(stop)"])
        } catch {
            try Task.checkCancellation()
            let reason = Salvage.text(error)
            logger.warning(
                "conversion failed and will be retried", metadata: ["error": "\(reason)"])
            service.noteFailure(reason)
            outcome = .failed
        }
        try await catalogue.change(.release(service.gateway.data))
        return outcome
    }
}

extension LeaseExpiryTracker {
    mutating func isAvailable(
        _ control: ProtoConversionControl, to gateway: NodeID, at now: MonotonicTime
    ) -> Bool {
        isAvailable(
            owner: NodeID(bytes: control.owner), renewals: control.renewals, to: gateway, at: now)
    }
}
