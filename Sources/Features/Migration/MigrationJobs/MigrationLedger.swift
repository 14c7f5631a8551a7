import Core
import Foundation
import Messages
import Migration

/// The progress of a migration in the lease holder's memory, and what of it is not yet in the
/// catalogue. Pure.
struct MigrationLedger {
    /// The obstacle by which the job confirms that it has stopped for a pause.
    static let paused = "paused"
    private static let rateSamples = 6

    private(set) var progress: ProtoMigrationProgress
    private var rows: [String: ProtoMigrationBucket] = [:]
    private var changed: Set<String> = []
    private var failures: [ProtoMigrationFailure] = []
    private var transferred = ProtoMigrationSize()
    private var samples: [(time: UInt64, transferred: ProtoMigrationSize)] = []

    init(_ progress: ProtoMigrationProgress) { self.progress = progress }

    // MARK: Buckets

    subscript(name: String) -> ProtoMigrationBucket {
        get { rows[name] ?? ProtoMigrationBucket() }
        set {
            guard rows[name] != nil else { return }
            rows[name] = newValue
            changed.insert(name)
        }
    }

    func names(where isWanted: (ProtoMigrationBucket) -> Bool = { _ in true }) -> [String] {
        rows.values.filter(isWanted).map(\.name).sorted()
    }

    /// Rows that it has already are newer than the stored ones.
    mutating func add(_ stored: [ProtoMigrationBucket]) {
        for row in stored where rows[row.name] == nil { rows[row.name] = row }
    }

    mutating func drop(_ name: String) { rows[name] = nil }

    mutating func finishOpening(request: UInt64) { progress.openedRequest = request }

    // MARK: Passes

    /// The buckets that the running pass has not been through.
    var remaining: [String] { names { $0.pass != progress.pass.number || !$0.isPassOver } }

    /// Whether the last pass has been through all that the source still has of the open buckets.
    /// One that a refused key has cut short lists none of the objects that it has left out.
    var isExhaustive: Bool {
        rows.values.allSatisfy {
            $0.stage == .planned
                || ["", SourceBuckets.replaced, SourceBucket.absence(of: $0.name)]
                    .contains($0.problem)
        }
    }

    /// Keeps a running pass that began after the same request.
    mutating func beginPass(request: UInt64, at now: WallTime) {
        if progress.hasPass, progress.pass.request == request { return }
        let used = [progress.pass.number, progress.lastPass.number] + rows.values.map(\.pass)
        progress.pass = .with {
            ($0.number, $0.request) = ((used.max() ?? 0) + 1, request)
            $0.startedMs = now.milliseconds
        }
    }

    /// - Returns: The row, with the cursor at which the running pass continues.
    mutating func begin(_ name: String) -> ProtoMigrationBucket {
        var row = self[name]
        guard row.pass != progress.pass.number else { return row }
        row.lastFailed = row.failures
        (row.pass, row.cursor, row.isPassOver) = (progress.pass.number, Data(), false)
        row.clearCounts()
        self[name] = row
        return row
    }

    /// Counts changes at once: a pass that resumes at the cursor does not repeat them.
    mutating func count(_ delta: PassCounts, in name: String) {
        guard delta.copiedVersions + delta.updatedVersions + delta.removedVersions > 0 else {
            return
        }
        var row = self[name]
        // The problem of its last pass has ended, and this one may take days.
        row.problem = ""
        row.counts.copied += UInt64(delta.copiedVersions)
        row.counts.copiedBytes += UInt64(delta.copiedBytes)
        row.counts.updated += UInt64(delta.updatedVersions)
        row.counts.removed += UInt64(delta.removedVersions)
        row.copied.versions += UInt64(delta.copiedVersions)
        row.copied.bytes += UInt64(delta.copiedBytes)
        row.recopied += UInt64(delta.recopiedVersions)
        transferred.versions += UInt64(delta.copiedVersions)
        self[name] = row
    }

    /// - Parameter counts: Since `start`, the row from ``begin(_:)``.
    mutating func reach(_ cursor: [UInt8], counts: PassCounts, from start: ProtoMigrationBucket) {
        // The source may list a key that is too long for a row.
        var row = self[start.name]
        if cursor.count <= 2 * Limits.objectKeyBytesMax { row.cursor = Data(cursor) }
        row.counts.versions = start.counts.versions + UInt64(counts.versions)
        row.counts.bytes = start.counts.bytes &+ UInt64(clamping: counts.bytes)
        row.counts.failed = start.counts.failed + UInt64(counts.failedVersions)
        self[start.name] = row
        proceed()
    }

    /// - Returns: Whether the unsaved failures fill a command.
    mutating func add(_ failure: ObjectFailure, in name: String) -> Bool {
        var entry = ProtoMigrationFailure()
        (entry.bucket, entry.pass) = (name, progress.pass.number)
        entry.key = Data(failure.key.prefix(2 * Limits.objectKeyBytesMax))
        entry.version = failure.version?.description ?? ""
        entry.reason = MigrationFault.bounded(failure.reason)
        failures.append(entry)
        return failures.count >= MigrationRecordLimits.rowsMax
    }

