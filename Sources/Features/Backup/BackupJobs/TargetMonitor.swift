import Backup
import Core
import Jobs
import Messages
import Synchronization

/// What a gateway last found in its `BACKUP_TARGET`.
struct TargetFindings: Sendable {
    /// `nil` on a gateway without a target, and until it has looked.
    var location: String?
    /// The recorded backups that are not there, or not whole.
    var missing: Set<String> = []
    /// Why the target is absent, or cannot be read.
    var problem: String?
    var isAbsent: Bool = false
    /// Why its location is a poor one.
    var warning: String?
}

/// Looks into a gateway's `BACKUP_TARGET`: regularly, for each status, and before each backup.
final class TargetMonitor: Sendable {
    private struct State {
        var finishedAt: MonotonicTime?
        var count: UInt64 = 0
    }

    /// A request to an object store costs money.
    private static let storePause: Duration = .seconds(300)
    private static let storePauseMin: Duration = .seconds(30)
    private static let directoryPause: Duration = .seconds(10)
    private static let statusWait: (pause: Duration, count: Int) = (.milliseconds(10), 200)
    private static let attemptsMax: Int = 3

    private let schedule: BackupSchedule
    private let records: BackupRecords
    private let state: Mutex<State> = Mutex(State())
    private let requests = AsyncStream.makeStream(
        of: Void.self, bufferingPolicy: .bufferingNewest(1))

    var target: any BackupTarget { schedule.target }
    private var context: any JobContext { records.context }

    init(_ schedule: BackupSchedule, records: BackupRecords) {
        self.schedule = schedule
        self.records = records
    }

    /// Serves the requests below, until cancelled. A target that hangs delays only this task.
    func run() async {
        for await _ in requests.stream {
            do { _ = try await inspect() } catch {
                context.logger.debug(
                    "cannot inspect the backup target", metadata: ["error": "\(error)"])
            }
        }
    }

    func request() { requests.continuation.yield() }

    func requestIfDue() {
        _ = request(after: isDirectory ? Self.directoryPause : Self.storePause)
    }

    /// Waits briefly for new findings.
    func refresh() async {
        let before: UInt64 = state.withLock { $0.count }
        guard request(after: isDirectory ? .zero : Self.storePauseMin) else { return }
        for _ in 0..<Self.statusWait.count where state.withLock({ $0.count }) == before {
            do { try await context.clocks.sleep(for: Self.statusWait.pause) } catch { return }
        }
    }

    private var isDirectory: Bool { if case .directory = target.location { true } else { false } }

    private func request(after pause: Duration) -> Bool {
        let wait: UInt64 = min(pause.wholeMilliseconds, UInt64(schedule.plan.intervalMilliseconds))
        if let last = state.withLock({ $0.finishedAt }),
            context.clocks.monotonic.milliseconds < last.milliseconds + wait
        {
            return false
        }
        request()
        return true
    }

    /// Reads the records and then the target, and keeps the findings.
    func inspect() async throws -> TargetInspection {
        defer {
            let now: MonotonicTime = context.clocks.monotonic
            state.withLock { $0 = State(finishedAt: now, count: $0.count + 1) }
        }
        do {
            var known: [ProtoBackupRecord] = try await records.list()
            var inspection: TargetInspection = try await compare(with: known)
            // Another gateway may have pruned in between.
            for _ in 1..<Self.attemptsMax where !inspection.missing.isEmpty {
                let current: [ProtoBackupRecord] = try await records.list()
                if current.map(\.id) == known.map(\.id) { break }
                known = current
                inspection = try await compare(with: known)
            }
            publish(
                TargetFindings(
                    location: "\(target.location)", missing: inspection.missing,
                    problem: inspection.absence, isAbsent: inspection.absence != nil,
                    warning: try await target.fileSystem().flatMap(schedule.warning)))
            return inspection
        } catch let error as BackupError {
            var findings: TargetFindings = schedule.findings
            findings.problem = "the backup target cannot be read: \(error)"
            findings.isAbsent = false
            publish(findings)
            throw error
        }
    }

    private func compare(with known: [ProtoBackupRecord]) async throws -> TargetInspection {
        guard let cluster = context.follower.state.cluster else { throw CancellationError() }
        let location: String = "\(target.location)"
        let root: TargetListing = try await target.list("")
        var present: Set<String> = Set(root.directories)
        // Only the backups that the status names are opened: the last, and the last with all data.
        let candidates: [ProtoBackupRecord] = known.reversed().filter {
            $0.target == location && $0.state == .complete && present.contains($0.id)
        }
        var hasFoundOne: Bool = false
        var damaged: Set<String> = []
        for record in candidates where !hasFoundOne || record.hasAllData {
            guard let id = BackupID(record.id),
                let backup = try await BackupInventory(of: target, only: id).entries.first?.backup
            else {
                present.remove(record.id)
                continue
            }
            guard try await isWhole(backup) else {
                damaged.insert(record.id)
                continue
            }
            if record.hasAllData { break }
            hasFoundOne = true
        }
        return TargetInspection(
            of: location, records: known,
            marker: try await TargetMarker.read(of: cluster, in: root, from: target)?.id,
            present: present, damaged: damaged)
    }

    private func isWhole(_ backup: StoredBackup) async throws -> Bool {
        do {
            try await backup.checkPresent()
            return !backup.isMarkedDamaged
        } catch let error as BackupError where error.isDamage {
            return false
        }
    }

    private func publish(_ findings: TargetFindings) {
        let before: TargetFindings = schedule.replaceFindings(with: findings)
        if findings.isAbsent, let problem = findings.problem, problem != before.problem {
            context.logger.error("backups have stopped", metadata: ["reason": "\(problem)"])
        }
        if let warning = findings.warning, warning != before.warning {
            context.logger.warning(
                "the backup target is unsafe", metadata: ["reason": "\(warning)"])
        }
    }
}
