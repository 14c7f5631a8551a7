import AdminAPI
import ClusterView
import Core
import Logging
import Messages
import Migration
import MinIOVolume
import ObjectStore
import S3
import Synchronization

/// Performs the actions of a ``ReclaimMachine`` in the background, because one key can take longer
/// to verify than a request may last. A restart ends the run.
final class VolumeReclaim: Sendable {
    private struct Run {
        let situation: ReclaimMachine.Situation
        let timeline: UInt64
        let mayDelete: Bool
    }

    private struct NeedsLockOut: Error {}

    private let runner: MigrationRunner
    private let volume: TakeoverVolume
    private let requests = AsyncStream.makeStream(
        of: ReclaimRequest.self, bufferingPolicy: .bufferingNewest(1))
    private let shared = Mutex(ReclaimStatus())

    private var context: MigrationContext { runner.context }

    init(runner: MigrationRunner, volume: TakeoverVolume) {
        self.runner = runner
        self.volume = volume
    }

    var status: ReclaimStatus { shared.withLock { $0 } }

    /// Joins a run of the same kind.
    func start(_ request: ReclaimRequest) throws -> ReclaimStatus {
        try shared.withLock {
            if $0.isRunning {
                if $0.isDryRun == request.isDryRun { return $0 }
                throw S3Error(.operationAborted, "Another reclaim is running. Try again later.")
            }
            $0 = ReclaimStatus()
            $0.id = Hex.encode(Randomness.system.next().bigEndianBytes)
            ($0.isRunning, $0.isDryRun) = (true, request.isDryRun)
            requests.continuation.yield(request)
            return $0
        }
    }

    func run() async {
        for await request in requests.stream {
            var failure: String?
            do {
                if !volume.isRemoved { try await reclaimVolume(request) }
            } catch {
                failure = MigrationFault(error).text
            }
            let result = shared.withLock {
                ($0.isRunning, $0.isComplete, $0.error) = (false, volume.isRemoved, failure)
                return $0
            }
            guard !result.isDryRun, result.reclaimed.versions > 0 || failure != nil else {
                continue
            }
            context.logger.notice(
                "reclaim ended",
                metadata: [
                    "versions": "\(result.reclaimed.versions)", "error": "\(failure ?? "none")",
                ])
        }
    }

    private func reclaimVolume(_ request: ReclaimRequest) async throws {
        let timeline = context.follower.state.timeline
        try requireTrustedCluster(timeline)
        let situation = try await situation(of: request)
        var machine = ReclaimMachine(situation)
        var findings = ReclaimMachine.Findings()
        while let action = machine.next(after: findings) {
            let before = status
            let run = Run(situation: situation, timeline: timeline, mayDelete: machine.isLockedOut)
            do {
                try await perform(action, run)
                findings.needsLockOut = false
            } catch is NeedsLockOut {
                // The bucket is compared again from its start.
                shared.withLock { $0 = before }
                findings.needsLockOut = true
            }
            (findings.hasKept, findings.hasPending) = (
                status.keptCount > 0, status.pending.versions > 0
            )
        }
    }

    private func situation(of request: ReclaimRequest) async throws -> ReclaimMachine.Situation {
        var situation = ReclaimMachine.Situation(
            isDryRun: request.isDryRun, acceptsFailures: request.acceptFailures == true)
        let layout = volume.layout
        situation.lacksConsent = layout.isFileSystem && request.deletePlainFiles != true
        let areMounted = try await volume.onDrives { $0.areMounted(layout.drives) }
        situation.lacksDrive =
            !areMounted || layout.drives.count < layout.driveCount && !situation.acceptsFailures
        if situation.lacksDrive { return situation }
        let migration = try await runner.readState().migration
        try await volume.noteEnd(of: migration, context)
        let record = volume.record
        let isRunning =
            migration.id == record.migration && migration.isActive && migration.phase != .cancelling
        (situation.isFinished, situation.isCancelled) = (
            record.isFinished, !record.isFinished && !isRunning
        )
        situation.hasBegun = volume.reclaims > 0
        situation.needsMetadata = record.incomplete.contains(TakeoverRecord.systemRow)
        situation.buckets = try await volume.store.buckets().map(\.name)
        return situation
    }

