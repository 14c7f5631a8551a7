import Catalogue
import Core
import Foundation
import Logging
import Messages
import NIOCore
import Raft
import RaftLog
import Wire

/// Writes snapshots of the state machines to files and sends them to followers that lag.
struct SnapshotSender: Sendable {
    let directory: String
    let handles: [RangeID: GroupHandle]
    let transport: any RaftTransport
    let inbox: HostInbox
    let thread: DiskThread
    let room: HostRoom
    let clocks: any Clocks
    let logger: Logger

    /// Sends what is asked for, a few at a time, until `jobs` ends.
    func run(_ jobs: AsyncStream<SnapshotJob>) async {
        await withTaskGroup(of: Void.self) { group in
            var running = 0
            for await job in jobs {
                if running == RaftHostLimits.snapshotSendersMax {
                    await group.next()
                    running -= 1
                }
                running += 1
                group.addTask { _ = await send(job) }
            }
            group.cancelAll()
        }
    }

    /// - Returns: Whether it was delivered.
    func send(_ job: SnapshotJob) async -> Bool {
        guard let handle = handles[job.range] else { return false }
        let isReplacement = job.term == .zero
        let name =
            "\(isReplacement ? "replacement" : "outgoing")-\(job.range.rawValue)-\(job.node.hex)"
        var mark: SnapshotMark?
        var isDelivered = false
        var isDamaged = false
        do {
            // What had not begun when the host ended is still handed out.
            try Task.checkCancellation()
            let prepared = try await prepare(job, handle, name: name)
            mark = prepared.mark
            let (file, thread) = (prepared.file, thread)
            try await transport.sendSnapshot(prepared.header, to: job.node) {
                try Task.checkCancellation()
                return try await thread.run { try file.next() }
            }
            isDelivered = true
            logger.info(
                "snapshot sent",
                metadata: [
                    "group": "\(job.range)", "to": "\(job.node)", "bytes": "\(file.size)",
                    "position": "\(prepared.mark.position)",
                ])
        } catch {
            logger.warning(
                "snapshot transfer failed",
                metadata: ["group": "\(job.range)", "to": "\(job.node)", "error": "\(error)"])
            if let error = error as? CatalogueError {
                if case .damaged = error { isDamaged = true }
                inbox.report(error, of: job.range)
            }
        }
        // Before the pause: it may be what fills the disk.
        SnapshotFile.remove(directory + "/" + name)
        if isReplacement { return isDelivered }
        if !isDelivered {
            let pause =
                isDamaged ? RaftHostLimits.damagedSnapshotRetry : RaftHostLimits.snapshotRetry
            try? await clocks.sleep(for: pause)
        }
        inbox.post(
            .snapshotSent(job.range, to: job.node, mark: mark, isDelivered: isDelivered))
        return isDelivered
    }

    private struct Prepared: Sendable {
        var file: SnapshotFile
        var header: ByteBuffer
        var mark: SnapshotMark
    }

    private func prepare(
        _ job: SnapshotJob, _ handle: GroupHandle, name: String
    ) async throws -> Prepared {
        let (directory, room) = (directory, room)
        return try await thread.run {
            if !handle.lane.health.isTrusted { throw ReplacementError.inDoubt }
            try room.check(forSnapshotOf: handle.store.byteCount)
            let written = try handle.store.writeSnapshot(to: directory + "/" + name)
            guard let note = StoreNote(bytes: written.note) else {
                throw RaftCodec.Malformed(what: "an empty snapshot")
            }
            let file = try SnapshotFile.open(name, in: directory)
            let mark = note.mark(at: written.appliedIndex)
            let checksum = try file.checksum()
            let header = ProtoRaftSnapshot.with {
                $0.range = job.range.rawValue
                $0.term = job.term.rawValue
                $0.mark = RaftCodec.encode(mark)
                $0.size = UInt64(file.size)
                $0.checksum = checksum
            }
            return Prepared(file: file, header: ByteBuffer(message: header), mark: mark)
        }
    }
}
