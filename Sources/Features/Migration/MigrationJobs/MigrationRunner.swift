import ClusterClient
import ClusterView
import Core
import Logging
import Messages
import Synchronization

/// Watches the lease of a running migration, and runs the job while this gateway holds it. Without
/// a migration it only waits for the change feed.
final class MigrationRunner: Sendable {
    /// Between two renewals, and between two looks at another gateway's lease.
    private static let interval = Duration.seconds(1)
    private static let leaseMilliseconds: UInt64 = 8_000
    /// Between two looks at this gateway's own copy of the record.
    private static let recheck = Duration.milliseconds(50)

    private let context: MigrationContext
    private let keyCheck: EncryptionKeyCheck
    private let revisions: AsyncStream<UInt64>
    private let last = Mutex(ProtoMigrationState())

    private var gateway: NodeID { context.base.pool.identity.node }

    init(_ context: MigrationContext, keyCheck: EncryptionKeyCheck) {
        self.context = context
        self.keyCheck = keyCheck
        revisions = AsyncStream(bufferingPolicy: .bufferingNewest(1)) { feed in
            context.follower.observe {
                if $0.migrationRevision != 0 { feed.yield($0.migrationRevision) }
            }
        }
    }

    /// About a second old while the coordinators respond.
    var lastState: ProtoMigrationState { last.withLock { $0 } }

    func readState() async throws -> ProtoMigrationState {
        let state = try await context.catalogue.state()
        context.sources.note(state.migration)
        let previous = last.withLock { last in
            defer { if state.migration.revision >= last.migration.revision { last = state } }
            return last.migration
        }
        if previous.isActive, previous.id == state.migration.id, !state.migration.isActive {
            context.logger.notice(
                "migration ended", metadata: ["state": "\(state.migration.phase)"])
        }
        return state
    }

    /// Goes on until cancelled.
    func run() async throws {
        var ended: UInt64 = 0
        for await revision in revisions where revision != ended {
            try await follow()
            ended = revision
        }
    }

    /// Returns when no migration is running.
    private func follow() async throws {
        var watch = LeaseWatch(termMilliseconds: Self.leaseMilliseconds)
        while true {
            do {
                let state = try await readState()
                guard state.migration.isActive else { return }
                let live = context.follower.state.liveGateways.map(\.id)
                let holder = live.first { $0 == NodeID(bytes: state.lease.holder) }
                let isAvailable = watch.isAvailable(
                    holder: holder, renewals: state.lease.renewals, to: gateway,
                    at: context.clocks.monotonic)
                if isAvailable, live.contains(gateway), canWork, try await hold(after: state) {
                    continue
                }
            } catch {
                try Task.checkCancellation()
                context.logger.debug(
                    "cannot run the migration", metadata: ["error": "\(MigrationFault(error).text)"]
                )
            }
            try await context.clocks.tick(every: Self.interval)
        }
    }

    private var canWork: Bool { context.follower.isFresh && keyCheck.refusal == nil }

    /// - Returns: `false` if another gateway was faster.
    private func hold(after state: ProtoMigrationState) async throws -> Bool {
        var command = ProtoAcquireMigration()
        (command.migration, command.lease) = (state.migration.id, state.lease)
        command.lease.holder = gateway.data
        command.lease.token = max(1, Randomness.system.next())
        let result = try await context.catalogue.system.result(of: .acquireMigration(command))
        if result.failure == .preconditionFailed { return false }
        try AdminCatalogue.check(result.failure, result.detail)
        context.logger.info("this gateway runs the migration")
        var ledger = MigrationLedger(state.progress)
        ledger.add(try await context.catalogue.buckets().buckets)
        let journal = MigrationJournal(context, token: command.lease.token, ledger: ledger)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.renew(journal) }
            group.addTask { try await self.supervise(state.migration.id, journal) }
            defer { group.cancelAll() }
            try await group.next()
        }
        return true
    }

    private func renew(_ journal: MigrationJournal) async throws {
        while canWork {
            journal.update { $0.sample(at: context.clocks.monotonic) }
            try await journal.save()
            _ = try await readState()
            try await context.clocks.sleep(for: Self.interval)
        }
        try await journal.save { $0.releases = true }
    }

    /// Starts the job again whenever the record or the hold asks for other work.
    private func supervise(_ id: UInt64, _ journal: MigrationJournal) async throws {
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