    private func perform(_ action: ReclaimMachine.Action, _ run: Run) async throws {
        switch action {
        case .refuse(let refusal): throw fault(of: refusal)
        case .finishRemovals:
            try await volume.finishRemovals()
            try await volume.onDrives { try $0.dropIntents() }
        case .checkRemainingCopies: try await checkRemainingCopies(run.situation)
        case .compare(let name, let mode):
            do {
                try await reclaim(name, run, mode)
            } catch ObjectStoreError.invalidBucketState, ObjectStoreError.neverVersioned {
                // The migration has just finished.
                try await reclaim(name, run, mode)
            } catch SourceError.unreadable(let reason), SourceError.refused(let reason, _) {
                keep(name, because: reason)
            }
        case .reportKeptMetadata:
            keep(TakeoverRecord.systemRow, because: "failures in it were accepted")
        case .recordReclaim:
            try requireTrustedCluster(run.timeline)
            try await volume.requireStoppedMinIO()
            try await volume.change { $0.reclaims += 1 }
        case .lockOutMinIO: try await volume.lockOutMinIO()
        case .removeDirectories(let name):
            try requireTrustedCluster(run.timeline)
            guard let file = try await volume.onDrives({ try $0.removeDirectories(of: name) })
            else { return }
            keep(
                name,
                because: "\(file) belongs to no object, and there may be more. Save what you need, "
                    + "and delete the bucket's directory on each drive")
        case .removeMetadata:
            try requireTrustedCluster(run.timeline)
            try await volume.removeMetadata(buckets: run.situation.buckets)
        }
    }

    private func fault(of refusal: ReclaimMachine.Refusal) -> MigrationFault {
        switch refusal {
        case .noConsent:
            MigrationFault(
                .permanent,
                "MinIO kept these objects as plain files, which other programs may read or write. "
                    + "Nothing was deleted. If no program needs them, add --delete-plain-files")
        case .missingDrive:
            MigrationFault(
                .permanent,
                "one of MinIO's drives is missing: mount it, and restart this node. If it is lost "
                    + "permanently, restart and use --accept-failures. "
                    + volume.layout.warnings.joined(separator: "; "))
        case .cancelled:
            MigrationFault(
                .permanent, "the take-over was cancelled: restart this node to continue it")
        case .filesMustStay: Self.refusal("some files must be kept")
        }
    }

    private func reclaim(_ name: String, _ run: Run, _ mode: BucketReclaim.Mode) async throws {
        guard context.follower.state.nodeWithUnreadableData == nil else {
            throw MigrationFault(.cluster, "copied data is unavailable: see `dstnode status`")
        }
        let record = volume.record
        let target = try await volume.target(name, context)
        let isActive = target?.migration == record.migration
        if let target, !isActive, target.migration != 0 || !record.isFinished {
            // Its deletions can be judged once the end is recorded.
            return shared.withLock { $0.pending.versions += mode == .survey ? 0 : 1 }
        }
        var isWhole = record.buckets.contains(name) && !record.incomplete.contains(name)
        if let target, !isActive, isWhole {
            // The bucket may have been restored from a backup that was created during the copy.
            let settings = try await ImportService(context.objects).importSettings(
                of: target.bucket.id)
            isWhole = settings.pastMigration.finishedMs != 0
        }
        let files = Files(
            owner: self, bucket: name, run: run, isActive: isActive, isWhole: isWhole, mode: mode)
        var reclaim = BucketReclaim(objects: context.objects, files: files)
        (reclaim.mode, reclaim.seenUntilMs) = (mode, record.seenUntilMs ?? .max)
        if let target { return try await reclaim.run(target) }
        try await reclaim.run(withoutCopy: volume.store.bucket(name))
    }

    private func checkRemainingCopies(_ situation: ReclaimMachine.Situation) async throws {
        let buckets = situation.buckets
        var remaining = RemainingCopies(seenUntilMs: volume.record.seenUntilMs ?? .max)
        for name in buckets {
            guard let target = try await volume.target(name, context) else { continue }
            try await remaining.add(
                target, context.objects, copies: context.follower.state.replicationFactor)
        }
        let progress = try await runner.readState().progress
        let record = volume.record
        let hasFailed = progress.failures > 0 || progress.failedBuckets > 0
        let known: String? = record.problems.values.first ?? record.userProblems.first
        let failure = hasFailed ? "see `dstnode migrate failures`" : remaining.failure ?? known
        if let failure, !situation.acceptsFailures { throw Self.refusal(failure) }
        let shortage = try await volume.shortage(for: remaining, buckets: buckets)
        guard shortage > 0 else { return }
        throw MigrationFault(
            .permanent,
            "the copy would lack about \(ByteSize.format((shortage >> 20 + 1) << 20)) even without "
                + "MinIO's files, so none were deleted. Enlarge the disks, or delete objects")
    }

