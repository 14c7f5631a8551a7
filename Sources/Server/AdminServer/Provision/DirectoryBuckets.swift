import Access
import Core
import Logging
import Provisioning
import S3
import Synchronization

/// Creates a bucket for each directory that appears on a drive, as MinIO does.
///
/// A directory creates its bucket once. When the bucket is deleted, the directory is removed, or
/// stays on record if it cannot be.
package final class DirectoryBuckets: Sendable {
    private struct Progress {
        var started: UInt64 = 0
        var finished: UInt64 = 0
        /// When the pass in progress started.
        var startedAt: UInt64?
        /// Buckets deleted through this gateway, which its watch may not show yet.
        var deleted: Set<String> = []
    }

    /// The paths of the directories that earlier passes have seen.
    private struct SeenDirectories {
        var adopted: Set<String>
        var recorded: Set<String>
        var ignored: Set<String> = []
        /// Adopted directories that remain although their buckets are deleted.
        var remains: Set<String> = []
        var lastError: String?
    }

    private static let period = Duration.seconds(2)
    /// The minimum time between passes, however many requests ask for one.
    private static let pause = Duration.milliseconds(5)
    private static let waitMilliseconds: UInt64 = 5_000
    private static let deletedMax = 1_000

    private let drives: BucketDrives
    private let provisioner: Provisioner
    private let mayCreate: @Sendable () -> Bool
    private let thread = DiskThread(name: "directories", jobCountMax: 2)
    private let wakeUps = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
    private let progress = Mutex(Progress())

    /// - Parameter mayCreate: Whether the gateway is ready, and so has created the declared
    ///   buckets.
    package init(
        _ drives: BucketDrives, provisioner: Provisioner, mayCreate: @escaping @Sendable () -> Bool
    ) {
        self.drives = drives
        self.provisioner = provisioner
        self.mayCreate = mayCreate
    }

    private var context: AdminContext { provisioner.context }
    private var now: UInt64 { context.clocks.monotonic.milliseconds }

    /// Waits, for a bounded time, until the buckets reflect the directories that exist now.
    package func synchronize(deleted bucket: String? = nil) async throws {
        guard mayCreate() else { return }
        let (wanted, since) = progress.withLock { progress in
            if let bucket, progress.deleted.count < Self.deletedMax {
                progress.deleted.insert(bucket)
            }
            return (progress.started + 1, progress.startedAt)
        }
        wakeUps.continuation.yield()
        // A pass that hangs on a disk delays only the first requests.
        let deadline = (since ?? now) + Self.waitMilliseconds
        var backoff = Backoff(from: .milliseconds(1), to: .milliseconds(50), factor: 1.3)
        while progress.withLock({ $0.finished < wanted }), now < deadline {
            try await context.clocks.sleep(for: backoff.next())
        }
    }

    /// Runs until cancelled.
    package func run() async throws {
        defer { thread.stop() }
        var backoff = Backoff(from: .milliseconds(5), to: .milliseconds(250), factor: 1.03)
        while !mayCreate() { try await context.clocks.sleep(for: backoff.next()) }
        progress.withLock { $0.startedAt = now }
        let record = try await onDisk { $0.readRecord() }
        var seen = SeenDirectories(adopted: record, recorded: record)
        async let _: Void = tick()
        for await _ in wakeUps.stream {
            let deleted = progress.withLock { progress in
                (progress.started, progress.startedAt) = (progress.started + 1, now)
                return exchange(&progress.deleted, with: [])
            }
            do { try await pass(&seen, deleted: deleted) } catch { try report(error, &seen) }
            do { try await save(&seen) } catch { try report(error, &seen) }
            progress.withLock { ($0.finished, $0.startedAt) = ($0.started, nil) }
            try await context.clocks.sleep(for: Self.pause)
        }
    }

    private func tick() async throws {
        while true {
            wakeUps.continuation.yield()
            try await context.clocks.tick(every: Self.period)
        }
    }

    private func pass(_ seen: inout SeenDirectories, deleted: Set<String>) async throws {
        guard mayCreate() else { return }
        let known = seen.adopted.union(seen.ignored)
        let (present, requests) = try await onDisk { $0.scan(known: known) }
        seen.adopted.formIntersection(present)
        seen.remains.formIntersection(present)
        seen.ignored = present.subtracting(seen.adopted).subtracting(requests)
        for path in seen.adopted.subtracting(seen.remains) {
            let name = BucketDrives.name(of: path)
            guard deleted.contains(name) || !context.access.isWatched(bucket: name),
                try await context.access.bucket(named: name, isCurrent: true) == nil
            else { continue }
            if try await onDisk({ $0.remove(path) }) {
                seen.adopted.remove(path)
            } else {
                seen.remains.insert(path)
            }
        }
        for path in requests {
            if try await adopt(path) {
                seen.adopted.insert(path)
            } else {
                seen.ignored.insert(path)
            }
        }
    }

    /// - Returns: `false` if the directory's name is not a valid bucket name.
    private func adopt(_ path: String) async throws -> Bool {
        let name = BucketDrives.name(of: path)
        let metadata: Logger.Metadata = ["path": "\(path.printable)"]
        guard BucketName.isValid(name) else {
            context.logger.warning(
                "directory ignored: its name is not a valid bucket name", metadata: metadata)
            return false
        }
        if try await context.access.bucket(named: name, isCurrent: true) == nil {
            var spec = ProvisionSpec()
            try spec.addDefaultBuckets(name)
            let report = try await provisioner.apply(spec, trigger: .start, requestID: "directory")
            if let conflict = report.conflicts.first { throw S3Error(.operationAborted, conflict) }
        }
        if try await onDisk({ _ in BucketDrives.emptyTree(path) == nil }) {
            context.logger.warning(
                "files in a bucket's directory are not objects: upload them", metadata: metadata)
        }
        return true
    }

    private func save(_ seen: inout SeenDirectories) async throws {
        let adopted = seen.adopted
        guard adopted != seen.recorded else { return }
        try await onDisk { try $0.writeRecord(adopted) }
        seen.recorded = adopted
    }

    private func report(_ error: any Error, _ seen: inout SeenDirectories) throws {
        try Task.checkCancellation()
        let text = Provisioner.s3Error(error).message
        guard exchange(&seen.lastError, with: text) != text else { return }
        context.logger.warning(
            "cannot create buckets from directories: retrying", metadata: ["error": "\(text)"])
    }

    /// Cancellation does not wait for a disk that hangs.
    private func onDisk<Value: Sendable>(
        _ body: @escaping @Sendable (BucketDrives) throws -> Value
    ) async throws -> Value {
        let (results, continuation) = AsyncThrowingStream<Value, any Error>.makeStream()
        let isQueued = thread.offer { [drives] in
            continuation.yield(with: Result { try body(drives) })
        }
        if isQueued { for try await value in results { return value } }
        throw CancellationError()
    }
}
