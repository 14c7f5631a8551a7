import AdminAPI
import Core
import Messages

/// The status, from the catalogue's records. Pure.
extension MigrationStatus {
    /// A shorter wait is no problem of the cluster.
    private static let waitMillisecondsMax: Int64 = 300_000
    static let noticeSubject = "earlier migration"

    init(_ record: ProtoMigrationState, now: WallTime) {
        let (migration, progress) = (record.migration, record.progress)
        self.init(state: State(record))
        summary = "none"
        guard state != .none else { return }
        id = Hex.encode(withUnsafeBytes(of: migration.id.bigEndian, Array.init))
        (source, account, isPaused) = (migration.source.url, migration.account, migration.isPaused)
        startedMilliseconds = migration.startedMs
        endedMilliseconds = migration.isActive ? nil : migration.endedMs
        bytesPerSecondLimit = migration.bytesPerSecond == 0 ? nil : migration.bytesPerSecond
        concurrency = Int(migration.concurrency)
        intervalSeconds = Int(migration.intervalSeconds)
        total = progress.hasTotal ? Size(progress.total) : nil
        copied = Size(progress.copied)
        if progress.hasLastPass { lastPass = Pass(progress.lastPass, of: migration) }
        completeAsOfMilliseconds = progress.succeededMs == 0 ? nil : progress.succeededMs
        failures = progress.failures + UInt64(progress.failedBuckets)
        bucketCount = Int(record.bucketCount) - (migration.isTakeover ? 1 : 0)
        if migration.isCopying, progress.hasPass { pass = Pass(progress.pass, of: migration) }
        if pass != nil, progress.obstacle.isEmpty {
            rate = Size(versions: progress.versionsPerSecond, bytes: progress.bytesPerSecond)
        }
        if migration.isActive, !progress.obstacle.isEmpty, progress.waitsFor != .paused {
            waitingReason = progress.obstacle
            isWaitingForSpace = progress.waitsFor == .lacksSpace
        }
        let failed = failures == 1 ? "1 failure" : "\(failures) failures"
        summary = "from \(migration.source.url), \(activity)" + (failures > 0 ? ", \(failed)" : "")
        if migration.isCopying, failures > 0 {
            problems.append("the migration has \(failed): see `dstnode migrate failures`")
        }
        let waited = now.milliseconds - progress.obstacleSinceMs
        if let waitingReason, waited >= Self.waitMillisecondsMax || waitsForSpace {
            problems.append("the migration has waited for \(waited / 60_000) min: \(waitingReason)")
        }
    }

    private var activity: String {
        let word = isPaused ? "paused" : waitingReason == nil ? state.rawValue : "waiting"
        func bytes(_ size: Size) -> String { ByteSize.format(Int(clamping: size.bytes)) }
        if let pass {
            return "\(word): pass \(pass.number) at \(bytes(pass.compared))"
                + (total.map { " of \(bytes($0))" } ?? "")
        }
        guard state == .running, let lastPass else { return word }
        return "\(word): pass \(lastPass.number) made \(lastPass.changes) "
            + (lastPass.changes == 1 ? "change" : "changes")
    }

    mutating func add(_ list: ProtoMigrationBucketList) {
        let omissions = Dictionary(list.settings.map { ($0.bucket, $0.omissions) }) { $1 }
        buckets = list.buckets.filter { !isTakeover || $0.name != TakeoverRecord.systemRow }.map {
            row in
            var bucket = Bucket(name: row.name)
            bucket.isOpen = row.stage == .open
            bucket.total = row.hasTotal ? Size(row.knownTotal) : nil
            bucket.compared = Size(versions: row.counts.versions, bytes: row.counts.bytes)
            bucket.copied = Size(row.copied)
            (bucket.failures, bucket.problem) = (row.failures, row.problem.nonEmpty)
            bucket.omissions = omissions[row.name, default: []].map {
                Omission(subject: $0.subject, reason: $0.reason)
            }
            if !row.notice.isEmpty {
                bucket.omissions.append(Omission(subject: Self.noticeSubject, reason: row.notice))
            }
            return bucket
        }
    }
}

extension MigrationStatus.State {
    init(_ record: ProtoMigrationState) {
        switch record.migration.phase {
        case .none, .UNRECOGNIZED: self = .none
        case .copying:
            self = record.progress.openedRequest == record.migration.request ? .running : .starting
        case .lastPass, .closing: self = .finishing
        case .cancelling: self = .cancelling
        case .finished: self = .finished
        case .cancelled: self = .cancelled
        }
    }
}

extension MigrationStatus.Size {
    fileprivate init(_ size: ProtoMigrationSize) {
        self.init(versions: size.versions, bytes: size.bytes)
    }
}

extension MigrationStatus.Pass {
    fileprivate init(_ pass: ProtoMigrationPass, of migration: ProtoMigration) {
        self.init(number: pass.number, startedMilliseconds: pass.startedMs)
        finishedMilliseconds = pass.finishedMs == 0 ? nil : pass.finishedMs
        isAfterRequest = pass.request == migration.request
        compared = .init(versions: pass.counts.versions, bytes: pass.counts.bytes)
        copied = .init(versions: pass.counts.copied, bytes: pass.counts.copiedBytes)
        changes = pass.counts.copied + pass.counts.updated + pass.counts.removed
        failures = pass.failures
    }
}

extension MigrationFailureList {
    init(buckets: [ProtoMigrationBucket], versions: [ProtoMigrationFailure]) {
        let whole = buckets.filter { !$0.problem.isEmpty }.map {
            Failure(bucket: $0.name, reason: $0.problem)
        }
        let single = versions.map {
            Failure(
                bucket: $0.bucket, key: String(decoding: $0.key, as: UTF8.self),
                version: $0.version.nonEmpty, reason: $0.reason)
        }.sorted { ($0.bucket, $0.key ?? "") < ($1.bucket, $1.key ?? "") }
        let count = max(buckets.reduce(0) { $0 + $1.failures }, UInt64(single.count))
        self.init(count: count + UInt64(whole.count), failures: whole + single)
    }
}

extension ProtoMigrationProgress {
    /// Before feature version 7, only the obstacle's text is stored.
    var waitsFor: ObstacleKind {
        guard obstacleKind == .unspecified else { return obstacleKind }
        if obstacle == MigrationLedger.paused { return .paused }
        return obstacle == MigrationStatus.lacksSpace ? .lacksSpace : .other
    }
}
