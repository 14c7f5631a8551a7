import Catalogue
import Core
import Foundation
import Logging
import Messages
import NIOCore
import Raft
import RaftLog
import SQLite
import Synchronization
import Wire

/// Writes snapshots of the state machines to files and sends them to followers that need compacted
/// entries, or that rebuild their replica. After an interruption it keeps the file, and the next
/// attempt resumes at the receiver's offset.
final class SnapshotSender: Sendable {
    struct Prepared: Sendable {
        let file: SnapshotFile
        /// The log position and membership at which the snapshot was taken.
        let mark: SnapshotMark
        let checksum: UInt32
        /// ``ApplyLane/installCount`` when the snapshot was taken. If it has risen, the store has
        /// been replaced since, and this snapshot may be of a damaged replica.
        let installCount: Int
        /// The furthest offset that any attempt has reached.
        var sentBytes: Int = 0
    }

    /// The files of interrupted transfers.
    let kept = KeptFiles<Prepared>()
    private let directory: String
    private let handles: [RangeID: GroupHandle]
    private let transport: any RaftTransport
    private let inbox: HostInbox
    /// For short jobs, which include writing a small snapshot.
    private let thread: DiskThread
    private let largeThread = DiskThread(name: "raft-large", jobCountMax: 16)
    private let diskSpace: HostDiskSpace
    private let clocks: any Clocks
    private let logger: Logger
    /// Numbers the names of the files.
    private let count: Atomic<UInt64> = Atomic(0)

    init(
        directory: String, handles: [RangeID: GroupHandle], transport: any RaftTransport,
        inbox: HostInbox, thread: DiskThread, diskSpace: HostDiskSpace, clocks: any Clocks,
        logger: Logger
    ) {
        self.directory = directory
        self.handles = handles
        self.transport = transport
        self.inbox = inbox
        self.thread = thread
        self.diskSpace = diskSpace
        self.clocks = clocks
        self.logger = logger
    }

    deinit { largeThread.stop() }

    /// Runs `jobs` until the stream ends. Small and large snapshots have separate queues, each with
    /// up to `snapshotSendersMax` concurrent transfers.
    func run(_ jobs: AsyncStream<SnapshotJob>) async {
        let queues = [false, true].map { _ in
            AsyncStream<SnapshotJob>.makeStream(
                bufferingPolicy: .bufferingOldest(RaftHostLimits.snapshotJobsMax))
        }
        await withTaskGroup(of: Void.self) { group in
            for queue in queues { group.addTask { await self.drain(queue.stream) } }
            for await job in jobs {
                let queue = queues[await isLarge(job.range) ? 1 : 0].continuation
                if case .enqueued = queue.yield(job) { continue }
                inbox.post(.snapshotSent(job.range, to: job.node, mark: nil, isDelivered: false))
            }
            group.cancelAll()
        }
    }

    private func drain(_ jobs: AsyncStream<SnapshotJob>) async {
        await withTaskGroup(of: Void.self) { group in
            var running = 0
            for await job in jobs {
                if running == RaftHostLimits.snapshotSendersMax {
                    await group.next()
                    running -= 1
                }
                running += 1
                group.addTask { _ = await self.send(job) }
            }
            group.cancelAll()
        }
    }

    /// Also `true` if the thread is too busy to measure the store, so that it gets no more work.
    private func isLarge(_ range: RangeID) async -> Bool {
        let bytes: Int? = try? await thread.run { self.handles[range]?.store.byteCount ?? 0 }
        return bytes ?? .max > RaftHostLimits.smallSnapshotBytesMax
    }

    /// - Returns: Whether it was delivered.
    func send(_ job: SnapshotJob) async -> Bool {
        guard let handle = handles[job.range] else { return false }
        let earlier: KeptFiles<Prepared>.Entry? = await takeKept(for: job, handle)
        var prepared: Prepared? = earlier?.value
        var isDelivered = false
        var isDamaged = false
        do {
            // The stream still yields its buffered jobs after the host has ended.
            try Task.checkCancellation()
            let snapshot: Prepared = if let prepared { prepared } else { try await prepare(handle) }
            prepared = snapshot
            try await transfer(snapshot, for: job, resumes: earlier != nil)
            isDelivered = true
        } catch {
            logger.warning(
                "snapshot transfer failed",
                metadata: ["group": "\(job.range)", "to": "\(job.node)", "error": "\(error)"])
            if let error = error as? CatalogueError, !Task.isCancelled {
                if case .damaged = error { isDamaged = true }
                inbox.report(error, of: job.range)
            }
        }
        // Release the file before the retry pause, because it may be what fills the disk.
        if let prepared {
            await release(
                prepared, of: job.range, isDelivered: isDelivered, expiry: earlier?.expiry)
        }
        // Term zero marks a snapshot for a rebuild, which the Raft core does not track.
        if job.term == .zero { return isDelivered }
        if !isDelivered {
            let pause =
                isDamaged ? RaftHostLimits.damagedSnapshotRetry : RaftHostLimits.snapshotRetry
            try? await clocks.sleep(for: pause)
        }
        inbox.post(
            .snapshotSent(job.range, to: job.node, mark: prepared?.mark, isDelivered: isDelivered))
        return isDelivered
    }

