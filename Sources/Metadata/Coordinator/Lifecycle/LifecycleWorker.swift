import ClusterView
import Core
import Logging
import Messages
import S3Lifecycle

/// Applies the S3 lifecycle rules of the buckets in the ranges that this node leads. Before it
/// deletes, a witness (a second catalogue replica) must confirm what is due.
///
/// Buckets that are due take turns of limited length, so a large bucket delays no other. If no
/// bucket has rules, the worker sends no requests. It does nothing while the cluster is on hold,
/// which pauses all background deletion.
struct LifecycleWorker {
    private let context: CoordinatorContext
    private let witnesses: Witnesses
    private let settings: LifecycleSettings
    private let progress: LifecycleProgress
    private var clock: LifecycleClock
    /// The buckets that have rules, as of a revision of the system range.
    private var configured: (revision: UInt64, buckets: [LifecycleCatalogue]) = (0, [])
    /// The pass of each bucket with rules in a range that this node leads, by bucket id.
    private var passes: [UInt64: LifecyclePass] = [:]

    init(_ witnesses: Witnesses, settings: LifecycleSettings, progress: LifecycleProgress) {
        self.witnesses = witnesses
        context = witnesses.context
        self.settings = settings
        self.progress = progress
        clock = LifecycleClock(context)
    }

    private var monotonicMilliseconds: Int64 { Int64(context.clocks.monotonic.milliseconds) }

    /// Runs until cancelled.
    mutating func run() async throws {
        while true {
            var isBusy = false
            for target in dueBuckets() where context.mirror.allowsDeletion {
                try Task.checkCancellation()
                if try await attemptTurn(target) { isBusy = true }
            }
            if passes.isEmpty {
                try await context.clocks.tick(every: Housekeeper.idlePause)
            } else {
                try await context.clocks.sleep(
                    for: isBusy ? .milliseconds(1) : Housekeeper.idlePause / 2)
            }
        }
    }

    /// The buckets in this node's ranges whose pass is due or whose configuration has changed, by
    /// the mirror (this node's in-memory copy of the system range). Buckets that are being migrated
    /// or restored are skipped. It also updates `passes` and the metrics.
    private mutating func dueBuckets() -> [LifecycleCatalogue] {
        let state = context.mirror.state
        if state.revision != configured.revision {
            let buckets = state.bucketsByName.values
                .filter { $0.hasLifecycle_p && $0.migration != .active && !$0.hasRestore }.sorted {
                    $0.id < $1.id
                }
            let targets = buckets.compactMap { [context] bucket in
                state.range(of: BucketID(rawValue: bucket.id)).map {
                    LifecycleCatalogue(context: context, bucket: bucket, range: $0)
                }
            }
            configured = (state.revision, targets)
        }
        let before = passes
        let now = monotonicMilliseconds
        var due: [LifecycleCatalogue] = []
        var backlog: Int64 = 0
        passes = [:]
        for target in configured.buckets where context.consensus.isLeader(target.range) {
            let pass = before[target.bucket.id] ?? LifecyclePass(dueAt: now)
            passes[target.bucket.id] = pass
            backlog = max(backlog, now - pass.dueAt)
            if pass.dueAt <= now || pass.revision != target.bucket.documentsRevision {
                due.append(target)
            }
        }
        progress.update {
            $0.buckets = passes.count
            $0.backlogMilliseconds = backlog
        }
        return due
    }

    /// - Returns: Whether the bucket's pass has advanced and is not finished.
    private mutating func attemptTurn(_ target: LifecycleCatalogue) async throws -> Bool {
        guard context.consensus.isLeader(target.range), var pass = passes[target.bucket.id] else {
            return false
        }
        defer { passes[target.bucket.id] = pass }
        do {
            return try await turn(target, &pass)
        } catch {
            if Task.isCancelled || error as? LifecycleError == .superseded { return false }
            progress.update { $0.counts.failures += 1 }
            context.logger.info(
                "background task failed; retrying later",
                metadata: [
                    "work": "lifecycle", "bucket": "\(target.bucket.name)", "reason": "\(error)",
                ])
            // The next bucket is likely to fail for the same reason.
            try await context.clocks.sleep(for: Housekeeper.busyPause)
            return false
        }
    }

