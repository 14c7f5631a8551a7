import Core
import Jobs
import Logging
import Messages

/// Competes for the lease until no migration is running.
struct MigrationCandidate: LeaseCandidate {
    private let runner: MigrationRunner
    private var watch = LeaseExpiryTracker(termMilliseconds: 8_000)
    private var isActive = true
    private var mustWait = false

    private var context: MigrationContext { runner.context }

    init(runner: MigrationRunner) { self.runner = runner }

    func waitForAttempt() async throws -> Bool {
        // A node is not ready until the job has opened the buckets of its take-over.
        let interval =
            runner.gate.unreadiness == nil ? MigrationLease.interval : MigrationLease.recheck
        if isActive, mustWait { try await context.clocks.tick(every: interval) }
        return isActive
    }

    mutating func acquire() async throws -> MigrationLease? {
        let state = try await runner.readState()
        isActive = state.migration.isActive
        guard isActive else { return nil }
        let gateway = context.base.pool.identity.node
        let live = context.follower.state.liveGateways.map(\.id)
        let leaseOwner = live.first { $0 == NodeID(bytes: state.lease.owner) }
        let isAvailable = watch.isAvailable(
            owner: leaseOwner, renewals: state.lease.renewals, to: gateway,
            at: context.clocks.monotonic)
        guard isAvailable, live.contains(gateway), runner.canWork else { return nil }
        var command = ProtoAcquireMigration()
        (command.migration, command.lease) = (state.migration.id, state.lease)
        command.lease.owner = gateway.data
        command.lease.token = max(1, Randomness.system.next())
        guard try await context.catalogue.system.changeLease(.acquireMigration(command)) else {
            return nil
        }
        context.logger.info("this gateway runs the migration")
        var ledger = MigrationLedger(state.progress)
        ledger.add(try await context.catalogue.buckets().buckets)
        let journal = MigrationJournal(context, token: command.lease.token, ledger: ledger)
        return MigrationLease(runner: runner, id: state.migration.id, journal: journal)
    }

    mutating func record(_ attempt: LeaseAttempt<MigrationLease>) {
        switch attempt {
        case .finished: mustWait = false
        case .notAcquired: mustWait = true
        case .failed(_, let error):
            mustWait = true
            context.logger.debug(
                "cannot run the migration", metadata: ["error": "\(MigrationFault(error).text)"])
        }
    }
}

/// Runs one migration's jobs while this gateway holds the lease.
struct MigrationLease: LeasedJob {
    /// This gateway cannot work, and has released the lease.
    private struct Released: Error {}

    /// Between two renewals, and between two looks at another gateway's lease.
    static let interval = Duration.seconds(1)
    /// Between two looks at this gateway's own copy of the record.
    static let recheck = Duration.milliseconds(50)

    let runner: MigrationRunner
    let id: UInt64
    let journal: MigrationJournal
    let renewalInterval = Self.interval
    let renewsAtOnce = true

    private var context: MigrationContext { runner.context }

    func renew() async throws {
        guard runner.canWork else {
            try await journal.save { $0.releases = true }
            throw Released()
        }
        journal.update { $0.sample(at: context.clocks.monotonic) }
        try await journal.save()
        _ = try await runner.readState()
    }

    /// Commits nothing. After a failure, this gateway takes the lease again with a new token, or
    /// the lease expires.
    func release(after result: Result<Void, any Error>) throws {
        if case .failure(let error) = result, !(error is Released) { throw error }
    }

    /// Starts the job again whenever the record or the hold asks for other work.
    func work() async throws {
        while true {
            var migration = try await context.sources.migration()
            guard migration.id == id, migration.isActive else { return }
            let job = MigrationJob(
                context: context, journal: journal, migration: migration,
                holdReason: context.holdReason)
            journal.limit(to: migration.bytesPerSecond)
            // It throws only if it is cancelled, or if a save fails, which also ends `renew`.
            async let _: Void = job.run()
            while migration.continues(job.migration), context.holdReason == job.holdReason {
                try await context.clocks.sleep(for: Self.recheck)
                migration = try await context.sources.migration()
                journal.limit(to: migration.bytesPerSecond)
            }
        }
    }
}
