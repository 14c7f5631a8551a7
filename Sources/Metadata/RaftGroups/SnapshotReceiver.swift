import Core
import Foundation
import Messages
import NIOCore
import Raft
import RaftLog
import SQLite
import Synchronization

/// Why a snapshot was refused. The sender retries later.
package enum SnapshotRefusal: Error, Hashable, Sendable {
    /// Another snapshot of the range is being received.
    case busy
    case noSuchRange
    case malformed(String)
    /// Bytes are missing or wrong.
    case damaged
}

extension SnapshotRefusal: CustomStringConvertible {
    package var description: String {
        switch self {
        case .busy: "another snapshot of the range is in progress"
        case .noSuchRange: "the snapshot is for an unknown range"
        case .malformed(let what): "malformed snapshot: \(what)"
        case .damaged: "the snapshot is truncated or corrupt"
        }
    }
}

/// Stores incoming Raft snapshots in files, verifies their checksums, and passes them to the
/// ``HostLoop``. After an interruption it keeps the partial file, so that the sender can resume.
final class SnapshotReceiver: Sendable {
    /// The name prefix of a partly received file. Such a file survives a restart.
    private static let partial: String = "partial-"

    /// The partial files of interrupted transfers.
    let kept = KeptFiles<Void>()
    private let directory: String
    private let ranges: Set<RangeID>
    private let inbox: HostInbox
    private let thread: DiskThread
    private let clocks: any Clocks
    private let busy = Mutex<Set<RangeID>>([])
    /// Snapshots requested to rebuild a local replica: their source, and the file once received.
    private let requested = Mutex<[RangeID: (source: NodeID, snapshot: ReceivedSnapshot?)]>([:])
    /// Numbers the names of completed files.
    private let count = Atomic<UInt64>(0)

    init(
        directory: String, ranges: Set<RangeID>, inbox: HostInbox, thread: DiskThread,
        clocks: any Clocks
    ) {
        self.clocks = clocks
        self.directory = directory
        self.ranges = ranges
        self.inbox = inbox
        self.thread = thread
    }

    /// At start-up, deletes all files in the directory except one partial snapshot for each range.
    /// Blocks.
    func clearDirectory() throws {
        for name in try FileDisk(directory: directory).list().sorted() {
            let range: RangeID? = ranges.first { name.hasPrefix("\(Self.partial)\($0.rawValue)-") }
            guard let range else {
                try FileManager.default.removeItem(atPath: directory + "/" + name)
                continue
            }
            keep(directory + "/" + name, of: range)
        }
    }

    private func keep(_ path: String, of range: RangeID) {
        let expiry: UInt64 = clocks.monotonic.milliseconds + RaftHostLimits.resumption.milliseconds
        kept.keep(.init(path: path, value: (), expiry: expiry), of: range)
    }

    /// How many bytes of the snapshot with this header were stored by earlier attempts.
    func offset(of header: ByteBuffer) async throws -> Int {
        let snapshot: ProtoRaftSnapshot = try decode(header)
        if busy.withLock({ $0.contains(RangeID(rawValue: snapshot.range)) }) {
            throw SnapshotRefusal.busy
        }
        return try await thread.run { try self.resume(snapshot)?.offset ?? 0 }
    }

    private func decode(_ header: ByteBuffer) throws(SnapshotRefusal) -> ProtoRaftSnapshot {
        guard let snapshot = try? ProtoRaftSnapshot(serializedBytes: Array(buffer: header)) else {
            throw .malformed("invalid header")
        }
        guard ranges.contains(RangeID(rawValue: snapshot.range)) else { throw .noSuchRange }
        guard snapshot.size <= UInt64(RaftHostLimits.snapshotBytesMax) else {
            throw .malformed("invalid size of \(snapshot.size) bytes")
        }
        return snapshot
    }

    private static func name(of snapshot: ProtoRaftSnapshot) -> String {
        "\(partial)\(snapshot.range)-\(snapshot.mark.index)-\(snapshot.size)-\(snapshot.checksum)"
    }