    /// Returns the file of an interrupted transfer if it is still usable, and otherwise deletes it.
    private func takeKept(
        for job: SnapshotJob, _ handle: GroupHandle
    ) async -> KeptFiles<Prepared>.Entry? {
        guard let entry = kept.take(job.range) else { return nil }
        if entry.value.mark.position.index.rawValue >= job.indexMin,
            handle.lane.health.isTrusted, entry.value.installCount == handle.lane.installCount,
            entry.expiry > clocks.monotonic.milliseconds
        {
            return entry
        }
        await onThread { SnapshotFile.remove(entry.path) }
        return nil
    }

    /// Deletes the file, or keeps it for resumption if a large transfer has failed.
    ///
    /// - Parameter expiry: The file's expiry if it was kept before. Only progress postpones it.
    private func release(
        _ snapshot: Prepared, of range: RangeID, isDelivered: Bool, expiry: UInt64?
    ) async {
        let file = snapshot.file
        let limits = RaftHostLimits.resumption
        var value: Prepared = snapshot
        value.sentBytes = max(snapshot.sentBytes, file.offset)
        let entry = KeptFiles<Prepared>.Entry(
            path: file.path, value: value,
            expiry: (value.sentBytes > snapshot.sentBytes ? nil : expiry)
                ?? clocks.monotonic.milliseconds + limits.milliseconds)
        let isWanted: Bool = !isDelivered && file.size > limits.stepBytes && !Task.isCancelled
        if isDelivered, file.size > RaftHostLimits.smallSnapshotBytesMax,
            largeThread.offer({ Self.removeLarge(file.path) })
        {
            return
        }
        await onThread { [self] in
            guard isWanted, diskSpace.reading?.isBelowReserve != true else {
                return SnapshotFile.remove(file.path)
            }
            kept.keep(entry, of: range)
        }
    }

    private static func removeLarge(_ path: String) {
        do { try FileSync.removeGradually(path) } catch { SnapshotFile.remove(path) }
    }

    /// Runs `body` on the snapshot thread, or inline if that thread has stopped.
    private func onThread(_ body: @escaping @Sendable () -> Void) async {
        do { try await thread.run(body) } catch { body() }
    }

    private func prepare(_ handle: GroupHandle) async throws -> Prepared {
        let number: UInt64 = count.wrappingAdd(1, ordering: .relaxed).newValue
        let name: String = "outgoing-\(handle.range.rawValue)-\(number)"
        let store = handle.store
        let path = directory + "/" + name
        return try await (isLarge(handle.range) ? largeThread : thread).runInterruptibly { [self] in
            let installCount: Int = handle.lane.installCount
            if !handle.lane.health.isTrusted { throw ReplacementError.inDoubt }
            try diskSpace.check(forSnapshotOf: store.byteCount)
            do {
                let written: CatalogueSnapshot =
                    try (store as? SQLiteStore)?.writeSnapshot(to: path, until: $0)
                    ?? store.writeSnapshot(to: path)
                guard let note = StoreNote(bytes: written.note) else {
                    throw RaftCodec.Malformed(what: "an empty snapshot")
                }
                let file = try SnapshotFile.open(name, in: directory)
                return Prepared(
                    file: file, mark: note.mark(at: written.appliedIndex),
                    checksum: try file.checksum(), installCount: installCount)
            } catch {
                SnapshotFile.remove(path)
                throw error
            }
        }
    }

    /// - Parameter resumes: Whether the file was kept from an earlier attempt, so that the receiver
    ///   may already have a part of it.
    private func transfer(_ snapshot: Prepared, for job: SnapshotJob, resumes: Bool) async throws {
        let file = snapshot.file
        let thread = self.thread
        var header = ProtoRaftSnapshot.with {
            $0.range = job.range.rawValue
            $0.term = job.term.rawValue
            $0.size = UInt64(file.size)
            $0.checksum = snapshot.checksum
            $0.mark = RaftCodec.encode(snapshot.mark)
        }
        if resumes {
            let offset = try await transport.snapshotOffset(
                ByteBuffer(message: header), on: job.node)
            header.offset = UInt64(min(offset, file.size))
        }
        file.seek(to: Int(header.offset))
        try await transport.sendSnapshot(ByteBuffer(message: header), to: job.node) {
            try Task.checkCancellation()
            return try await thread.run { try file.next() }
        }
        logger.info(
            "snapshot sent",
            metadata: [
                "group": "\(job.range)", "to": "\(job.node)", "bytes": "\(file.size)",
                "position": "\(snapshot.mark.position)", "resumed.at": "\(header.offset)",
            ])
    }
}