    private static func refusal(_ cause: String) -> MigrationFault {
        MigrationFault(
            .permanent,
            "not everything can be copied (\(cause)), and MinIO does not start after a reclaim. "
                + "Nothing was deleted. Resolve that, or use --accept-failures")
    }

    private func requireTrustedCluster(_ timeline: UInt64) throws {
        let state = context.follower.state
        if let reason = context.holdReason { throw MigrationFault(.cluster, reason) }
        guard context.follower.isFresh, runner.gate.unreadiness == nil, state.timeline == timeline,
            volume.preparedTimeline == timeline
        else { throw MigrationFault(.cluster, "the cluster is not healthy: see `dstnode status`") }
    }

    private func keep(_ bucket: String, key: String? = nil, because reason: String) {
        shared.withLock {
            $0.keptCount += 1
            guard $0.kept.count < TakeoverLimits.listedMax else { return }
            $0.kept.append(.init(bucket: bucket, key: key, reason: MigrationFault.bounded(reason)))
        }
    }

    private struct Files: ReclaimedSource {
        let owner: VolumeReclaim
        let bucket: String
        let run: Run
        let isActive: Bool
        /// The bucket here has lost nothing but what clients deleted.
        let isWhole: Bool
        let mode: BucketReclaim.Mode

        func confirmsDeletion(_ key: ObjectKey, _ history: KeyHistory) async throws -> Bool {
            let record = owner.volume.record
            guard isWhole else { return false }
            // The first migration records each deletion. Later it is inferred, which holds only for
            // a file that was there when everything was copied.
            if record.copiedUntilMs == 0 { return isActive }
            let changed = try await owner.volume.store.changeTime(of: key, in: bucket).milliseconds
            // An older version in a rewritten file may be a replica that arrived during a rollback.
            let stored = Set(history.local.map(\.version))
            let isFromRollback = history.source.allSatisfy {
                stored.contains($0.version) || $0.modifiedMs > record.firstStartMs
            }
            return changed <= (isFromRollback ? record.copiedUntilMs : record.firstStartMs)
        }

        /// `mv` and `cp -p` keep a file's date, but not the time of its last change.
        func mayBeForeign(_ key: ObjectKey) async throws -> Bool {
            guard owner.volume.layout.isFileSystem else { return false }
            let changed = try await owner.volume.store.changeTime(of: key, in: bucket)
            return changed.milliseconds > owner.volume.record.firstStartMs
        }

        func storedHeaders(of key: ObjectKey, version: VersionID) async throws -> [String: [UInt8]]
        {
            try await owner.volume.store.storedHeaders(of: key, version: version, in: bucket)
        }

        func stamp(of key: ObjectKey) async throws -> [Int] {
            try await owner.volume.store.stamp(of: key, in: bucket)
        }

        func remove(_ key: ObjectKey, _ history: KeyHistory, stamp: [Int]) async throws {
            guard run.mayDelete else { throw NeedsLockOut() }
            try owner.requireTrustedCluster(run.timeline)
            try await owner.volume.remove(
                key, from: bucket, listed: history.source.first, stamp: stamp)
        }

        func record(_ verdict: BucketReclaim.Verdict, of history: KeyHistory) {
            if case .kept(let reason) = verdict {
                let key = String(decoding: history.key, as: UTF8.self)
                return owner.keep(bucket, key: key, because: reason)
            }
            if mode == .survey { return }
            let bytes = history.source.reduce(0) { $0 &+ $1.size }
            owner.shared.withLock {
                let sum = verdict == .pending ? \ReclaimStatus.pending : \.reclaimed
                $0[keyPath: sum].versions += UInt64(history.source.count)
                $0[keyPath: sum].bytes &+= bytes
            }
        }
    }
}
