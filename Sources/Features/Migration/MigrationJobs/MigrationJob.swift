import ClusterView
import Core
import Logging
import Messages
import Migration
import ObjectStore

/// The work that one state of the migration's record asks for. It is cancelled when that changes,
/// and every step is safe to repeat.
struct MigrationJob: Sendable {
    /// Each attempt in a full cluster wastes downloads, but may also find deletions.
    private static let fullSecondsMax = 300

    let context: MigrationContext
    let journal: MigrationJournal
    let migration: ProtoMigration
    let holdReason: String?

    /// Returns when nothing is left to do under this record.
    func run() async throws {
        var backoff = Backoff(from: .milliseconds(250), to: .seconds(10))
        var attempts = BucketAttempts()
        journal.update { $0.proceed() }
        while true {
            do {
                return try await work(&attempts)
            } catch {
                try Task.checkCancellation()
                let fault = MigrationFault(error)
                if wait(on: fault) {
                    context.logger.warning("migration waits", metadata: ["reason": "\(fault.text)"])
                    backoff.reset()
                }
                try await journal.save()
                try await context.clocks.sleep(for: backoff.next())
                for _ in 0..<Self.fullSecondsMax
                where fault.isClusterFull && context.objects.isClusterFull {
                    try await context.clocks.sleep(for: .seconds(1))
                }
            }
        }
    }

    /// - Returns: Whether the job was working until now.
    @discardableResult
    private func wait(on fault: MigrationFault) -> Bool {
        let version = context.follower.state.featureVersion
        return journal.update {
            $0.wait(on: fault, at: context.clocks.wall, featureVersion: version)
        }
    }

    private func work(_ attempts: inout BucketAttempts) async throws {
        try await loadBuckets()
        guard migration.isCopying else { return try await end() }
        let source = SourceBuckets(
            context, store: try context.sources.store(of: migration),
            isListNeeded: migration.takesAllBuckets)
        if journal.ledger.progress.openedRequest != migration.request {
            try await openBuckets(source)
            journal.update { $0.finishOpening(request: migration.request) }
        }
        if let reason = migration.isPaused ? MigrationLedger.paused : holdReason {
            wait(
                on: MigrationFault(
                    .cluster, reason, obstacle: migration.isPaused ? .paused : .other))
            return try await journal.save()
        }
        while true {
            let progress = journal.ledger.progress
            if !progress.hasPass, progress.lastPass.request == migration.request {
                if migration.phase == .lastPass { return try await conclude(progress.lastPass) }
                if migration.isTakeover, progress.lastPass.failures == 0 {
                    return try await change { try $0.finish(acceptingFailures: false) }
                }
                journal.update { $0.proceed() }
                let interval = Int64(migration.intervalSeconds) * 1000
                let elapsed = context.clocks.wall.milliseconds - progress.lastPass.finishedMs
                let left = interval - min(max(0, elapsed), interval)
                try await context.clocks.sleep(for: .milliseconds(left))
            }
            try await pass(source, &attempts)
            attempts = BucketAttempts()
        }
    }

    func loadBuckets() async throws {
        let rows = try await context.catalogue.buckets().buckets
        journal.update { $0.add(rows) }
    }

    /// Changes the record, unless a request has overtaken this job.
    func change(adding buckets: [String] = [], _ edit: (inout ProtoMigration) throws -> Void)
        async throws
    {
        let changed = try await context.catalogue.change(adding: buckets) {
            guard $0.continues(migration) else {
                throw MigrationFault(.cluster, "a request has changed the migration")
            }
            try edit(&$0)
        }
        context.sources.note(changed)
    }

    func waitForGateways() async throws {
        let revision = try await journal.propose(
            .recordMigration(.with { $0.token = journal.token })
        ).revision
        try await context.follower.waitForGateways(toApply: revision)
    }

    // MARK: The end

    private func conclude(_ pass: ProtoMigrationPass) async throws {
        try await requireNoBackup()
        let accepts = try await context.sources.migration().acceptsFailures
        if let volume, pass.failures == 0 || accepts && journal.ledger.isExhaustive {
            try await volume.requireStoppedMinIO()
            try await copyQuotas(from: volume)
        }
        try await change { $0.conclude(after: pass, isExhaustive: journal.ledger.isExhaustive) }
    }

    private func end() async throws {
        try await context.each(of: journal.ledger.names { $0.id != 0 }) { try await close($0) }
        try await waitForGateways()
        try await requireNoBackup()
        try await journal.save()
        let isCancelled = migration.phase == .cancelling
        try await change {
            $0.phase = isCancelled ? .cancelled : .finished
            $0.endedMs = context.clocks.wall.milliseconds
        }
    }

    /// A backup copies the system range last. It must not record a step as done that its copies of
    /// the data ranges lack.
    private func requireNoBackup() async throws {
        guard try await context.catalogue.isBackupRunning() else { return }
        throw MigrationFault(.cluster, "a backup is running: see `dstnode backup list`")
    }
}
