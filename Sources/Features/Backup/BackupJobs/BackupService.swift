import Access
import AdminAPI
import Backup
import Core
import Jobs
import Messages
import NIOCore
import Synchronization

/// Begins backups, and reads their part of the status and the metrics.
package final class BackupService: Sendable {
    /// For each of the two reads behind a status.
    private static let statusTimeout = TimeAmount.seconds(1)
    /// Fewer than in the CLI: the gateway's memory is for its clients.
    private static let packsAtOnce = 2
    private static let refreshInterval = Duration.seconds(10)

    package let records: BackupRecords
    let schedule: BackupSchedule?
    /// Set with ``schedule``.
    let targetMonitor: TargetMonitor?
    private let keys: AccessKeys
    private let version: String
    private let lastRead = Mutex<BackupSummary?>(nil)

    private var context: any JobContext { records.context }

    package init(
        _ context: any JobContext, version: String, schedule: BackupSchedule?, keys: AccessKeys
    ) {
        let records: BackupRecords = BackupRecords(context: context)
        self.records = records
        targetMonitor = schedule.map { TargetMonitor($0, records: records) }
        self.version = version
        self.schedule = schedule
        self.keys = keys
    }

    package func list() async throws -> BackupList {
        let known = try await records.list()
        let summary = BackupSummary(
            records: known, pinnedBytes: try await records.pinnedBytes(of: known))
        var list = BackupList(backups: summary.reports)
        list.configuredTarget = schedule.map { "\($0.target.location)" }
        return list
    }

    /// Takes the lease for a scheduled backup.
    func begin(by schedule: BackupSchedule, after known: [ProtoBackupRecord], targetID: String?)
        async throws -> BackupProducer
    {
        let withData: Bool = schedule.withData
        let previous: String = known.last(where: \.isScheduled)?.id ?? ""
        return try await begin(
            target: "\(schedule.target.location)", targetID: targetID,
            pinMilliseconds: withData ? 0 : schedule.plan.pinMilliseconds, withData: withData,
            schedule: (schedule.plan.intervalMilliseconds, previous))
    }

    /// Takes the lease.
    ///
    /// - Parameter schedule: Its interval, and the newest scheduled record that the caller saw.
    package func begin(
        target: String, targetID: String? = nil, pinMilliseconds: Int64, withData: Bool,
        schedule: (interval: Int64, previous: String)?
    ) async throws -> BackupProducer {
        let now = context.clocks.wall
        let id = BackupID(at: now, random: .system)
        let command = ProtoBeginBackup.with {
            $0.record.id = "\(id)"
            $0.record.target = target
            $0.record.targetID = targetID ?? ""
            $0.record.isScheduled = schedule != nil
            $0.record.intervalMs = schedule?.interval ?? 0
            $0.record.startedMs = now.milliseconds
            $0.record.pinExpiresMs = now.milliseconds + pinMilliseconds
            if withData { $0.record.data = ProtoBackupData() }
            $0.previous = schedule?.previous ?? ""
        }
        try await records.propose(.beginBackup(command))
        if context.follower.state.bucketsByName.values.contains(where: { $0.migration == .active })
        {
            context.logger.warning(
                "the backup lacks the objects that the running migration has not copied",
                metadata: ["backup": "\(id)"])
        }
        return producer(id, command.record)
    }

    package func producer(_ id: BackupID, _ record: ProtoBackupRecord) -> BackupProducer {
        BackupProducer(
            id: id, record: record, records: records, key: BackupKey(context.ring.currentKey),
            version: version, secretEncryptionKeys: keys.secretEncryptionKeys())
    }

    /// The job by which this gateway writes a backup to its own target.
    func job(
        _ producer: BackupProducer, by schedule: BackupSchedule, leftovers: [BackupID] = [],
        isTargetAccepted: Bool = false
    ) -> BackupJob {
        var job: BackupJob = BackupJob(
            source: producer, target: schedule.target, leftovers: leftovers,
            data: producer.record.hasData
                ? BackupDataPhase(source: producer, packsAtOnce: Self.packsAtOnce) : nil,
            rate: schedule.rate, clocks: context.clocks,
            warn: { [context] in context.logger.warning("\($0)", metadata: ["error": "\($1)"]) })
        let id: String = producer.record.targetID
        let marker: TargetMarker? =
            id.isEmpty ? nil : producer.claim.map { TargetMarker(cluster: $0.cluster, id: id) }
        job.identity = targetMonitor.map {
            TargetIdentity(monitor: $0, marker: marker, isAccepted: isTargetAccepted)
        }
        return job
    }

    /// Reads a sample of a finished backup, and records the result.
    ///
    /// - Returns: Whether the sample is intact.
    @discardableResult
    func readBack(_ manifest: BackupManifest, from target: any BackupTarget) async -> Bool {
        var failure: String = ""
        do {
            let backup: StoredBackup = try await BackupInventory(of: target, only: manifest.id)
                .newest(at: context.clocks.wall)
            try await BackupSample(try backup.authenticate(with: context.ring.allKeys)).read()
        } catch {
            guard !Task.isCancelled else { return false }
            failure = BackupProducer.shortened("\(error)")
            context.logger.error(
                "cannot read a backup back",
                metadata: ["backup": "\(manifest.id)", "error": "\(error)"])
        }
        await note(.readBack(failure), on: manifest.id)
        return failure.isEmpty
    }

    /// Adds to a backup's record.
    func note(_ change: ProtoChangeBackup.OneOf_Change, on id: BackupID) async {
        guard !Task.isCancelled else { return }
        do { try await records.change("\(id)", change) } catch {
            context.logger.warning(
                "cannot update the record of a backup", metadata: ["error": "\(error)"])
        }
    }

    // MARK: Status and metrics

    /// By the last read of the records and the target. Its age keeps growing while the coordinators
    /// are down.
    package var status: BackupStatus? {
        lastRead.withLock { $0 }?.status(
            at: context.clocks.wall, target: schedule?.findings ?? TargetFindings())
    }

    package func describe(in report: inout ClusterReport) async {
        guard await refresh() else { return }
        await targetMonitor?.refresh()
        guard let status else { return }
        report.backup = status
        // The heartbeats carry the target's problem too.
        let reported = Set(report.nodes.flatMap(\.problems))
        report.add(.backup, status.problems.filter { !reported.contains($0) })
        if let warning = schedule?.findings.warning {
            report.notes = (report.notes ?? []) + [warning]
        }
    }

    /// Keeps ``status`` current, until cancelled.
    package func monitor() async throws {
        async let _: Void? = targetMonitor?.run()
        while true {
            let isRead: Bool = await refresh()
            if isRead { targetMonitor?.requestIfDue() }
            try await context.clocks.sleep(for: isRead ? Self.refreshInterval : .seconds(1))
        }
    }

    /// - Returns: Whether the records were read. The status has other lines for an outage.
    @discardableResult
    package func refresh() async -> Bool {
        guard context.follower.isFresh else { return false }
        var known: [ProtoBackupRecord]?
        var pinned = lastRead.withLock { $0?.pinnedBytes } ?? [:]
        do {
            let list = try await records.list(within: Self.statusTimeout)
            known = list
            pinned = try await records.pinnedBytes(of: list, within: Self.statusTimeout)
        } catch {
            context.logger.debug("cannot read the backups' state", metadata: ["error": "\(error)"])
        }
        guard let known else { return false }
        lastRead.withLock { $0 = BackupSummary(records: known, pinnedBytes: pinned) }
        return true
    }
}
