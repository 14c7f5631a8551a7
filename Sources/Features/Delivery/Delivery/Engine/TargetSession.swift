import Core
import Jobs
import Logging
import Messages
import ObjectStore
import Synchronization

/// Performs the I/O of a ``DeliveryScheduler`` under one lease and one definition of its target.
final class TargetSession: LeasedJob {
    private struct State {
        var scheduler: DeliveryScheduler
        var tenure: LeaseTenure
        var validUntil: UInt64
        var ending: (reason: LeaseEnd, since: UInt64)?
        /// The times for which a task is sleeping.
        var alarms: Set<UInt64> = []
    }

    private enum Step {
        case start(DeliveryWork)
        case end(LeaseEnd)
    }

    private let context: DeliveryContext
    private let wakeup: Wakeup
    private let timeline: UInt64
    private let target: ProtoTarget
    private let token: UInt64
    private let handler: Result<any ChangeHandler, InvalidTarget>
    private let state: Mutex<State>
    private let hasEnded = Atomic(false)
    let renewalInterval = Duration.milliseconds(DeliveryLimits.renewalPause)

    private var clocks: any Clocks { context.clocks }

    init(_ owner: TargetController, _ listed: ProtoTargetState, token: UInt64, acquiredAt: UInt64) {
        context = owner.context
        wakeup = owner.wakeup
        timeline = owner.timeline
        target = listed.target
        self.token = token
        handler = Result { () throws(InvalidTarget) in try owner.context.makeHandler(listed.target)
        }
        let valid = try? handler.get()
        state = Mutex(
            State(
                scheduler: DeliveryScheduler(
                    batchMax: valid?.batchMax ?? 1, concurrencyMax: valid?.concurrencyMax ?? 1),
                tenure: LeaseTenure(
                    gateway: context.gateway, preferred: context.listing.preferred[target.name],
                    health: listed.health, at: acquiredAt),
                validUntil: acquiredAt + DeliveryLimits.leaseValidity))
    }

    func update(_ key: ConsumerKey, _ consumer: ProtoConsumer?) {
        change { $0.scheduler.update(key, consumer) }
    }

    func work() async -> LeaseEnd {
        wakeup.signal()
        return await withDiscardingTaskGroup(returning: LeaseEnd.self) { group in
            defer {
                hasEnded.store(true, ordering: .relaxed)
                group.cancelAll()
            }
            for await _ in wakeup.signals {
                guard !Task.isCancelled else { break }
                switch step() {
                case .end(let reason): return reason
                case .start(let work):
                    for batch in work.batches { group.addTask { await self.send(batch) } }
                    for (key, call) in work.calls {
                        group.addTask { await self.perform(call, key) }
                    }
                    if let time = work.wakeAt { group.addTask { await self.wake(at: time) } }
                }
            }
            return .unavailable
        }
    }

    /// Never throws: ``work()`` ends by itself when the lease's validity does. A call that is slow
    /// to cancel must not keep the lease.
    func renew() async {
        if !hasEnded.load(ordering: .relaxed) { await renew(releases: false) }
    }

    /// Releases the lease after the last call has ended. Only a cancellation fails the work.
    func release(after result: Result<LeaseEnd, any Error>) async -> LeaseEnd {
        if case .success(let handler) = handler { await handler.close() }
        if !Task.isCancelled { await renew(releases: true) }
        return (try? result.get()) ?? .unavailable
    }

    private func change<Value: Sendable>(_ body: (inout State) -> Value) -> Value {
        defer { wakeup.signal() }
        return state.withLock { body(&$0) }
    }

