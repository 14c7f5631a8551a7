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
    private let keys: AccessKeys
    private let version: String
    private let lastRead = Mutex<BackupSummary?>(nil)

    private var context: any JobContext { records.context }

    package init(
        _ context: any JobContext, version: String, schedule: BackupSchedule?, keys: AccessKeys
    ) {
        records = BackupRecords(context: context)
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

    /// Whether every node supports complete backups.
    var canCopyData: Bool {
        context.follower.state.featureVersion >= FeatureVersion.interoperability
    }

    /// Takes the lease.
    ///
    /// - Parameter schedule: Its interval, and the newest scheduled record that the caller saw.
    package func begin(
        target: String, pinMilliseconds: Int64, withData: Bool,
        schedule: (interval: Int64, previous: String)?
    ) async throws -> BackupProducer {
        let now = context.clocks.wall
        let id = BackupID(at: now, random: .system)
        let command = ProtoBeginBackup.with {
            $0.record.id = "\(id)"
            $0.record.target = target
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
            version: version, sealKeys: keys.sealKeys())
    }

    /// The job by which this gateway writes a backup to its own target.
    func job(
        _ producer: BackupProducer, by schedule: BackupSchedule, leftovers: [BackupID] = []
    ) -> BackupJob {
        BackupJob(
            source: producer, target: schedule.target, leftovers: leftovers,
            data: producer.record.hasData
                ? BackupDataPhase(source: producer, packsAtOnce: Self.packsAtOnce) : nil,
            rate: schedule.rate, clocks: context.clocks,
            warn: { [context] in context.logger.warning("\($0)", metadata: ["error": "\($1)"]) })
    }

    // MARK: Status and metrics

    /// By the last read of the records. Its age keeps growing while the coordinators are down.
    package var status: BackupStatus? { lastRead.withLock { $0 }?.status(at: context.clocks.wall) }

    package func describe(in report: inout ClusterReport) async {
        guard await refresh(), let status else { return }
        report.backup = status
        report.problems += status.problems
    }

    /// Keeps ``status`` current, until cancelled.
    package func monitor() async throws {
        while true {
            let pause = await refresh() ? Self.refreshInterval : .seconds(1)
            try await context.clocks.sleep(for: pause)
        }
    }

    /// - Returns: Whether the records were read. The status has other lines for an outage.
    @discardableResult
    package func refresh() async -> Bool {
        let follower = context.follower
        guard follower.isFresh, follower.state.featureVersion >= FeatureVersion.recovery else {
            return false
        }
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