    mutating func end(_ name: String, problem: String?) {
        var row = begin(name)
        (row.isPassOver, row.cursor, row.problem) = (true, Data(), problem ?? "")
        if problem == nil {
            row.lastFailed = row.counts.failed
            row.total = .with { ($0.versions, $0.bytes) = (row.counts.versions, row.counts.bytes) }
        }
        self[name] = row
    }

    mutating func endPass(at now: WallTime) {
        sum()
        progress.lastPass = progress.pass
        progress.lastPass.finishedMs = now.milliseconds
        if progress.lastPass.failures == 0 { progress.succeededMs = progress.pass.startedMs }
        progress.clearPass()
        proceed()
    }

    // MARK: Waits and the rate

    /// - Returns: Whether the job was working until now.
    @discardableResult
    mutating func wait(on fault: MigrationFault, at now: WallTime, featureVersion: Int) -> Bool {
        let isNew = progress.obstacle.isEmpty
        if isNew { progress.obstacleSinceMs = now.milliseconds }
        progress.obstacle = fault.text
        progress.obstacleKind =
            featureVersion >= FeatureVersion.typedCauses ? fault.obstacle : .unspecified
        samples = []
        return isNew
    }

    mutating func proceed() {
        (progress.obstacle, progress.obstacleKind, progress.obstacleSinceMs) = ("", .unspecified, 0)
    }

    mutating func charge(bytes: Int) { transferred.bytes += UInt64(bytes) }

    /// Call about once a second.
    mutating func sample(at now: MonotonicTime) {
        samples = samples.suffix(Self.rateSamples - 1) + [(now.milliseconds, transferred)]
        let (time, first) = samples[0]
        let elapsed = max(1, now.milliseconds - time)
        progress.bytesPerSecond = (transferred.bytes - first.bytes) * 1000 / elapsed
        progress.versionsPerSecond = (transferred.versions - first.versions) * 1000 / elapsed
        // A large object keeps the cursor from moving.
        let flowing = zip(samples, samples.dropFirst()).count { $0.transferred != $1.transferred }
        if flowing >= Self.rateSamples / 2 { proceed() }
    }

    // MARK: Saving

    /// At least one. In this order, a cursor is never stored before the failures behind it, nor
    /// the end of a pass before its rows.
    mutating func takeCommands() -> [ProtoRecordMigration] {
        sum()
        var (failures, buckets) = (self.failures[...], changed.compactMap { rows[$0] }[...])
        (self.failures, changed) = ([], [])
        var commands: [ProtoRecordMigration] = []
        repeat {
            var command = ProtoRecordMigration()
            command.failures = Array(failures.prefix(MigrationRecordLimits.rowsMax))
            failures.removeFirst(command.failures.count)
            if failures.isEmpty {
                command.buckets = Array(buckets.prefix(MigrationRecordLimits.rowsMax))
                buckets.removeFirst(command.buckets.count)
                if buckets.isEmpty { command.progress = progress }
            }
            commands.append(command)
        } while !failures.isEmpty || !buckets.isEmpty
        return commands
    }

    private mutating func sum() {
        var (total, copied) = (ProtoMigrationSize(), ProtoMigrationSize())
        var pass = progress.pass
        (pass.counts, pass.failedBuckets) = (ProtoMigrationCounts(), 0)
        (progress.failures, progress.failedBuckets) = (0, 0)
        for row in rows.values {
            total.add(row.knownTotal)
            copied.add(row.copied)
            progress.failures += row.failures
            if !row.problem.isEmpty { progress.failedBuckets += 1 }
            guard row.pass == pass.number else { continue }
            pass.counts.add(row.counts)
            if row.isPassOver, !row.problem.isEmpty { pass.failedBuckets += 1 }
        }
        (progress.total, progress.copied) = (total, copied)
        if rows.values.contains(where: { !$0.hasTotal && $0.problem.isEmpty }) {
            progress.clearTotal()
        }
        if progress.hasPass { progress.pass = pass }
    }
}

extension ProtoMigrationBucket {
    /// Those of the last pass count until this one has reached its end.
    var failures: UInt64 { max(lastFailed, counts.failed) }

    /// The source may have grown since it was counted.
    var knownTotal: ProtoMigrationSize {
        .with {
            $0.versions = max(total.versions, counts.versions)
            $0.bytes = max(total.bytes, counts.bytes)
        }
    }
}

// Sizes come from the source, so their sums must not trap.
extension ProtoMigrationSize {
    fileprivate mutating func add(_ other: Self) {
        versions += other.versions
        bytes &+= other.bytes
    }
}

extension ProtoMigrationCounts {
    fileprivate mutating func add(_ other: Self) {
        versions += other.versions
        bytes &+= other.bytes
        copied += other.copied
        copiedBytes += other.copiedBytes
        updated += other.updated
        removed += other.removed
        failed += other.failed
    }
}

extension ProtoMigrationBucket {
    /// The different versions that passes have copied, also those that have been deleted since.
    package var distinctCopies: UInt64 { copied.versions - min(recopied, copied.versions) }
}