    private func step() -> Step {
        let listing = context.listing
        let now = clocks.now
        // A pause takes effect as soon as this gateway knows that some target has changed.
        let isCurrent = listing.isCurrent(in: context.follower.state)
        let isChanged = listing.targets[target.name]?.target.revision != target.revision
        let forced: LeaseEnd? = isChanged ? .changed : context.canWork ? nil : .unavailable
        let mayYield = listing.hasOtherGateways || (try? handler.get()) == nil
        return state.withLock { state in
            guard now < state.validUntil, listing.timeline == timeline else { return .end(.lost) }
            let chosen = state.tenure.end(
                state.scheduler, preferred: listing.preferred[target.name], mayYield: mayYield,
                at: now)
            if state.ending == nil, let reason = forced ?? chosen { state.ending = (reason, now) }
            var deadline = state.validUntil
            if let (reason, since) = state.ending {
                let graces: UInt64 = state.scheduler.hasAcks ? 2 : state.scheduler.isSending ? 1 : 0
                deadline = min(deadline, since + graces * DeliveryLimits.drainGrace)
                guard now < deadline else { return .end(reason) }
            }
            var work = state.scheduler.next(at: now, maySend: isCurrent && state.ending == nil)
            let time = min(work.wakeAt ?? deadline, deadline)
            work.wakeAt = state.alarms.contains { $0 <= time } ? nil : time
            if work.wakeAt != nil { state.alarms.insert(time) }
            return .start(work)
        }
    }

    private func wake(at time: UInt64) async {
        await clocks.pause(time - min(time, clocks.now))
        change { _ = $0.alarms.remove(time) }
    }

    // MARK: The target

    private func send(_ batch: Batch) async {
        let outcomes = await deliver(batch)
        guard !Task.isCancelled else { return }
        let settled = change { $0.scheduler.finish(batch, outcomes, at: clocks.now) }
        let time = clocks.wall
        context.counters.withLock { $0[target.name]?.count(settled, of: batch.records, at: time) }
    }

    private func deliver(_ batch: Batch) async -> [DeliveryOutcome] {
        let account = UserName.user(ofOwner: batch.consumer.spec.bucketOwner)
        let reason: String
        switch handler {
        case .failure(let error): reason = error.description
        case .success(let handler):
            if target.allows(account: account) {
                return await handler.deliver(batch.records, of: batch.consumer, timeline: timeline)
            }
            reason =
                "The account \(account) may no longer use this target. Allow it with "
                + "`dstnode target update`, or remove the bucket's configuration."
        }
        return batch.records.map { _ in .failed(reason) }
    }

    // MARK: The catalogue

    private func perform(_ call: LogCall, _ key: ConsumerKey) async {
        var result: LogResult
        do throws(ObjectStoreError) {
            switch call {
            case .read(let position, let limit):
                let page = try await context.log.read(key.address, after: position, limit: limit)
                result = .read(page, after: position)
            case .acknowledge(let acks):
                try await context.log.acknowledge(acks, of: key.address)
                result = .acknowledged(count: acks.count)
            case .scan:
                let examined = try await context.log.control(key.address, .scan)
                result = .scanned(examined: examined)
            }
        } catch {
            // Also for a consumer that is gone, until the feed reports that.
            result = .failed(call, "the change log is unavailable: \(error.reason)")
        }
        change { $0.scheduler.finish(result, of: key, at: clocks.now) }
    }

    private func renew(releases: Bool) async {
        let requestedAt = clocks.now
        var command = ProtoRenewTarget()
        (command.name, command.token, command.releases) = (target.name, token, releases)
        command.health = updateHealth()
        do {
            let isHeld = try await context.system.changeLease(.renewTarget(command))
            change { $0.validUntil = isHeld ? requestedAt + DeliveryLimits.leaseValidity : 0 }
        } catch {
            context.logger.debug(
                "cannot renew a target's lease",
                metadata: ["target": "\(target.name)", "error": "\(error)"])
        }
    }

    private func updateHealth() -> ProtoTargetHealth {
        let (wasHealthy, health) = state.withLock { state in
            let wasHealthy = state.tenure.health.failure.isEmpty
            state.tenure.updateHealth(state.scheduler, at: clocks.now, wall: clocks.wall)
            return (wasHealthy, state.tenure.health)
        }
        if wasHealthy, !health.failure.isEmpty {
            context.logger.warning(
                "deliveries to a target fail and are retried: see `dstnode target show`",
                metadata: ["target": "\(target.name)", "reason": "\(health.failure)"])
        } else if !wasHealthy, health.failure.isEmpty {
            context.logger.notice(
                "deliveries to a target no longer fail", metadata: ["target": "\(target.name)"])
        }
        return health
    }
}