    /// - Returns: Whether the turn's time ran out before the pass was finished.
    private mutating func turn(
        _ target: LifecycleCatalogue, _ pass: inout LifecyclePass
    ) async throws -> Bool {
        let (document, revision) = try await target.rules()
        pass.read(rules: document, revision: revision, now: monotonicMilliseconds)
        guard pass.dueAt <= monotonicMilliseconds else { return false }
        let rules = try LifecycleConfiguration(document: document).rules
        let prefixes = LifecycleEvaluator(rules, day: settings.day).byPrefix
        let interval = settings.interval(afterPassAt: try await clock.now())
        pass.begin(nextDueAt: monotonicMilliseconds + interval)
        let end = monotonicMilliseconds + CoordinatorLimits.lifecycleTurnMilliseconds
        while pass.prefix < prefixes.count {
            guard monotonicMilliseconds < end else { return true }
            let (prefix, evaluator) = prefixes[pass.prefix]
            try await step(target, under: prefix, by: evaluator, &pass)
        }
        report(pass.counts, of: target.bucket)
        pass.finish(now: monotonicMilliseconds)
        return false
    }

    /// Reads one page, deletes what is due, and waits as long as `LIFECYCLE_RATE` requires.
    private mutating func step(
        _ target: LifecycleCatalogue, under prefix: [UInt8], by rules: LifecycleEvaluator,
        _ pass: inout LifecyclePass
    ) async throws {
        let start = monotonicMilliseconds
        let scope = LifecyclePlan.scope(of: rules, under: prefix, in: target.bucket.id)
        let query = ProtoRangeQuery.with {
            $0.walk.scope = scope
            $0.walk.limit = UInt32(settings.pageRows)
            if let cursor = pass.cursor { $0.walk.from = cursor }
        }
        let page = try await target.page(query)
        let now = try await clock.now()
        let own = LifecyclePlan(page, by: rules, now: now)
        func shared(with response: ProtoRangeResponse) -> LifecyclePlan {
            own.intersection(LifecyclePlan(response.page, by: rules, now: now))
        }
        var plan = own
        if own.count > 0 {
            let response = try await witnesses.confirm(query, of: target.range) {
                shared(with: $0).count > 0
            }
            // Without a response, this node is the only voter, and its own plan stands.
            plan = response.map(shared) ?? own
        }
        let group = CoordinatorLimits.lifecycleAbortsInFlight
        for first in stride(from: 0, to: plan.uploads.count, by: group) {
            let uploads = plan.uploads[first...].prefix(group)
            record(try await target.abort(uploads, by: pass.revision), in: &pass)
        }
        for batch in plan.batches {
            record(try await target.expire(batch, by: pass.revision, now: now), in: &pass)
        }
        let examined = page.uploads.count + page.versions.count
        record(LifecycleCounts(examined: examined, locked: plan.lockedCount), in: &pass)
        // If the witness confirmed only a part, repeat the page: a write may have moved the rest
        // out of the witness's page.
        if plan.count == own.count { pass.advance(past: page) }
        let least = settings.pageMilliseconds(
            examined: examined, deletions: plan.count)
        try await context.clocks.sleep(
            for: .milliseconds(max(1, start + least - monotonicMilliseconds)))
    }

    private func record(_ counts: LifecycleCounts, in pass: inout LifecyclePass) {
        pass.counts.add(counts)
        progress.update { $0.counts.add(counts) }
    }

    private func report(_ counts: LifecycleCounts, of bucket: ProtoBucket) {
        progress.update { $0.counts.passes += 1 }
        guard counts.actions > 0 else { return }
        context.logger.notice(
            "applied lifecycle rules",
            metadata: [
                "bucket": "\(bucket.name)", "current": "\(counts.current)",
                "noncurrent": "\(counts.noncurrent)", "markers": "\(counts.markers)",
                "uploads": "\(counts.uploads)", "bytes": "\(counts.bytes)",
                "locked": "\(counts.locked)",
            ])
    }
}
