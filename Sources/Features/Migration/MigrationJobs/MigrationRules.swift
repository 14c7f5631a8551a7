import AdminAPI
import Core
import Messages
import S3

/// How requests and the job change the migration's record. Pure.
extension ProtoMigration {
    /// With less, each transfer would wait so long for its turn that its connections time out.
    private static let bytesPerSecondPerTransferMin: UInt64 = 256 << 10

    var effectiveConcurrency: Int {
        let byRate = bytesPerSecond == 0 ? .max : bytesPerSecond / Self.bytesPerSecondPerTransferMin
        return Int(max(1, min(UInt64(concurrency), byRate)))
    }

    /// Whether work that began under `other` may go on.
    func continues(_ other: ProtoMigration) -> Bool {
        (id, phase, request, isPaused, effectiveConcurrency)
            == (other.id, other.phase, other.request, other.isPaused, other.effectiveConcurrency)
    }

    /// `request`, with what it leaves open taken from the running migration.
    func completing(_ request: MigrationStart) -> MigrationStart {
        var request = request
        guard isActive else { return request }
        request.account = request.account ?? account
        request.region = request.region ?? source.region.nonEmpty
        request.caCertificates = request.caCertificates ?? source.caCertificates.nonEmpty
        request.checksETags = request.checksETags ?? !source.skipsEtagCheck
        return request
    }

    /// - Parameter request: From ``completing(_:)``.
    func conflict(with request: MigrationStart) -> String? {
        guard isActive else { return nil }
        guard isCopying else { return Self.isEnding }
        if isTakeover, request.url != source.url {
            return "A MinIO volume is being taken over. See `dstnode migrate status`."
        }
        return request.owner == account
            ? nil : "The running migration copies to the account \(account), which cannot change."
    }

    /// - Parameter newID: Used unless a migration is running.
    mutating func start(
        _ request: MigrationStart, source: ProtoMigrationSource, newID: UInt64, at now: WallTime
    ) throws(S3Error) {
        if let text = conflict(with: request) { throw S3Error(.invalidRequest, text) }
        if !isActive {
            // A cancelled migration may be taken up under another address of its source.
            let hidden = phase == .cancelled || self.source.url == source.url ? hiddenNames : []
            self = .with { [revision] in
                $0.hiddenNames = hidden
                ($0.id, $0.revision, $0.startedMs) = (newID, revision, now.milliseconds)
                $0.account = request.owner
                $0.takesAllBuckets = request.buckets?.isEmpty ?? true
                $0.concurrency = UInt32(MigrationStart.defaultConcurrency)
                $0.intervalSeconds = UInt32(MigrationStart.defaultIntervalSeconds)
            }
        }
        self.source = source
        (phase, acceptsFailures, acceptsHiddenKeys) = (.copying, false, false)
        self.request += 1
        if let seconds = request.intervalSeconds { intervalSeconds = UInt32(clamping: seconds) }
        try resume(request.limits)
    }

    mutating func pause() throws(S3Error) {
        try requireCopying()
        isPaused = true
    }

    mutating func resume(_ limits: MigrationResume) throws(S3Error) {
        if let text = limits.problem { throw S3Error(.invalidRequest, text) }
        try requireCopying()
        isPaused = false
        if let rate = limits.bytesPerSecond { bytesPerSecond = rate }
        if let count = limits.concurrency { concurrency = UInt32(count) }
    }

    mutating func finish(acceptingFailures: Bool, hiddenKeys: Bool = false) throws(S3Error) {
        if phase == .closing || phase == .finished { return }
        try requireCopying()
        (phase, isPaused, acceptsFailures) = (.lastPass, false, acceptingFailures)
        acceptsHiddenKeys = hiddenKeys
        request += 1
    }

    /// A last pass begins again, since it may be past the new names.
    mutating func remember(_ names: [ProtoHiddenName]) throws(S3Error) {
        let before = self
        var known = Set(hiddenNames)
        var bytes = hiddenNames.reduce(0) { $0 + $1.recordBytes }
        for name in names where known.insert(name).inserted {
            bytes += name.recordBytes
            if bytes <= MigrationRecordLimits.hiddenBytesMax {
                hiddenNames.append(name)
            } else {
                hasMoreHiddenNames_p = true
            }
        }
        guard self != before else { return }
        try requireCopying()
        if phase == .lastPass { request += 1 }
    }

    mutating func cancel() throws(S3Error) {
        if phase == .cancelling || phase == .cancelled { return }
        try requireCopying()
        (phase, isPaused) = (.cancelling, false)
    }

    /// Decides a `finish` by a complete pass, if that began after it.
    ///
    /// - Parameter isExhaustive: Otherwise its failures cannot be accepted.
    mutating func conclude(after pass: ProtoMigrationPass, isExhaustive: Bool) {
        guard phase == .lastPass, pass.request == request, !isPaused else { return }
        phase = pass.failures == 0 || acceptsFailures && isExhaustive ? .closing : .copying
    }

    func requireCopying() throws(S3Error) {
        if isCopying { return }
        let none = "No migration is running. Start one with `dstnode migrate start`."
        throw S3Error(.invalidRequest, isActive ? Self.isEnding : none)
    }

    private static let isEnding = "The migration is ending. See `dstnode migrate status`."
}

extension ProtoHiddenName {
    fileprivate var recordBytes: Int { bucket.utf8.count + name.count + version.count + 16 }
}

extension ProtoMigrationPass {
    var failures: UInt64 { counts.failed &+ UInt64(failedBuckets) }
}

extension MigrationStart {
    var owner: String { account ?? UserName.builtIn }
    var limits: MigrationResume { .init(bytesPerSecond: bytesPerSecond, concurrency: concurrency) }

    /// An option that is out of range.
    var problem: String? {
        if let intervalSeconds, !Self.intervalSecondsRange.contains(intervalSeconds) {
            return "The interval must be between 1 second and 7 days, not \(intervalSeconds) s."
        }
        return limits.problem
    }
}

extension MigrationResume {
    var problem: String? {
        let (counts, rates) = (MigrationStart.concurrencyRange, MigrationStart.bytesPerSecondRange)
        if let concurrency, !counts.contains(concurrency) {
            return "The concurrency must be between 1 and \(counts.upperBound), not \(concurrency)."
        }
        guard let rate = bytesPerSecond, rate != 0, !rates.contains(rate) else { return nil }
        return "The rate must be between 1 KiB and 1 TiB per second, or unlimited, not \(rate) B."
    }
}

extension String {
    var nonEmpty: String? { isEmpty ? nil : self }
}