    private func resume(_ snapshot: ProtoRaftSnapshot) throws -> SnapshotFile? {
        try SnapshotFile.resume(Self.name(of: snapshot), size: Int(snapshot.size), in: directory)
    }

    /// Returns the snapshot that `source` sends while `request` runs. The caller deletes its file.
    func replacement(
        of range: RangeID, from source: NodeID, request: () async throws -> Void
    ) async throws -> ReceivedSnapshot {
        requested.withLock { $0[range] = (source, nil) }
        var failure: any Error = ReplacementError.notDelivered
        do { try await request() } catch { failure = error }
        guard let snapshot = requested.withLock({ $0.removeValue(forKey: range) })?.snapshot else {
            throw failure
        }
        return snapshot
    }

    /// Returns when all bytes are stored. The Raft group decides later whether to install them.
    ///
    /// - Parameter next: The next bytes; `nil` at the end.
    func receive(
        _ header: ByteBuffer, from node: NodeID, next: () async throws -> ByteBuffer?
    ) async throws {
        let snapshot: ProtoRaftSnapshot = try decode(header)
        let range = RangeID(rawValue: snapshot.range)
        let mark = try RaftCodec.decode(snapshot.mark)
        let term = try RaftCodec.term(snapshot.term)
        guard busy.withLock({ $0.insert(range).inserted }) else { throw SnapshotRefusal.busy }
        defer { _ = busy.withLock { $0.remove(range) } }
        let path = try await store(snapshot, range, next)
        let received = ReceivedSnapshot(
            range: range, from: node, term: term, mark: mark, path: path)
        // No leader has term zero. It marks a snapshot for a rebuild, which bypasses the Raft core.
        guard term == .zero else { return inbox.post(.snapshotReceived(received)) }
        let isAwaited = requested.withLock { requested in
            guard let request = requested[range], request.source == node, request.snapshot == nil
            else { return false }
            requested[range] = (node, received)
            return true
        }
        if !isAwaited { SnapshotFile.remove(path) }
    }

    private func store(
        _ snapshot: ProtoRaftSnapshot, _ range: RangeID,
        _ next: () async throws -> ByteBuffer?
    ) async throws -> String {
        let file: SnapshotFile = try await thread.run { try self.open(snapshot, of: range) }
        let number = count.wrappingAdd(1, ordering: .relaxed).newValue
        let path = "\(directory)/incoming-\(range.rawValue)-\(number)"
        // The bytes received so far are worth keeping only if the error came from the connection.
        var isIntact: Bool = false
        do {
            while true {
                isIntact = true
                let piece: ByteBuffer? = try await next()
                isIntact = false
                guard let piece else { break }
                let isTaken = try await thread.run { try file.append(piece) }
                guard isTaken else { throw SnapshotRefusal.damaged }
            }
            try await thread.run {
                guard try file.finish(checksum: snapshot.checksum) else {
                    throw SnapshotRefusal.damaged
                }
                try FileSync.rename(file.path, to: path)
            }
        } catch {
            if isIntact, file.offset >= RaftHostLimits.resumption.stepBytes {
                keep(file.path, of: range)
            } else {
                SnapshotFile.remove(file.path)
            }
            throw error
        }
        return path
    }

    /// Resumes the partial file at the header's offset, or creates a new one at offset 0. Blocks.
    private func open(_ snapshot: ProtoRaftSnapshot, of range: RangeID) throws -> SnapshotFile {
        let earlier: String? = kept.take(range)?.path
        if snapshot.offset > 0, let file = try resume(snapshot), file.offset == snapshot.offset {
            return file
        }
        if let earlier { SnapshotFile.remove(earlier) }
        guard snapshot.offset == 0 else { throw SnapshotRefusal.damaged }
        return try SnapshotFile.create(
            Self.name(of: snapshot), size: Int(snapshot.size), in: directory)
    }
}
