import Access
import AdminAPI
import ClusterClient
import ClusterView
import Core
import Foundation
import Jobs
import Logging
import Messages
import Migration
import ObjectStore
import S3

/// The requests to the cluster's migration. Each commits one change of its record; the gateway that
/// holds the lease does the rest, so a request that is cut off is never left half done.
package struct MigrationService: Worker {
    /// How long a request waits for the job to act on it. After that its client polls.
    private static let waitMilliseconds: UInt64 = 10_000
    private static let refusalsShownMax = 10

    private let context: MigrationContext
    private let runner: MigrationRunner
    private let reclaimer: VolumeReclaim?

    package init(
        _ base: any JobContext, keys: AccessKeys, kms: KMSKeyRules?, keyCheck: EncryptionKeyCheck,
        volume: TakeoverVolume?
    ) {
        context = MigrationContext(base, keys: keys, kms: kms, volume: volume)
        runner = MigrationRunner(context, keyCheck: keyCheck)
        reclaimer = volume.map { [runner] in VolumeReclaim(runner: runner, volume: $0) }
    }

    package var directory: any ImportDirectory { context.sources }

    package func run() async throws { try await runner.run() }

    // MARK: The take-over

    package var gate: TakeoverGate { runner.gate }

    /// Returns at once on a node without a MinIO volume.
    ///
    /// - Throws: ``TakeoverRefusal`` once MinIO writes to the volume.
    package func takeOver(
        importer: any IdentityImporter, once hasJoined: @escaping @Sendable () -> Bool
    ) async throws {
        guard let volume = context.sources.volume, let reclaimer else { return }
        async let reclaims: Void = reclaimer.run()
        try await TakeoverController(runner: runner, volume: volume, importer: importer)
            .run(once: hasJoined)
        await reclaims
    }

    package var reclaimStatus: ReclaimStatus { reclaimer?.status ?? ReclaimStatus() }

    package func reclaim(_ request: ReclaimRequest) throws -> ReclaimStatus {
        guard let reclaimer else {
            throw S3Error(
                .invalidRequest,
                "This node has no readable MinIO volume. Either a reclaim has already deleted all "
                    + "of it, or another node was started on it.")
        }
        return try reclaimer.start(request)
    }

    /// The volume of a take-over that has ended, while it is whole.
    package func endedVolume() async throws -> (any SourceStore)? {
        guard let volume = context.sources.volume(of: try await current()) else { return nil }
        guard volume.reclaims == 0 else {
            throw S3Error(
                .invalidRequest,
                "MinIO's files have been reclaimed. `dstnode migrate reclaim --dry-run` verifies "
                    + "those that are left.")
        }
        return volume.store
    }

    // MARK: Status

    private func status(of state: ProtoMigrationState) -> MigrationStatus {
        var status = MigrationStatus(state, now: context.clocks.wall)
        let nodes = context.follower.state.nodes
        status.gateway = NodeID(bytes: state.lease.owner).flatMap { nodes[$0]?.name }
        if state.migration.id != 0, let record = context.sources.volume?.record, record.isUnmerged,
            record.source != state.migration.source.url
        {
            status.problems.append(
                "MinIO's volume has changes that are not served until "
                    + (state.migration.isActive
                        ? "this migration ends" : "its take-over continues, in a few seconds"))
        }
        if state.migration.isTakeover, state.migration.isCopying, !runner.canWork {
            let others = context.follower.state.liveGateways.map(\.id)
                .filter { $0 != context.base.pool.identity.node }
            if !others.contains(where: { $0.data == state.lease.owner }) {
                let reason = "no gateway can read MinIO's volume: start its node with all drives"
                (status.waitingReason, status.isWaitingForSpace) = (reason, false)
                status.problems.append(reason)
            }
        }
        return status
    }

    /// Without a query, and without the buckets; `nil` unless a migration is in progress.
    package var recentStatus: MigrationStatus? {
        // A restore may have gone back to before the first migration.
        guard context.follower.state.migrationRevision != 0 else { return nil }
        let state = runner.lastState
        return state.migration.isActive ? status(of: state) : nil
    }

    package func describe(in report: inout ClusterReport) {
        if let reason = gate.unreadiness { report.add(.migration, reason) }
        let last = runner.lastState.migration
        if last.phase == .cancelled, context.sources.volume(of: last) != nil {
            report.add(
                .migration,
                "the take-over was cancelled, so objects without a copy are not served: restart "
                    + "the node to continue it, or go back to MinIO")
        }
        guard context.follower.isFresh, let status = recentStatus else { return }
        report.migration = status
        report.add(.migration, status.problems)
    }

    package func status() async throws -> MigrationStatus {
        var status = status(of: try await runner.readState())
        status.add(status.state == .none ? .init() : try await context.catalogue.buckets())
        return status
    }

    package func failures() async throws -> MigrationFailureList {
        let buckets = try await rows()
        return MigrationFailureList(
            buckets: buckets,
            versions: buckets.isEmpty ? [] : try await context.catalogue.failures())
    }

    // MARK: For the dry run and verify

    /// The running or last one; empty if there has been none.
    package func current() async throws -> ProtoMigration { try await runner.readState().migration }

    package func buckets() async throws -> [ProtoMigrationBucket] {
        try await rows().filter { $0.name != TakeoverRecord.systemRow }
    }

    private func rows() async throws -> [ProtoMigrationBucket] {
        try await runner.readState().bucketCount == 0 ? [] : context.catalogue.buckets().buckets
    }

    package func appliedSettings(of bucket: String) async throws -> Data {
        try await context.catalogue.settings(of: bucket).applied
    }

    /// What `start` would report about an earlier migration of the bucket.
    package func notice(of bucket: BucketInfo, at store: any SourceStore) async throws
        -> MigrationOmission?
    {
        guard bucket.migration == .ended else { return nil }
        let source = SourceBuckets(context, store: store, isListNeeded: false)
        do {
            let notice = try await EarlierMigration(of: bucket, source, context).notice
            return MigrationOmission(
                bucket: bucket.name, subject: MigrationStatus.noticeSubject, reason: notice)
        } catch {
            // The checks of `start` report it as a refusal.
            guard MigrationFault(error).kind == .permanent else { throw error }
            return nil
        }
    }

    package var settingsTarget: SettingsTarget {
        context.settingsTarget
    }

    /// The source of the running migration.
    package func store() async throws -> any SourceStore {
        let migration = try await current()
        try migration.requireCopying()
        return try context.sources.store(of: migration)
    }

    package func store(for request: MigrationStart) async throws -> any SourceStore {
        let request = try await preflight(request).request
        do {
            return try context.sources.store(for: request)
        } catch {
            throw S3Error(.invalidRequest, MigrationFault(error).sentence)
        }
    }

    /// The buckets that ``start(_:)`` would take, and why it would refuse.
    package func check(_ request: MigrationStart) async throws -> (
        buckets: [String], refusals: [String]
    ) {
        try await preflight(request).run()
    }

    private func preflight(_ request: MigrationStart) async throws -> MigrationPreflight {
        let running = try await current()
        var request = request
        // Its normal form. The checks report a URL that has none.
        request.url = (try? context.sources.store(for: request).url) ?? request.url
        return MigrationPreflight(
            context: context, running: running, request: running.completing(request))
    }

    // MARK: Changes

    package func start(_ request: MigrationStart) async throws {
        let preflight = try await preflight(request)
        let (buckets, refusals) = try await preflight.run()
        guard refusals.isEmpty else {
            let rest = refusals.count - Self.refusalsShownMax
            throw S3Error(
                .invalidRequest,
                refusals.prefix(Self.refusalsShownMax).joined(separator: " ")
                    + (rest > 0 ? " --dry-run lists \(rest) more causes." : ""))
        }
        // The new migration replaces the only evidence that a take-over has just finished.
        if let volume = context.sources.volume,
            volume.preparedTimeline == context.follower.state.timeline
        {
            try await volume.noteEnd(of: preflight.running, context)
        }
        let source = try context.sources.encrypt(preflight.request)
        let id = max(1, Randomness.system.next())
        try await change("start", adding: buckets) {
            guard ($0.id, $0.isActive) == (preflight.running.id, preflight.running.isActive) else {
                throw S3Error(
                    .operationAborted, "A migration began or ended during the checks. Try again.")
            }
            try $0.start(preflight.request, source: source, newID: id, at: context.clocks.wall)
        }
        try await wait { MigrationStatus.State($0) != .starting }
    }

    package func pause() async throws {
        try await change("pause") { try $0.pause() }
        try await wait { !$0.migration.isPaused || $0.progress.waitsFor == .paused }
    }

    package func resume(_ limits: MigrationResume) async throws {
        try await change("resume") { try $0.resume(limits) }
    }

    package func finish(_ request: MigrationFinish) async throws {
        try await change("finish") {
            try $0.finish(
                acceptingFailures: request.acceptFailures == true,
                hiddenKeys: request.acceptHiddenKeys == true)
        }
    }

    package func cancel() async throws {
        try await change("cancel") {
            if $0.isCopying, let volume = context.sources.volume(of: $0), volume.reclaims > 0 {
                throw S3Error(
                    .invalidRequest,
                    "MinIO's files have been reclaimed in part, so only this take-over can serve "
                        + "the rest. Use `dstnode migrate pause` or `dstnode migrate finish`.")
            }
            try $0.cancel()
        }
        try await wait { $0.migration.phase != .cancelling }
    }

    /// Encrypts the source's key under the current cluster secret.
    package func reseal() async throws -> ResealedAccessKeys {
        var report = ResealedAccessKeys(count: 0, unreadable: [])
        guard try await current().isActive else { return report }
        try await context.catalogue.change {
            guard $0.isActive, !$0.isTakeover else { return }
            guard let source = try context.sources.reencrypt($0.source) else {
                report.unreadable = ["the key of the migration's source"]
                return
            }
            report.count = source == $0.source ? 0 : 1
            $0.source = source
        }
        return report
    }

    private func change(
        _ request: String, adding buckets: [String] = [],
        _ edit: (inout ProtoMigration) throws -> Void
    ) async throws {
        let migration = try await context.catalogue.change(adding: buckets, edit)
        context.sources.note(migration)
        context.logger.notice(
            "migration request accepted",
            metadata: ["request": "\(request)", "source": "\(migration.source.url)"])
    }

    private func wait(until isDone: (ProtoMigrationState) -> Bool) async throws {
        let start = context.clocks.monotonic.milliseconds
        while try await !isDone(runner.readState()) {
            let elapsed = context.clocks.monotonic.milliseconds - start
            if elapsed >= Self.waitMilliseconds { return }
            try await context.clocks.sleep(for: .milliseconds(min(20 + elapsed / 8, 250)))
        }
    }
}
