import Catalogue
import Core
import Foundation
import Messages
import NIOCore
import SQLite
import Synchronization
import Wire

/// Serves `catalogue.backup`: copies a range to a temporary file and streams it to the gateway that
/// writes a backup, one snapshot at a time.
///
/// Streaming from the live file would keep a read transaction open for as long as the slowest
/// backup target takes, and SQLite could not truncate its write-ahead log meanwhile.
final class BackupSnapshots: Sendable {
    /// How long a request waits for the local replica to apply the backup's start.
    private static let replicaWait = Duration.seconds(10)
    /// How long a request waits for an earlier snapshot, possibly an abandoned one, to end.
    private static let turnWait = Duration.seconds(60)
    /// Suffix of the file in which a snapshot's chunks are sorted.
    private static let sortFileSuffix = "-chunks"
    private static let checkNiceness: Int32 = 10
    private static let pollInterval = Duration.milliseconds(10)

    private let context: CoordinatorContext
    private let isBusy = Atomic(false)
    private let thread = DiskThread(name: "backup-copy", jobCountMax: 4)
    private let checker = DiskThread(name: "backup-check", jobCountMax: 4)

    init(_ context: CoordinatorContext) { self.context = context }

    func stop() {
        thread.stop()
        checker.stop()
    }

    func send(_ call: ServerCall) async throws {
        let request: ProtoSnapshotRequest = try call.decode()
        let range = RangeID(rawValue: request.range)
        guard let store = context.consensus.store(of: range) else {
            throw WireFailure(.badRequest, "its replica of \(range) is damaged or missing")
        }
        if request.followersOnly, context.consensus.isLeader(range) {
            throw WireFailure(.unavailable, "it leads \(range)")
        }
        try await wait(Self.replicaWait, or: "its replica has not applied the backup's start") {
            try await isCurrent(for: request)
        }
        try await wait(Self.turnWait, or: "it is writing another snapshot") {
            !isBusy.exchange(true, ordering: .acquiringAndReleasing)
        }
        defer { isBusy.store(false, ordering: .releasing) }
        do {
            try await send(store, withChunks: request.withChunks && range != .system, by: call)
        } catch let error as CatalogueError {
            context.logger.error(
                "cannot write a snapshot for a backup",
                metadata: ["range": "\(range)", "error": "\(error)"])
            if error.isDamage { await context.consensus.report(error, of: range) }
            throw WireFailure(.internalError, "\(error)")
        }
        call.finish()
    }

    /// Streams the snapshot while a second thread checks it, so a corrupt snapshot fails the call
    /// only at its end.
    ///
    /// - Parameter withChunks: Whether a sorted list of the range's chunks follows the file.
    private func send(
        _ store: any CatalogueStore, withChunks: Bool, by call: ServerCall
    ) async throws {
        let directory = context.directory + "/snapshots"
        let name = "backup"
        let path = directory + "/" + name
        let sent: Result<Void, any Error>
        do {
            let (snapshot, file) = try await thread.run { [self] in
                try checkFreeSpace(for: store.byteCount, in: directory)
                let snapshot = try store.writeUncheckedSnapshot(to: path)
                return (snapshot, try SnapshotFile.open(name, in: directory))
            }
            async let check: Void = checker.run { try Self.check(path) }
            let chunks = withChunks ? try await sortChunks(of: path, in: directory) : nil
            call.startReply(
                ProtoSnapshotReply.with {
                    $0.appliedIndex = snapshot.appliedIndex
                    $0.bytes = UInt64(file.size)
                    $0.featureVersion = UInt32(store.featureVersion)
                    if let chunks { $0.chunkCount = UInt64(chunks.count) }
                })
            while let piece = try await thread.run({ try file.next() }) {
                try await call.send(piece)
            }
            while let chunks, let rows = try await thread.run({ try chunks.next() }) {
                try await call.send(ByteBuffer(bytes: rows))
            }
            sent = .success(try await check)
        } catch {
            sent = .failure(error)
        }
        for file in withChunks ? [path, path + Self.sortFileSuffix] : [path] {
            try await thread.run {
                try FileSync.removeGradually(file)
                try RangeStore.remove(path: file)
            }
        }
        try sent.get()
    }

    private func sortChunks(of path: String, in directory: String) async throws -> SnapshotChunks {
        let chunks = try await thread.run {
            try SnapshotChunks(of: path, sortingIn: path + Self.sortFileSuffix)
        }
        var hasMore = true
        while hasMore {
            try Task.checkCancellation()
            hasMore = try await checker.run { [self] in
                try checkFreeSpace(for: 0, in: directory)
                return try chunks.collect()
            }
        }
        return chunks
    }

    /// The check takes most of a backup's CPU time and holds no lock, so it yields to client
    /// requests. On Linux the priority is that of the calling thread.
    private static func check(_ path: String) throws(CatalogueError) {
        #if os(Linux)
            // Simulations, which set `replacement`, keep the priority.
            if ProcessOverrides.replacement == nil {
                // Without the permission, the check runs at the normal priority.
                _ = setpriority(__priority_which_t(PRIO_PROCESS.rawValue), 0, checkNiceness)
            }
        #endif
        try CatalogueSnapshot.check(at: path)
    }

    /// Refuses a snapshot that would use the space reserved for catalogue writes. Blocks.
    private func checkFreeSpace(for bytes: Int, in directory: String) throws {
        guard let reserved = context.consensus.diskSpace?.reservedBytes else { return }
        let attributes = try FileManager.default.attributesOfFileSystem(forPath: directory)
        guard let free = (attributes[.systemFreeSize] as? NSNumber)?.intValue,
            free - bytes < reserved
        else { return }
        let shortage = NoSpaceForSnapshot(bytes: bytes, freeBytes: free, logBytes: reserved)
        throw WireFailure(.unavailable, "\(shortage)")
    }

    /// Whether the local replica is recent enough for this backup. A data range must have applied
    /// the backup's garbage pin, which keeps the snapshot's chunks from being deleted. The system
    /// range must have the backup's record, with the lease renewal that the request names.
    private func isCurrent(for request: ProtoSnapshotRequest) async throws -> Bool {
        let range = RangeID(rawValue: request.range)
        guard range == .system else {
            return try await context.consensus.localPins(of: range).contains {
                $0.backup == request.backup
            }
        }
        return try await context.consensus.localBackups().contains {
            $0.id == request.backup && $0.renewals >= request.renewals
        }
    }

    private func wait(
        _ limit: Duration, or reason: String, until condition: () async throws -> Bool
    ) async throws {
        let deadline = context.clocks.monotonic.milliseconds + limit.wholeMilliseconds
        while try await !condition() {
            guard context.clocks.monotonic.milliseconds < deadline else {
                throw WireFailure(.unavailable, reason)
            }
            try await context.clocks.sleep(for: Self.pollInterval)
        }
    }
}

/// These read the local replica, which may lag.
extension Consensus {
    func localPins(of range: RangeID) async throws -> [ProtoGarbagePin] {
        let query = ProtoRangeQuery.with { $0.listPins = ProtoListPins() }
        let response = try await localQuery(range, try query.serializedBytes())
        return try ProtoRangeResponse(serializedBytes: response).pins.pins
    }

    func localBackups() async throws -> [ProtoBackupRecord] {
        let query = ProtoSystemQuery.with { $0.listBackups = ProtoListBackups() }
        let response = try await localQuery(.system, try query.serializedBytes())
        return try ProtoSystemResponse(serializedBytes: response).backups.backups
    }
}
